//! The authorization code flow, with a redirect to a port of this machine (RFC 8252).

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::Path;
use std::pin::pin;
use std::process::{Command, Stdio};
use std::time::Duration;

use confman_core::config::format_duration;
use futures_util::future::{Either, select};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::pkce::Pkce;
use super::provider::{ErrorResponse, Metadata, Parameters, Provider, ProviderError, shown};
use super::tokens::Issued;
use crate::access::secrets;
use crate::connection::variable;
use crate::{Failure, output};

/// Providers have the redirect URI `http://127.0.0.1/callback`, and accept it with any port.
const PATH: &str = "/callback";
/// How long a person has to sign in.
const SIGN_IN_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Browsers also send the cookies of all other ports of 127.0.0.1.
const REQUEST_BYTES_MAX: usize = 256 << 10;
const OPENER: &str = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };

type Query = BTreeMap<String, String>;

/// The request with which the browser returns from the provider.
struct Redirect {
    query: Query,
    stream: TcpStream,
}

pub(super) async fn sign_in(
    provider: &Provider,
    metadata: &Metadata,
    parameters: &Parameters<'_>,
) -> Result<Issued, Failure> {
    let page = metadata.authorization_endpoint.as_ref();
    let page = page.ok_or_else(|| Failure::refused("the identity provider has no authorization endpoint"))?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(cannot_listen)?;
    let redirect_uri = format!("http://{}{PATH}", listener.local_addr().map_err(cannot_listen)?);
    let (state, pkce) = (secrets::unguessable()?, Pkce::random()?);
    let own = [("response_type", "code"), ("redirect_uri", &redirect_uri), ("state", &state)];
    let query = provider.encode(&[&own, parameters, &pkce.challenge()].concat());
    let url = format!("{page}{}{query}", if page.contains('?') { '&' } else { '?' });
    output::remark(&format!("Sign in at this page. If your browser is on another machine, use --device.\n\n  {url}\n"));
    open(&url);

    let Redirect { query, stream } = receive(listener, SIGN_IN_TIMEOUT).await?;
    let redeem = async {
        let code = code(&query, &state, metadata)?;
        let form =
            [("grant_type", "authorization_code"), ("code", code), ("redirect_uri", &redirect_uri), pkce.verifier()];
        Ok(provider.post(&metadata.token_endpoint, &form).await?)
    };
    let issued = redeem.await;
    match issued {
        Ok(_) => respond(stream, "200 OK", "You can close this tab, and return to the terminal.").await,
        Err(_) => respond(stream, "400 Bad Request", "The sign-in has failed. The terminal says why.").await,
    }
    issued
}

fn cannot_listen(error: std::io::Error) -> Failure {
    Failure::unavailable(format!("cannot listen on 127.0.0.1: {error}")).advise("Sign in with --device")
}

/// Starts the first program of `BROWSER` that exists, or else that of the system. A failure is no error, because the
/// person can open the printed URL.
fn open(url: &str) {
    let browsers = variable("BROWSER").unwrap_or_else(|| OPENER.to_owned());
    let _started = browsers
        .split(':')
        .filter_map(|browser| command(browser, url))
        .any(|mut command| command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().is_ok());
}

/// `browser` is a program, or a command line in which `%s` stands for the URL.
fn command(browser: &str, url: &str) -> Option<Command> {
    let words = if Path::new(browser).is_file() { vec![browser] } else { Vec::from_iter(browser.split_whitespace()) };
    let (program, arguments) = words.split_first()?;
    let mut command = Command::new(program);
    command.args(arguments.iter().map(|argument| argument.replace("%s", url)));
    if !arguments.iter().any(|argument| argument.contains("%s")) {
        command.arg(url);
    }
    Some(command)
}

/// Waits for the redirect. It reads all connections at once, because browsers open some that they never use.
async fn receive(listener: TcpListener, timeout: Duration) -> Result<Redirect, Failure> {
    let first = async {
        let mut requests = FuturesUnordered::new();
        loop {
            let accepted = if requests.is_empty() {
                listener.accept().await
            } else {
                match select(requests.next(), pin!(listener.accept())).await {
                    Either::Left((Some(Some(redirect)), _)) => return Ok(redirect),
                    Either::Left(_) => continue,
                    Either::Right((accepted, _)) => accepted,
                }
            };
            match accepted {
                Ok((stream, _)) => requests.push(read(stream)),
                Err(error) if error.kind() == std::io::ErrorKind::ConnectionAborted => {}
                Err(error) => return Err(cannot_listen(error)),
            }
        }
    };
    tokio::time::timeout(timeout, first).await.unwrap_or_else(|_| {
        Err(Failure::unavailable(format!("the browser has not returned within {}", format_duration(timeout))).advise(
            format!("The client at the provider needs the redirect URI http://127.0.0.1{PATH}. Over ssh, use --device"),
        ))
    })
}

