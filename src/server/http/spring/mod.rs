//! The API of Spring Cloud Config.
//!
//! A path names an environment (`address`). Its namespaces are read (`sources`), and their entries become properties
//! (`flatten`), of which `merge` chooses those that count. The response (`document`) has them as `property_sources`, or as
//! one file.

mod address;
mod document;
mod flatten;
mod merge;
mod names;
mod open_sources;
mod placeholders;
mod property_sources;
mod refusal;
mod reviews;
mod sources;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use confman_core::base::limits::limits;
use confman_core::model::ValueType;
use confman_core::wire::Slug;

use self::address::{Address, Format};
use self::merge::{Layer, Merged};
pub(super) use self::open_sources::policy_warnings;
use self::property_sources::Client;
pub(super) use self::refusal::weak_source;
use self::sources::Environment;
use super::protocol::{Protocol, Route, Visit, reveal};
use super::response::problem::Problem;
use super::response::shape;
use super::{HttpState, swagger};

limits! {
    /// The maximum size of the entries of a request, of their properties, and of the response. All are held in memory.
    BYTES_MAX: usize = 8 << 20;
    /// What an entry, a property or a placeholder counts besides its text.
    ITEM_BYTES: usize = 32;
    /// The maximum depth of values, keys and placeholders. It bounds the recursion.
    DEPTH_MAX: usize = 128;
}

pub(super) static PROTOCOL: Protocol = Protocol {
    name: "spring",
    is_on: |protocols| protocols.spring,
    routes: &[Route { method: "GET", path: "/spring/{*path}", is_open: false, handler: |s, v| Box::pin(get(s, v)) }],
    take_secret: take_password,
    secret_parameter: None,
    refuse,
};

/// The password of Basic authentication (RFC 7617). A malformed header is left for the usual refusal.
fn take_password(headers: &mut HeaderMap) -> Option<HeaderValue> {
    let mut all = headers.get_all(header::AUTHORIZATION).iter();
    let (Some(only), None) = (all.next(), all.next()) else { return None };
    let (_, encoded) =
        only.to_str().ok()?.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
    let pair = STANDARD.decode(encoded.trim()).ok()?;
    let mut password = HeaderValue::from_bytes(pair.splitn(2, |byte| *byte == b':').nth(1)?).ok()?;
    password.set_sensitive(true);
    headers.remove(header::AUTHORIZATION);
    Some(password)
}

/// Some clients send their password only after a Basic challenge.
fn refuse(mut problem: Problem) -> Response {
    if problem.slug != Slug::Unauthorized {
        return problem.into_response();
    }
    problem.detail.push_str(". The password of Basic authentication can be the API key too");
    let mut response = problem.into_response();
    response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"confman\""));
    response
}

async fn get(state: HttpState, visit: Visit) -> Result<Response, Problem> {
    let mut address = Address::parse(&visit.path)?;
    let resolves = match visit.query("resolvePlaceholders") {
        None | Some("true") => true,
        Some("false") => false,
        Some(_) => return Err(Problem::invalid("resolvePlaceholders is true or false")),
    };
    let (reader, format) = (state.reader(visit.caller(), &visit.context), address.format);
    if state.protocols().spring_needs_reviews {
        reviews::keep_reviewed(&reader, &mut address).await?;
    }
    let mut environment = sources::read(state.groups(), &reader, &address).await?;
    let (mut may_expand, mut bytes) = (false, 0);
    for entry in environment.sources.iter_mut().flat_map(|source| source.entries.values_mut()) {
        reveal(&reader, entry).await?;
        may_expand |= matches!(entry.content.value_type, ValueType::Json | ValueType::Yaml);
        bytes += entry.key.as_str().len() + entry.content.value.len() + ITEM_BYTES.get();
    }
    // Flattening, aliases and placeholders can make a small input large.
    let bytes = if may_expand || format.is_some() { usize::MAX } else { bytes };
    let client = client_of(&visit.headers);
    let body = state.host().compute(bytes, move || render(&address, client, &environment, resolves)).await?;
    Ok(match format {
        None | Some(Format::Json) => shape::json_bytes(StatusCode::OK, None, body.into_bytes()),
        Some(Format::Yaml | Format::Properties) => swagger::file("text/plain; charset=utf-8", body.into()),
    })
}

/// Spring's own client asks for a media type of its server.
fn client_of(headers: &HeaderMap) -> Client {
    let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if accepted.contains("application/vnd.spring-cloud.config-server.") { Client::Boot } else { Client::Other }
}

fn render(address: &Address, client: Client, environment: &Environment, resolves: bool) -> Result<String, Problem> {
    let mut flattener = flatten::Flattener::new();
    let mut layers = Vec::new();
    for source in &environment.sources {
        let mut properties = flattener.properties(source.entries.values())?;
        properties.retain(|(key, _)| !names::is_condition(key));
        layers.push(Layer { name: &source.name, origin: source.origin, properties });
    }
    let winners = merge::winners(&layers);
    let merged = || Merged::from_iter(winners.iter().map(|it| (it.key, it.value)));
    let body = match address.format {
        None => {
            let sources = property_sources::arrange(address, client, &layers, &winners);
            document::environment(address, &environment.version, &sources)?
        }
        Some(format) if resolves => {
            let resolved = placeholders::resolved(&merged())?;
            document::file(format, resolved.iter().map(|(key, value)| (key.as_str(), value)).collect())?
        }
        Some(format) => document::file(format, merged())?,
    };
    Budget::full().spend(body.len())?;
    Ok(body)
}

/// The bytes that one step of a request may still produce.
struct Budget(usize);

impl Budget {
    fn full() -> Budget {
        Budget(BYTES_MAX.get())
    }

    /// Counts one item with this much text.
    fn spend(&mut self, bytes: usize) -> Result<(), Problem> {
        self.0 = self.0.checked_sub(bytes + ITEM_BYTES.get()).ok_or_else(|| {
            let mib = BYTES_MAX.get() >> 20;
            let detail = format!("this environment has more than {mib} MiB, with aliases and placeholders expanded");
            Problem::new(Slug::PayloadTooLarge, detail)
        })?;
        Ok(())
    }
}
