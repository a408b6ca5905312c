//! The manual at `/docs`. The node sends its Markdown, which `src/console/manual` renders and searches in the browser.

use std::sync::OnceLock;

use axum::http::header;
use axum::response::Response;
use confman_core::wire::Slug;
use serde_json::json;

use super::console::{Asset, policy, redirect};
use super::endpoint::{Access, Endpoint, answer, in_path, local, text};
use super::openapi::forms;
use super::request::admit::Call;
use super::response::gzip;
use super::response::problem::{LOCATION, Problem};
use super::swagger::{NO_SNIFFING, POLICY, file};

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getManual",
        summary: "Open the manual",
        description: "That of the version of this node, with a search. Everything that it loads comes from this node.",
        answers: &[answer(200, "Its first page.", &[text("text/html")]).with(&[POLICY, NO_SNIFFING])],
        problems: &[Slug::NotFound],
        ..local("GET", "/docs", Access::Open, |_, _| Box::pin(async { page(CONTENTS, "") }))
    },
    Endpoint {
        id: "getManualFolder",
        summary: "Redirect to the manual from its folder",
        description: "For browsers.",
        answers: &[answer(302, "The manual is at `/docs`.", &[]).with(&[LOCATION])],
        ..local("GET", "/docs/", Access::Open, |_, _| Box::pin(redirect("../docs")))
    },
    Endpoint {
        id: "getManualPage",
        summary: "Open a page of the manual",
        description: "Its name is that of its file without `.md`, like `rollouts`.",
        parameters: &[in_path("page", forms::text)],
        answers: &[answer(200, "The page.", &[text("text/html")]).with(&[POLICY, NO_SNIFFING])],
        problems: &[Slug::NotFound],
        ..local("GET", "/docs/{page}", Access::Open, |_, c| Box::pin(async move { page(c.param("page"), "../") }))
    },
    Endpoint {
        id: "getManualFile",
        summary: "Get a file of the manual",
        description: "`pages.json` has the Markdown of all pages. Compressed, if the request accepts `gzip`.",
        parameters: &[in_path("file", forms::text)],
        has_etag: true,
        answers: &[answer(200, "The pages, a picture or an example.", &[text("*/*")])
            .with(&[gzip::CONTENT_ENCODING, NO_SNIFFING])],
        problems: &[Slug::NotFound],
        ..local("GET", "/docs/files/{file}", Access::Open, |_, c| Box::pin(attachment(c)))
    },
];

/// The name of the table of contents, and its path.
const CONTENTS: &str = "contents";
const CONTENTS_PATH: &str = "src/docs/README.md";

/// Each file of the manual, with its path in the repository.
pub type Files = &'static [(&'static str, &'static [u8])];

static FILES: OnceLock<Files> = OnceLock::new();
static ASSETS: OnceLock<Vec<Asset>> = OnceLock::new();

/// Gives the nodes of this process their manual. The program has the files, so that an edit of a page rebuilds only that
/// small crate.
pub fn provide(files: Files) {
    FILES.get_or_init(|| files);
}

fn files() -> impl Iterator<Item = (&'static str, &'static [u8])> {
    FILES.get().into_iter().flat_map(|files| files.iter().copied())
}

fn file_name(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

/// `None` for a file that is not a page.
fn page_name(path: &str) -> Option<String> {
    if path == CONTENTS_PATH {
        return Some(CONTENTS.to_owned());
    }
    file_name(path).strip_suffix(".md").map(str::to_ascii_lowercase)
}

/// `to_root` leads from the page to the root of the node, which a proxy may serve below a path of its own.
fn page(name: &str, to_root: &str) -> Result<Response, Problem> {
    if !files().any(|(path, _)| page_name(path).as_deref() == Some(name)) {
        return Err(not_found());
    }
    let html = include_str!("console/manual.html").replace("\"ui/", &format!("\"{to_root}ui/"));
    let mut response = file("text/html; charset=utf-8", html.into());
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy(&[]));
    Ok(response)
}

async fn attachment(call: Call) -> Result<Response, Problem> {
    let found = ASSETS.get_or_init(assets).iter().find(|asset| asset.name == call.param("file"));
    found.ok_or_else(not_found)?.respond(&call.headers)
}

fn assets() -> Vec<Asset> {
    let (mut assets, mut pages) = (Vec::new(), Vec::new());
    for (path, content) in files() {
        if let Some(name) = page_name(path) {
            pages.push(json!({ "name": name, "path": path, "markdown": String::from_utf8_lossy(content) }));
        } else {
            let content_type = match path.rsplit('.').next() {
                Some("png") => "image/png",
                Some("svg") => "image/svg+xml",
                _ => "text/plain; charset=utf-8",
            };
            assets.push(Asset::new(file_name(path), content_type, content));
        }
    }
    assets.push(Asset::new("pages.json", "application/json", json!(pages).to_string().leak().as_bytes()));
    assets
}

fn not_found() -> Problem {
    match FILES.get() {
        Some(_) => Problem::new(Slug::NotFound, "the manual has nothing of this name: see /docs"),
        None => Problem::new(Slug::NotFound, "the program of this node has no manual"),
    }
}
