//! The check of `--health-url`. Like a probe of Kubernetes, it uses a new connection and no proxy.

use std::time::Duration;

use bytes::Bytes;
use confman_real::{ClientTls, UNKNOWN_AUTHORITY, begin_response};
use http::header::{ACCEPT, CONNECTION};
use http::{Request, Uri};
use http_body_util::{BodyExt, Limited};
use tokio::time::timeout;

use super::CHECK_TIMEOUT;

pub(super) const NAME: &str = "the request of --health-url";

/// The body is read only so that the application sees no broken connection.
const BODY_BYTES_MAX: usize = 1 << 20;
const BODY_WAIT: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct HealthUrl {
    /// The scheme, the host and the port.
    base: String,
    /// The path and the query.
    target: String,
}

impl HealthUrl {
    pub fn parse(text: &str) -> Result<HealthUrl, &'static str> {
        const EXPECTED: &str = "expected an http or https URL like http://localhost:8080/health";
        let url: Uri = text.parse().map_err(|_| EXPECTED)?;
        let scheme = url.scheme_str().filter(|scheme| ["http", "https"].contains(scheme)).ok_or(EXPECTED)?;
        let authority = url.authority().filter(|authority| !authority.host().is_empty()).ok_or(EXPECTED)?;
        if authority.as_str().contains('@') {
            return Err("a user name or password is not supported: use --health with a command");
        } else if authority.as_str() != authority.host() && authority.port_u16().is_none_or(|port| port == 0) {
            return Err("invalid port");
        }
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        Ok(HealthUrl { base: format!("{scheme}://{authority}"), target: format!("{}{query}", url.path()) })
    }

    /// All readers of the namespace see the error, so it quotes neither the query nor the body.
    pub async fn check(&self, tls: Option<&ClientTls>) -> Result<(), String> {
        let request = Request::get(&self.target).header(ACCEPT, "*/*").header(CONNECTION, "close");
        let request = request.body(Bytes::new()).map_err(|error| error.to_string())?;
        let response = match timeout(CHECK_TIMEOUT, begin_response(&self.base, tls, request)).await {
            Ok(Ok(response)) => response,
            Ok(Err(why)) if why.contains(UNKNOWN_AUTHORITY) => return Err(format!("{why}. Name one with --health-ca")),
            Ok(Err(why)) => return Err(why),
            Err(_) => return Err(format!("no response within {} s", CHECK_TIMEOUT.as_secs())),
        };
        let status = response.status();
        let _ = timeout(BODY_WAIT, Limited::new(response.into_body(), BODY_BYTES_MAX).collect()).await;
        if status.is_success() || status.is_redirection() { Ok(()) } else { Err(format!("status {status}")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_needs_a_scheme_a_host_and_a_valid_port() {
        let parse = |text| HealthUrl::parse(text).map(|url| format!("{} {}", url.base, url.target));
        assert_eq!(parse("http://localhost?deep=1").unwrap(), "http://localhost /?deep=1");
        assert_eq!(parse("HTTPS://[::1]:8443/a/b#c").unwrap(), "https://[::1]:8443 /a/b");
        for text in ["", "/up", "localhost:80", "ftp://a", "http://:80", "http://a:", "http://a:65536", "http://u:p@a"]
        {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
