//! Swagger UI, a page to try the REST API. The vendored crate contains the archive of its release. The node sends two
//! files of that archive as they are, and decompresses them only for a client that does not ask for gzip.

mod archive;

use std::sync::{LazyLock, OnceLock};

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, header};
use axum::response::Response;
use confman_core::wire::Slug;
use utoipa_swagger_ui_vendored::SWAGGER_UI_VENDORED;

use super::HttpState;
use super::endpoint::{Access, Endpoint, Header, answer, in_path, local, text};
use super::openapi::forms::one_of;
use super::request::admit::Call;
use super::response::gzip;
use super::response::problem::Problem;

/// The files that the page loads.
const ASSETS: &[&str] = &["swagger-ui.css", "swagger-ui-bundle.js", "start.js"];

pub(super) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "getSwagger",
        summary: "Try the API",
        description: "Swagger UI. Everything that it loads comes from this node.",
        answers: &[answer(200, "The page.", &[text("text/html")]).with(&[POLICY, NO_SNIFFING])],
        ..local("GET", "/swagger", Access::Open, |s, c| Box::pin(page(s, c)))
    },
    Endpoint {
        id: "getSwaggerAsset",
        summary: "Get a file that the page loads",
        description: "The large files are compressed, if the request accepts `gzip`.",
        parameters: &[in_path("asset", || one_of(ASSETS))],
        answers: &[
            answer(200, "A style sheet or a script.", &[text("*/*")]).with(&[gzip::CONTENT_ENCODING, NO_SNIFFING])
        ],
        problems: &[Slug::NotFound],
        ..local("GET", "/swagger/{asset}", Access::Open, |s, c| Box::pin(asset(s, c)))
    },
];

pub(super) const POLICY: Header = Header {
    name: "Content-Security-Policy",
    description: "Allows no script or style from other origins.",
    example: "default-src 'none'",
    required: true,
};

pub(super) const NO_SNIFFING: Header = Header {
    name: "X-Content-Type-Options",
    description: "The content type is as stated.",
    example: "nosniff",
    required: true,
};

const PAGE: &str = include_str!("page.html");
const START: &str = include_str!("start.js");

/// Allows nothing from other origins, even if a later release of Swagger UI asks for it. The page needs inline styles.
const CONTENT_SECURITY_POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self' data:; \
     connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
);
const NOSNIFF: HeaderValue = HeaderValue::from_static("nosniff");
const X_CONTENT_TYPE_OPTIONS: HeaderName = HeaderName::from_static("x-content-type-options");

static STYLE: LazyLock<Vendored> = LazyLock::new(|| Vendored::at("dist/swagger-ui.css"));
static BUNDLE: LazyLock<Vendored> = LazyLock::new(|| Vendored::at("dist/swagger-ui-bundle.js"));

/// A file of the vendored archive.
struct Vendored {
    compressed: Bytes,
    plain: OnceLock<Bytes>,
}

impl Vendored {
    fn at(path: &str) -> Vendored {
        let found = archive::gzip_of(SWAGGER_UI_VENDORED, path).expect("a test has found this file in this archive");
        Vendored { compressed: found.into(), plain: OnceLock::new() }
    }

    fn response(&self, content_type: &'static str, headers: &HeaderMap) -> Response {
        if gzip::is_preferred(headers) {
            return gzip::mark(file(content_type, self.compressed.clone()));
        }
        let plain = self.plain.get_or_init(|| gzip::decompress(&self.compressed).expect("a test has decompressed it"));
        file(content_type, plain.clone())
    }
}

pub(super) async fn page(_: HttpState, _: Call) -> Result<Response, Problem> {
    let mut response = file("text/html; charset=utf-8", PAGE.into());
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY);
    Ok(response)
}

pub(super) async fn asset(_: HttpState, call: Call) -> Result<Response, Problem> {
    const SCRIPT: &str = "text/javascript; charset=utf-8";
    match call.param("asset") {
        "start.js" => Ok(file(SCRIPT, START.into())),
        "swagger-ui.css" => Ok(STYLE.response("text/css; charset=utf-8", &call.headers)),
        "swagger-ui-bundle.js" => Ok(BUNDLE.response(SCRIPT, &call.headers)),
        _ => Err(Problem::new(Slug::NotFound, "the page loads nothing of this name: see /swagger")),
    }
}

pub(super) fn file(content_type: &'static str, body: Bytes) -> Response {
    let mut response = Response::new(Body::from(body));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, NOSNIFF);
    response
}
