//! Calls the receivers of hooks, at addresses that the configuration allows.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hyper::{Request, Response, Uri};
use tokio::time::timeout;

use super::client::{HttpConnection, connect_to_any};
use super::detached::Repeated;
use super::resolver::resolve;
use super::tls::{ClientTls, TlsError, default_tls};
use crate::config::HookTargets;
use crate::host::{BoxFuture, Receivers};

/// How long the check of a new hook waits for the resolver. Each call checks the addresses again.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// It uses no proxy, because the address that a proxy connects to cannot be checked.
pub fn hook_receivers(targets: HookTargets) -> Arc<dyn Receivers> {
    Arc::new(Allowed { targets, tls: Repeated::default() })
}

struct Allowed {
    targets: HookTargets,
    /// Reads the authorities of the system.
    tls: Repeated<Result<ClientTls, TlsError>>,
}

enum Refusal {
    Unresolved(String),
    NotAllowed(String),
}

impl Allowed {
    /// The allowed addresses of a receiver. A call uses these, and does not resolve the name again.
    async fn addresses(&self, uri: &Uri) -> Result<Vec<SocketAddr>, Refusal> {
        let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = uri.port_u16().unwrap_or(if is_secure(uri) { 443 } else { 80 });
        let all = resolve(&format!("{}:{port}", uri.host().unwrap_or_default())).await;
        let all = all.map_err(|error| Refusal::Unresolved(format!("cannot resolve {host}: {error}")))?;
        let allowed = Vec::from_iter(all.into_iter().filter(|address| self.targets.allow(host, *address)));
        if allowed.is_empty() {
            return Err(Refusal::NotAllowed(format!("the setting hooks.allow allows no address of {host}")));
        }
        Ok(allowed)
    }
}

fn is_secure(uri: &Uri) -> bool {
    uri.scheme_str() == Some("https")
}

impl Receivers for Allowed {
    fn allows(&self, url: &str) -> BoxFuture<'_, Result<(), String>> {
        let uri = url.parse::<Uri>();
        Box::pin(async move {
            let uri = uri.map_err(|error| error.to_string())?;
            match timeout(CHECK_TIMEOUT, self.addresses(&uri)).await {
                Ok(Err(Refusal::NotAllowed(why))) => Err(why),
                Ok(Ok(_) | Err(Refusal::Unresolved(_))) | Err(_) => Ok(()),
            }
        })
    }

    fn send(&self, mut request: Request<Bytes>) -> BoxFuture<'_, Result<Response<()>, String>> {
        Box::pin(async move {
            let uri = request.uri().clone();
            let addresses = self.addresses(&uri).await;
            let addresses = addresses.map_err(|(Refusal::Unresolved(why) | Refusal::NotAllowed(why))| why)?;
            let stream = connect_to_any(&addresses).await.map_err(|error| error.to_string())?;
            let authority = uri.authority().map_or("", |authority| authority.as_str());
            let mut connection = match is_secure(&uri) {
                true => {
                    let tls = self.tls.join_or_start(default_tls).result().await.map_err(|error| error.to_string())?;
                    HttpConnection::secure(stream, authority, &tls.map_err(|error| error.to_string())?).await?
                }
                false => HttpConnection::over(stream, authority).await?,
            };
            let target = format!("{}{}", uri.path(), uri.query().map_or(String::new(), |query| format!("?{query}")));
            *request.uri_mut() = target.parse().map_err(|_| "the path of the URL is invalid".to_owned())?;
            connection.begin(request).await.map(|response| response.map(drop)).map_err(|error| error.to_string())
        })
    }
}