/// Reads one request. Any other than the redirect gets a 404.
async fn read(mut stream: TcpStream) -> Option<Redirect> {
    let mut head = Vec::new();
    while !head.windows(4).any(|end| end == b"\r\n\r\n") {
        if head.len() > REQUEST_BYTES_MAX || stream.read_buf(&mut head).await.ok()? == 0 {
            return None;
        }
    }
    match redirect_query(&String::from_utf8_lossy(&head)) {
        Some(query) => Some(Redirect { query, stream }),
        None => {
            respond(stream, "404 Not Found", "Not found.").await;
            None
        }
    }
}

fn redirect_query(head: &str) -> Option<Query> {
    let target = head.strip_prefix("GET ")?.split(' ').next()?;
    let query: Query = serde_urlencoded::from_str(target.strip_prefix(PATH)?.strip_prefix('?')?).ok()?;
    (query.contains_key("code") || query.contains_key("error")).then_some(query)
}

async fn respond(mut stream: TcpStream, status: &str, text: &'static str) {
    // Without an icon, the browser would ask for one after the port is closed.
    let page = format!("<!doctype html><title>Confman</title><link rel=icon href=data:,><p>{text}");
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/html; charset=utf-8\r\nContent-Length: {}\r\n\
         Cache-Control: no-store\r\nConnection: close\r\n\r\n{page}",
        page.len()
    );
    // The tab may be closed already.
    let _ = stream.write_all(response.as_bytes()).await;
}

/// The authorization code, if the redirect belongs to this sign-in.
fn code<'a>(query: &'a Query, state: &str, metadata: &Metadata) -> Result<&'a str, Failure> {
    if query.get("state").is_none_or(|returned| returned != state) {
        return Err(Failure::refused("the browser has returned with a wrong state: it belongs to another sign-in")
            .advise("Run the command again, and open the URL that it prints then"));
    }
    if let Some(issuer) = query.get("iss").filter(|issuer| **issuer != metadata.issuer) {
        return Err(Failure::refused(format!("the browser has returned from another issuer: {}", shown(issuer))));
    }
    if let Some(error) = query.get("error") {
        let refusal =
            ErrorResponse { error: error.clone(), error_description: query.get("error_description").cloned() };
        return Err(ProviderError::Refused(refusal).into());
    }
    if metadata.authorization_response_iss_parameter_supported && !query.contains_key("iss") {
        return Err(Failure::refused("the browser has returned without the issuer, which this provider always names"));
    }
    Ok(query.get("code").expect("a redirect has a code or an error"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn idle_connections_and_stray_requests_do_not_end_the_wait() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let send = async |target: &str| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream.write_all(format!("GET {target} HTTP/1.1\r\nHost: a\r\n\r\n").as_bytes()).await.unwrap();
            stream
        };
        let browser = async {
            let idle = TcpStream::connect(address).await.unwrap();
            for stray in ["/favicon.ico", "/callback", "/callback?a=b", "/callbacks?code=c"] {
                let mut response = String::new();
                send(stray).await.read_to_string(&mut response).await.unwrap();
                assert!(response.starts_with("HTTP/1.1 404"), "{stray}: {response}");
            }
            (idle, send("/callback?code=a%2Fb&state=s").await)
        };
        let (redirect, _streams) = tokio::join!(receive(listener, SIGN_IN_TIMEOUT), browser);
        assert_eq!(code(&redirect.unwrap().query, "s", &Metadata::default()).unwrap(), "a/b");
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends() {
        let failure = receive(TcpListener::bind("127.0.0.1:0").await.unwrap(), SIGN_IN_TIMEOUT).await.err().unwrap();
        assert_eq!(failure.what, "the browser has not returned within 10m");
    }

    #[test]
    fn browser_is_a_program_or_a_command_line() {
        for (browser, wanted) in [("firefox", "U"), ("firefox --new-tab", "--new-tab U"), ("a --url=%s b", "--url=U b")]
        {
            let command = command(browser, "U").unwrap();
            assert_eq!(Vec::from_iter(command.get_args().map(|it| it.to_str().unwrap())).join(" "), wanted);
        }
        assert!(command(" ", "U").is_none());
    }
}
