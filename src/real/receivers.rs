//! Calls the receivers of hooks, at addresses that the configuration allows.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::HttpUrl;
use confman_core::config::HookTargets;
use confman_core::host::{BoxFuture, Receivers};
use hyper::{Request, Response};
use tokio::time::timeout;

use super::client::{HttpConnection, connect_to_any};
use super::detached::Repeated;
use super::resolver::resolve;
use super::tls::{ClientTls, TlsError, default_tls};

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

enum TargetError {
    Unresolved(String),
    NotAllowed(String),
}

impl Allowed {
    /// The allowed addresses of a receiver. A call uses these, and does not resolve the name again.
    async fn addresses(&self, url: &HttpUrl) -> Result<Vec<SocketAddr>, TargetError> {
        let host = url.authority().host().trim_matches(['[', ']']);
        let all = resolve(&format!("{}:{}", url.authority().host(), url.port())).await;
        let all = all.map_err(|error| TargetError::Unresolved(format!("cannot resolve {host}: {error}")))?;
        let allowed = Vec::from_iter(all.into_iter().filter(|address| self.targets.allow(host, *address)));
        if allowed.is_empty() {
            return Err(TargetError::NotAllowed(format!("the setting hooks.allow allows no address of {host}")));
        }
        Ok(allowed)
    }
}

impl Receivers for Allowed {
    fn allows(&self, url: &str) -> BoxFuture<'_, Result<(), String>> {
        let url = HttpUrl::parse(url);
        Box::pin(async move {
            let url = url.ok_or("invalid URL")?;
            match timeout(CHECK_TIMEOUT, self.addresses(&url)).await {
                Ok(Err(TargetError::NotAllowed(why))) => Err(why),
                Ok(Ok(_) | Err(TargetError::Unresolved(_))) | Err(_) => Ok(()),
            }
        })
    }

    fn send(&self, mut request: Request<Bytes>) -> BoxFuture<'_, Result<Response<()>, String>> {
        Box::pin(async move {
            let url = HttpUrl::parse(&request.uri().to_string()).ok_or("invalid URL")?;
            let addresses = self.addresses(&url).await;
            let addresses = addresses.map_err(|(TargetError::Unresolved(why) | TargetError::NotAllowed(why))| why)?;
            let stream = connect_to_any(&addresses).await.map_err(|error| error.to_string())?;
            let mut connection = match url.is_https() {
                true => {
                    let tls = self.tls.join_or_start(default_tls).result().await.map_err(|error| error.to_string())?;
                    HttpConnection::secure(stream, &url, &tls.map_err(|error| error.to_string())?).await?
                }
                false => HttpConnection::over(stream, url.authority().as_str()).await?,
            };
            *request.uri_mut() =
                url.path_and_query().parse().map_err(|_| "the path of the URL is invalid".to_owned())?;
            connection.begin(request).await.map(|response| response.map(drop)).map_err(|error| error.to_string())
        })
    }
}
