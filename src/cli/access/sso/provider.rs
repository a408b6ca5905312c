//! Requests to an OpenID provider, as a public client.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::HttpUrl;
use confman_core::config::is_safe_url;
use confman_core::host::Transport;
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{Request, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::{PROVIDER_ADVICE, PROVIDER_IS_DOWN};
use crate::{Failure, output};

/// A request gets at least this time, whatever `--timeout` is. If a command gives up on a renewal that the provider has
/// executed, the new refresh token is lost.
const TIMEOUT_MIN: Duration = Duration::from_secs(10);
/// How much of a provider's text an error repeats.
const TEXT_CHARS_MAX: usize = 300;
/// The parameters that no error may repeat.
const SECRET_PARAMETERS: &[&str] = &["code", "code_verifier", "device_code", "refresh_token", "token"];

/// The parameters of a query or a form.
pub(super) type Parameters<'a> = [(&'a str, &'a str)];

pub(super) struct Provider {
    client_id: String,
    transport: Arc<dyn Transport>,
    timeout: Duration,
}

/// The discovery document (OpenID Connect Discovery 1.0, section 3).
#[derive(Default, Deserialize)]
pub(super) struct Metadata {
    pub issuer: String,
    pub authorization_endpoint: Option<String>,
    pub device_authorization_endpoint: Option<String>,
    pub token_endpoint: String,
    pub revocation_endpoint: Option<String>,
    /// If set, each redirect must name the issuer (RFC 9207).
    #[serde(default)]
    pub authorization_response_iss_parameter_supported: bool,
}

/// Why a request has failed.
pub(super) enum ProviderError {
    /// The provider is away, or something else has responded. Try again later.
    Unavailable(String),
    Refused(ErrorResponse),
}

/// An error response (RFC 6749, section 5.2).
#[derive(Deserialize)]
pub(super) struct ErrorResponse {
    pub error: String,
    pub error_description: Option<String>,
}

impl Provider {
    /// `authority` is trusted in addition to the authorities of the system.
    pub fn new(client_id: &str, authority: Option<&Path>, timeout: Duration) -> Result<Provider, Failure> {
        let transport =
            confman_real::transport_to_provider(authority).map_err(|error| Failure::invalid(error.to_string()))?;
        Ok(Provider { client_id: client_id.to_owned(), transport, timeout: request_timeout(timeout) })
    }

    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    pub async fn discover(&self, issuer: &str) -> Result<Metadata, Failure> {
        check_url(issuer, issuer)?;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let metadata: Metadata = parse(&url, &self.send(&url, None).await?)?;
        metadata.check(issuer)?;
        Ok(metadata)
    }

    /// The parameters with the id of the client, as a query or a form.
    pub fn encode(&self, parameters: &Parameters<'_>) -> String {
        let all = [&[("client_id", self.client_id.as_str())], parameters].concat();
        serde_urlencoded::to_string(all).expect("pairs of text are a form")
    }

    pub async fn post<T: DeserializeOwned>(&self, url: &str, form: &Parameters<'_>) -> Result<T, ProviderError> {
        parse(url, &self.send(url, Some(form)).await?)
    }

    /// RFC 7009.
    pub async fn revoke(&self, url: &str, refresh_token: &str) -> Result<(), ProviderError> {
        self.send(url, Some(&[("token", refresh_token), ("token_type_hint", "refresh_token")])).await.map(drop)
    }

    /// Returns the body of a successful response. Redirects are not followed.
    async fn send(&self, url: &str, form: Option<&Parameters<'_>>) -> Result<Bytes, ProviderError> {
        let exchange = async {
            let url = HttpUrl::parse(url).ok_or("invalid URL")?;
            let request = Request::builder().uri(url.path_and_query()).header(ACCEPT, "application/json");
            let request = match form {
                Some(form) => request
                    .method("POST")
                    .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
                    .body(self.encode(form).into()),
                None => request.body(Bytes::new()),
            };
            let request = request.map_err(|error| error.to_string())?;
            let mut connection = self.transport.connect(&url.base()).await?;
            connection.send(request).await.map_err(|error| error.to_string())
        };
        let response = tokio::time::timeout(self.timeout, exchange).await;
        let response = response.unwrap_or_else(|_| Err("no response in time".to_owned()));
        let (head, body) = response.map_err(|why| unavailable(url, &why))?.into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        let is_refusal = head.status.is_client_error() && head.status != StatusCode::TOO_MANY_REQUESTS;
        match (serde_json::from_slice::<ErrorResponse>(&body), form) {
            (Ok(refusal), Some(form)) if is_refusal => Err(ProviderError::Refused(refusal.without_secrets(form))),
            _ => Err(unavailable(url, &format!("status {}", head.status.as_u16()))),
        }
    }
}

/// The timeout of a request to the provider, for a command with this timeout.
pub(super) fn request_timeout(of_command: Duration) -> Duration {
    of_command.max(TIMEOUT_MIN)
}

/// The error of the parser is dropped, because it can quote a token.
fn parse<T: DeserializeOwned>(url: &str, body: &[u8]) -> Result<T, ProviderError> {
    serde_json::from_slice(body).map_err(|_| unavailable(url, "the response is not the expected JSON"))
}

fn unavailable(url: &str, why: &str) -> ProviderError {
    ProviderError::Unavailable(format!("{PROVIDER_IS_DOWN}: {}: {why}", shown(url)))
}

impl Metadata {
    fn check(&self, issuer: &str) -> Result<(), Failure> {
        if self.issuer != issuer {
            let what = format!("the provider at {} names another issuer: {}", shown(issuer), shown(&self.issuer));
            return Err(Failure::refused(what).advise("The setting auth.oidc.issuer of the nodes must be exactly that"));
        }
        let optional = [&self.authorization_endpoint, &self.device_authorization_endpoint, &self.revocation_endpoint];
        optional.into_iter().flatten().chain([&self.token_endpoint]).try_for_each(|url| check_url(url, issuer))
    }
}

/// A URL of the provider needs HTTPS, unless both it and the issuer are on this machine.
pub(super) fn check_url(url: &str, issuer: &str) -> Result<(), Failure> {
    let is_downgrade = issuer.starts_with("https:") && !url.starts_with("https:");
    if is_safe_url(url) && !is_downgrade {
        return Ok(());
    }
    Err(Failure::refused(format!("the identity provider has a URL that is invalid, or lacks HTTPS: {}", shown(url))))
}

/// A text of the provider as one short line that a terminal does not execute.
pub(super) fn shown(text: &str) -> String {
    let mut short = String::from_iter(text.chars().take(TEXT_CHARS_MAX));
    if short.len() < text.len() {
        short.push('…');
    }
    output::harmless(&output::one_line(&short))
}

impl ErrorResponse {
    /// Some providers quote what they refuse.
    fn without_secrets(self, form: &Parameters<'_>) -> ErrorResponse {
        let secrets = form.iter().filter(|(name, value)| SECRET_PARAMETERS.contains(name) && !value.is_empty());
        let masked = |text: String| secrets.clone().fold(text, |text, (_, secret)| text.replace(secret, "(secret)"));
        ErrorResponse { error: masked(self.error), error_description: self.error_description.map(masked) }
    }

    pub fn text(&self) -> String {
        match &self.error_description {
            Some(description) => format!("{}: {}", shown(&self.error), shown(description)),
            None => shown(&self.error),
        }
    }
}

impl From<ProviderError> for Failure {
    fn from(error: ProviderError) -> Failure {
        match error {
            ProviderError::Unavailable(what) => Failure::unavailable(what).advise(PROVIDER_ADVICE),
            ProviderError::Refused(refusal) => {
                Failure::refused(format!("the identity provider has refused the sign-in: {}", refusal.text()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoints_need_https_unless_the_issuer_is_on_this_machine() {
        for (issuer, endpoint, is_accepted) in [
            ("https://a.test", "https://b.test/token?tenant=1", true),
            ("http://127.0.0.1:1", "http://127.0.0.1:2/token", true),
            ("https://a.test", "http://127.0.0.1:2/token", false),
            ("http://127.0.0.1:1", "http://b.test/token", false),
            ("https://a.test", "file:///token", false),
            ("https://a.test", "https://b.test/a b", false),
        ] {
            let good = || Metadata { issuer: issuer.into(), token_endpoint: issuer.into(), ..Metadata::default() };
            for metadata in [
                Metadata { token_endpoint: endpoint.into(), ..good() },
                Metadata { authorization_endpoint: Some(endpoint.into()), ..good() },
                Metadata { device_authorization_endpoint: Some(endpoint.into()), ..good() },
                Metadata { revocation_endpoint: Some(endpoint.into()), ..good() },
            ] {
                assert_eq!(metadata.check(issuer).is_ok(), is_accepted, "{endpoint} of {issuer}");
            }
        }
    }

    #[test]
    fn a_refusal_is_one_short_line_without_secrets() {
        let text = |description: &str| {
            let refusal = ErrorResponse { error: "invalid_grant".into(), error_description: Some(description.into()) };
            refusal.without_secrets(&[("grant_type", "refresh_token"), ("refresh_token", "s3cr3t")]).text()
        };
        assert_eq!(text("bad refresh_token s3cr3t\n\x1b[2J"), r"invalid_grant: bad refresh_token (secret)\n\u{1b}[2J");
        assert!(text(&"ä".repeat(1000)).ends_with(&format!(" {}…", "ä".repeat(TEXT_CHARS_MAX))));
    }
}
