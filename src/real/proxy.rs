//! HTTPS through the proxy that the environment names, as for curl: `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY`.

use std::io;
use std::sync::Arc;

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::client::{AGENT, HttpConnection, connect_tcp, has_port};
use super::tls::{ClientTls, TlsOptions};
use crate::host::{BoxFuture, Connection, Transport};

const RESPONSE_BYTES_MAX: usize = 16 << 10;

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
            let connection = match base.strip_prefix("https://").zip(proxy) {
                Some((authority, proxy)) => {
                    let stream =
                        tunnel(&proxy, authority).await.map_err(|why| format!("the proxy {}: {why}", proxy.uri()))?;
                    HttpConnection::secure(stream, authority, &self.tls).await?
                }
                None => HttpConnection::open(&base, Some(&self.tls)).await?,
            };
            Ok(Box::new(connection) as Box<dyn Connection>)
        })
    }
}

/// RFC 9110, section 9.3.6.
async fn tunnel(proxy: &Intercept, authority: &str) -> Result<TcpStream, String> {
    let address = proxy.uri().authority().filter(|_| proxy.uri().scheme_str() == Some("http"));
    let mut stream = connect_tcp(address.ok_or("only http:// proxies are supported")?.as_str(), 80).await?;
    let target = if has_port(authority) { authority.to_owned() } else { format!("{authority}:443") };
    let credentials = proxy.basic_auth().and_then(|value| value.to_str().ok());
    let credentials = credentials.map_or(String::new(), |value| format!("Proxy-Authorization: {value}\r\n"));
    let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\nUser-Agent: {AGENT}\r\n{credentials}\r\n");
    stream.write_all(request.as_bytes()).await.map_err(|error| error.to_string())?;
    // The server sends nothing before the handshake, so all of this is the response of the proxy.
    let mut response = Vec::new();
    while !response.windows(4).any(|end| end == b"\r\n\r\n") {
        if response.len() > RESPONSE_BYTES_MAX
            || stream.read_buf(&mut response).await.map_err(|error| error.to_string())? == 0
        {
            return Err("its response is incomplete".to_owned());
        }
    }
    match String::from_utf8_lossy(&response).split_whitespace().nth(1).and_then(|status| status.parse::<u16>().ok()) {
        Some(200..300) => Ok(stream),
        Some(status) => Err(format!("it responded with {status}")),
        None => Err("its response is not HTTP".to_owned()),
    }
}
