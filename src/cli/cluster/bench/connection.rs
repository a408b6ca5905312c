//! A connection that sends prepared HTTP/1.1 requests, and reads responses without keeping them. An HTTP library would
//! take as much processor time as the node.

use std::io;

use bytes::{Buf, BytesMut};
use confman_real::ClientTls;
use httparse::{Status, parse_chunk_size};
use hyper::Uri;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

/// The space for one read. A response to a read of one entry needs one read.
const READ_BYTES: usize = 16 << 10;
/// The bytes after each chunk. The last chunk has no trailers.
const LINE_BREAK: usize = 2;
/// Maximum number of headers in a response.
const HEADERS_MAX: usize = 32;

/// Where a node accepts clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Address {
    is_https: bool,
    host: String,
    port: u16,
}

pub struct Connection {
    socket: Socket,
    received: BytesMut,
}

enum Socket {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// The head of a response.
#[derive(Debug, PartialEq, Eq)]
pub struct Head {
    pub status: u16,
    pub location: Option<String>,
    pub closes: bool,
    body: Body,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Body {
    Bytes(usize),
    Chunked,
}

impl Address {
    /// The address in a URL. `None` if it is invalid.
    pub fn of(url: &str) -> Option<Address> {
        let url: Uri = url.parse().ok()?;
        let (is_https, default_port) = match url.scheme_str()? {
            "http" => (false, 80),
            "https" => (true, 443),
            _ => return None,
        };
        Some(Address { is_https, host: url.host()?.to_owned(), port: url.port_u16().unwrap_or(default_port) })
    }

    /// `host:port`.
    pub fn authority(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }
}

impl Connection {
    /// Connects to a node. Without `tls`, HTTPS uses the authorities of the system.
    pub async fn open(address: &Address, tls: Option<&ClientTls>) -> io::Result<Connection> {
        let stream = TcpStream::connect(address.authority()).await?;
        stream.set_nodelay(true)?;
        let socket = if address.is_https {
            let tls = tls.cloned().map_or_else(ClientTls::of_system, Ok)?;
            Socket::Tls(Box::new(tls.connect(&address.host, stream).await.map_err(io::Error::other)?))
        } else {
            Socket::Plain(stream)
        };
        Ok(Connection { socket, received: BytesMut::with_capacity(READ_BYTES) })
    }

    /// Sends a request, and reads its response to the end.
    pub async fn exchange(&mut self, request: &[u8]) -> io::Result<Head> {
        let head = self.begin(request).await?;
        match head.body {
            Body::Bytes(length) => self.skip(length).await?,
            Body::Chunked => while !self.chunk().await?.is_empty() {},
        }
        Ok(head)
    }

    /// Sends a request, and reads the head of its response.
    pub async fn begin(&mut self, request: &[u8]) -> io::Result<Head> {
        match &mut self.socket {
            Socket::Plain(stream) => stream.write_all(request).await?,
            Socket::Tls(stream) => {
                stream.write_all(request).await?;
                // A part of it may still be in the buffer of the TLS session.
                stream.flush().await?;
            }
        }
        loop {
            if let Some((length, head)) = parse(&self.received)? {
                self.received.advance(length);
                return Ok(head);
            }
            self.fill().await?;
        }
    }

    /// The next chunk of a response. The last one is empty.
    pub async fn chunk(&mut self) -> io::Result<BytesMut> {
        loop {
            let size = parse_chunk_size(&self.received);
            match size.map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "invalid chunk size"))? {
                Status::Complete((line, size)) => {
                    let (size, end) = (size as usize, line + size as usize + LINE_BREAK);
                    while self.received.len() < end {
                        self.fill().await?;
                    }
                    self.received.advance(line);
                    let chunk = self.received.split_to(size);
                    self.received.advance(LINE_BREAK);
                    return Ok(chunk);
                }
                Status::Partial => self.fill().await?,
            }
        }
    }

    async fn skip(&mut self, mut length: usize) -> io::Result<()> {
        loop {
            let here = length.min(self.received.len());
            self.received.advance(here);
            length -= here;
            if length == 0 {
                return Ok(());
            }
            self.fill().await?;
        }
    }

