//! The files of the web console. Their source is in `src/console`.

use std::sync::OnceLock;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use confman_core::base::{HttpUrl, sha256};
use confman_core::wire::Slug;
use flate2::Compression;

use super::HttpState;
use super::endpoint::{Access, Endpoint, answer, in_path, local, text};
use super::openapi::forms::one_of;
use super::request::admit::Call;
use super::request::conditional;
use super::response::problem::{LOCATION, Problem};
use super::response::{gzip, shape};
use super::swagger::{NO_SNIFFING, POLICY, file};

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getRoot",
        summary: "Redirect to the console",
        description: "For browsers.",
        answers: &[answer(302, "The console is at `/ui`.", &[]).with(&[LOCATION])],
        ..local("GET", "/", Access::Open, |_, _| Box::pin(redirect("ui")))
    },
    Endpoint {
        id: "getConsole",
        summary: "Open the console",
        description: "Everything that it loads comes from this node. An identity provider sends users back here, with \
                      a query that only the page reads.",
        ignores_query: true,
        answers: &[answer(200, "The page.", &[text("text/html")]).with(&[POLICY, NO_SNIFFING])],
        ..local("GET", "/ui", Access::Open, |s, _| Box::pin(page(s)))
    },
    Endpoint {
        id: "getConsoleFolder",
        summary: "Redirect to the console from its folder",
        description: "For browsers.",
        answers: &[answer(302, "The console is at `/ui`.", &[]).with(&[LOCATION])],
        ..local("GET", "/ui/", Access::Open, |_, _| Box::pin(redirect("../ui")))
    },
    Endpoint {
        id: "getConsoleAsset",
        summary: "Get a file of the console",
        description: "Compressed, if the request accepts `gzip`.",
        parameters: &[in_path("asset", || one_of(&ASSETS.each_ref().map(|asset| asset.name)))],
        has_etag: true,
        answers: &[answer(200, "A script, a style sheet, the icon or the licences.", &[text("*/*")])
            .with(&[gzip::CONTENT_ENCODING, NO_SNIFFING])],
        problems: &[Slug::NotFound],
        ..local("GET", "/ui/{asset}", Access::Open, |_, c| Box::pin(asset(c)))
    },
];

pub(super) struct Asset {
    pub name: &'static str,
    content_type: &'static str,
    content: &'static [u8],
    /// The ETag and the compressed content, made for the first request.
    derived: OnceLock<(HeaderValue, Bytes)>,
}

const fn file_of(name: &'static str, content_type: &'static str, content: &'static [u8]) -> Asset {
    assert!(!matches!(content, [b'.', b'.', b'/', ..]), "this checkout has no symbolic links: set git's core.symlinks");
    Asset::new(name, content_type, content)
}

impl Asset {
    pub const fn new(name: &'static str, content_type: &'static str, content: &'static [u8]) -> Asset {
        Asset { name, content_type, content, derived: OnceLock::new() }
    }

    pub fn respond(&self, headers: &HeaderMap) -> Result<Response, Problem> {
        let (etag, compressed) = self.derived.get_or_init(|| {
            (shape::content_etag(&sha256(&[self.content])), gzip::compress(self.content, Compression::default()))
        });
        conditional::read(headers, etag.clone(), None, || match gzip::is_preferred(headers) {
            true => gzip::mark(file(self.content_type, compressed.clone())),
            false => file(self.content_type, self.content.into()),
        })
    }
}

const SCRIPT: &str = "text/javascript; charset=utf-8";

/// The files are links into `src/console`. Cargo copies their content when it packages or vendors this crate.
static ASSETS: [Asset; 9] = [
    file_of("app.js", SCRIPT, include_bytes!("console/app.js")),
    file_of("shared.js", SCRIPT, include_bytes!("console/shared.js")),
    file_of("admin.js", SCRIPT, include_bytes!("console/admin.js")),
    file_of("editor.js", SCRIPT, include_bytes!("console/editor.js")),
    file_of("app.css", "text/css; charset=utf-8", include_bytes!("console/app.css")),
    file_of("manual.js", SCRIPT, include_bytes!("console/manual.js")),
    file_of("manual.css", "text/css; charset=utf-8", include_bytes!("console/manual.css")),
    file_of("licences.txt", "text/plain; charset=utf-8", include_bytes!("console/licences.txt")),
    file_of("icon.svg", "image/svg+xml", include_bytes!("console/icon.svg")),
];

/// The location is relative, because a proxy may serve the node below a path of its own.
pub(super) async fn redirect(location: &'static str) -> Result<Response, Problem> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::FOUND;
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static(location));
    Ok(response)
}

async fn page(state: HttpState) -> Result<Response, Problem> {
    let provider = state.identity_provider().filter(|_| state.sign_in().is_some());
    let urls = provider.map_or(Vec::new(), |provider| provider.urls_for_browsers());
    let mut response = file("text/html; charset=utf-8", include_str!("console/index.html").into());
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy(&urls));
    Ok(response)
}

/// Allows no inline script or style, no markup from strings, and requests only to this node and to these URLs.
pub(super) fn policy(urls: &[String]) -> HeaderValue {
    let mut origins = Vec::from_iter(urls.iter().filter_map(|url| origin(url)));
    origins.dedup();
    let policy = format!(
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src {}; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
        [&["'self'".to_owned()], &origins[..]].concat().join(" ")
    );
    HeaderValue::from_str(&policy).expect("origins are ASCII")
}

/// `None` if it has a character with a meaning in a policy.
fn origin(url: &str) -> Option<String> {
    let origin = HttpUrl::parse(url)?.base();
    origin.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:/[]".contains(&byte)).then_some(origin)
}

async fn asset(call: Call) -> Result<Response, Problem> {
    let found = ASSETS.iter().find(|asset| asset.name == call.param("asset"));
    let asset = found.ok_or_else(|| Problem::new(Slug::NotFound, "the console has no file of this name: see /ui"))?;
    asset.respond(&call.headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_provider_cannot_add_directives_to_the_policy() {
        let urls = ["https://a.test:8443/realm", "https://a.test:8443/token", "https://b.test; script-src *", "c"];
        let policy = policy(&urls.map(str::to_owned));
        assert!(policy.to_str().expect("ASCII").contains("; connect-src 'self' https://a.test:8443; base-uri"));
    }
}
