//! HTTPS through the proxy that the environment names, as for curl: `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`.

use std::error::Error;
use std::io;
use std::sync::Arc;

use confman_core::base::HttpUrl;
use confman_core::host::{BoxFuture, Connection, Transport};
use hyper::Uri;
use hyper::header::{HeaderMap, HeaderValue, PROXY_AUTHORIZATION, USER_AGENT};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tower::{ServiceExt, service_fn};

use super::client::{AGENT, HttpConnection, connect_tcp};
use super::tls::{ClientTls, TlsOptions};

/// Connections to servers outside of the cluster. Fails if a file cannot be used.
pub fn transport_by_proxy(options: &TlsOptions) -> io::Result<Arc<dyn Transport>> {
    Ok(Arc::new(ByProxy { tls: ClientTls::new(options)?, proxies: Matcher::from_env() }))
}

/// Like [`transport_by_proxy`], for a command that signs in. It trusts the authorities of the system and those in the file
/// `authority`, and has no client certificate.
#[cfg(feature = "program")]
pub fn transport_to_provider(authority: Option<&std::path::Path>) -> io::Result<Arc<dyn Transport>> {
    let tls = authority.map_or_else(ClientTls::of_system, ClientTls::of_system_and)?;
    Ok(Arc::new(ByProxy { tls, proxies: Matcher::from_env() }))
}

struct ByProxy {
    tls: ClientTls,
    proxies: Matcher,
}

impl Transport for ByProxy {
    fn connect(&self, base: &str) -> BoxFuture<'_, Result<Box<dyn Connection>, String>> {
        let base = base.to_owned();
        Box::pin(async move {
            let proxy = base.parse::<Uri>().ok().and_then(|uri| self.proxies.intercept(&uri));
            let connection = match HttpUrl::parse(&base).filter(HttpUrl::is_https).zip(proxy) {
                Some((url, proxy)) => {
                    let stream =
                        tunnel(&proxy, &url).await.map_err(|why| format!("the proxy {}: {why}", proxy.uri()))?;
                    HttpConnection::secure(stream, &url, &self.tls).await?
                }
                None => HttpConnection::open(&base, Some(&self.tls)).await?,
            };
            Ok(Box::new(connection) as Box<dyn Connection>)
        })
    }
}

/// Connects to the host of `url` with the method `CONNECT`.
async fn tunnel(proxy: &Intercept, url: &HttpUrl) -> Result<TcpStream, String> {
    let address = HttpUrl::parse(&proxy.uri().to_string()).filter(|address| !address.is_https());
    let address = address.ok_or("only http:// proxies are supported")?;
    let connector = service_fn(move |_: Uri| {
        let address = address.clone();
        async move { connect_tcp(&address).await.map(TokioIo::new) }
    });
    let mut headers = HeaderMap::from_iter([(USER_AGENT, HeaderValue::from_static(AGENT))]);
    headers.extend(proxy.basic_auth().map(|credentials| (PROXY_AUTHORIZATION, credentials.clone())));
    let target = Uri::from(url.authority().clone());
    match Tunnel::new(proxy.uri().clone(), connector).with_headers(headers).oneshot(target).await {
        Ok(stream) => Ok(stream.into_inner()),
        // The library does not say which status the proxy has sent, unless it is 407.
        Err(error) => Err(error.source().map_or_else(|| error.to_string(), ToString::to_string)),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// The request that a proxy gets, and the result if it sends this response.
    async fn exchange(response: &str) -> (String, Result<(), String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxies = Matcher::builder()
            .all(format!("http://user:pass@{}", listener.local_addr().unwrap()))
            .build_strict()
            .unwrap();
        let proxy = proxies.intercept(&Uri::from_static("https://a.test")).unwrap();
        let url = HttpUrl::parse("https://a.test").unwrap();
        let serve = async {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut request = String::new();
            while !request.ends_with("\r\n\r\n") {
                assert_ne!(stream.read_line(&mut request).await.unwrap(), 0, "{request}");
            }
            stream.write_all(response.as_bytes()).await.unwrap();
            request
        };
        let (request, stream) = tokio::join!(serve, tunnel(&proxy, &url));
        (request, stream.map(drop))
    }

    #[tokio::test]
    async fn a_tunnel_sends_the_credentials_and_reports_a_refusal() {
        let (request, result) = exchange("HTTP/1.0 200 Connection established\r\n\r\n").await;
        assert!(request.starts_with("CONNECT a.test:443 HTTP/1.1\r\n"), "{request}");
        assert!(
            request.contains("proxy-authorization: Basic dXNlcjpwYXNz\r\n") && request.contains(AGENT),
            "{request}"
        );
        assert_eq!(result, Ok(()));
        for (response, expected) in [
            ("HTTP/1.1 407 No\r\n\r\n", "tunnel error: proxy authorization required"),
            ("HTTP/1.1 403 No\r\n\r\n", "tunnel error: unsuccessful"),
            ("", "tunnel error: unexpected end of file"),
        ] {
            assert_eq!(exchange(response).await.1, Err(expected.to_owned()));
        }
    }
}