    async fn fill(&mut self) -> io::Result<()> {
        self.received.reserve(READ_BYTES);
        let length = match &mut self.socket {
            Socket::Plain(stream) => stream.read_buf(&mut self.received).await?,
            Socket::Tls(stream) => stream.read_buf(&mut self.received).await?,
        };
        if length == 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
    }
}

/// The length of the head and its content, or `None` if it is incomplete.
fn parse(received: &[u8]) -> io::Result<Option<(usize, Head)>> {
    let invalid = |what: String| io::Error::new(io::ErrorKind::InvalidData, what);
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    let Status::Complete(length) = response.parse(received).map_err(|error| invalid(error.to_string()))? else {
        return Ok(None);
    };
    let mut head = Head {
        status: response.code.expect("a complete response has a status"),
        location: None,
        closes: false,
        body: Body::Bytes(0),
    };
    for header in response.headers.iter() {
        if header.name.eq_ignore_ascii_case("content-length") {
            let length = std::str::from_utf8(header.value).ok().and_then(|length| length.parse().ok());
            head.body = Body::Bytes(length.ok_or_else(|| invalid("invalid Content-Length".to_owned()))?);
        } else if header.name.eq_ignore_ascii_case("transfer-encoding") {
            head.body = Body::Chunked;
        } else if header.name.eq_ignore_ascii_case("location") {
            head.location = Some(String::from_utf8_lossy(header.value).into_owned());
        } else if header.name.eq_ignore_ascii_case("connection") {
            head.closes = header.value.eq_ignore_ascii_case(b"close");
        }
    }
    Ok(Some((length, head)))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Sends these responses to one client, piece by piece.
    async fn server(pieces: &'static [&'static str]) -> Address {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(async move {
            let (mut client, _) = listener.accept().await.expect("a client");
            for piece in pieces {
                client.write_all(piece.as_bytes()).await.expect("the client reads");
                client.flush().await.expect("the client reads");
                tokio::task::yield_now().await;
            }
            // Until the client is done.
            _ = client.read_to_end(&mut Vec::new()).await;
        });
        Address::of(&url).expect("a valid URL")
    }

    #[test]
    fn an_address_has_the_default_port_of_its_scheme() {
        let parse = |url| Address::of(url).map(|address| (address.is_https, address.authority()));
        assert_eq!(parse("http://a:1/x"), Some((false, "a:1".to_owned())));
        assert_eq!(parse("http://a"), Some((false, "a:80".to_owned())));
        assert_eq!(parse("https://[::1]"), Some((true, "[::1]:443".to_owned())));
        assert_eq!(parse("a:1"), None);
    }

    #[tokio::test]
    async fn a_response_ends_where_its_length_or_its_last_chunk_says() {
        let address = server(&[
            "HTTP/1.1 200 OK\r\nContent-Le",
            "ngth: 5\r\n\r\n12",
            "345",
            "HTTP/1.1 307 Temporary Redirect\r\nLocation: http://b:1/x\r\ncontent-length: 0\r\n\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab",
            "c\r\na\r\n0123456789\r",
            "\n0\r\n\r\n",
            "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\ncontent-length: 1\r\n\r\n.",
        ])
        .await;
        let mut connection = Connection::open(&address, None).await.expect("the server listens");
        let mut heads = Vec::new();
        for _ in 0..4 {
            heads.push(connection.exchange(b"GET / HTTP/1.1\r\n\r\n").await.expect("a response"));
        }
        assert_eq!(heads.iter().map(|head| head.status).collect::<Vec<_>>(), [200, 307, 200, 503]);
        assert_eq!(heads[1].location.as_deref(), Some("http://b:1/x"));
        assert_eq!(heads.iter().map(|head| head.closes).collect::<Vec<_>>(), [false, false, false, true]);
    }

    #[tokio::test]
    async fn invalid_and_incomplete_responses_are_errors() {
        for pieces in [&["SSH-2.0\r\n\r\n"] as &[_], &["HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n"]] {
            let mut connection = Connection::open(&server(pieces).await, None).await.expect("the server listens");
            let error = connection.exchange(b"").await.expect_err("an invalid response");
            assert_eq!(error.kind(), io::ErrorKind::InvalidData);
        }
    }
}
