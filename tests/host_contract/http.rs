//! The HTTP server, and its guards against slow, idle, too many and invalid clients. All times are virtual: see
//! `clock.rs`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::routing::{get, post};
use axum::{Extension, Router};
use bytes::Bytes;
use confman_core::config::HttpConfig;
use confman_core::host::CertificateNames;
use confman_real::{PortTls, Watchdog, listen, serve_http};
use http_body_util::BodyExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::LONG;

pub struct Server {
    pub address: SocketAddr,
    end: Option<oneshot::Sender<()>>,
    served: JoinHandle<()>,
}

impl Server {
    async fn start(change: impl FnOnce(&mut HttpConfig)) -> Server {
        Server::start_with(None, change).await
    }

    pub async fn start_with(tls: Option<PortTls>, change: impl FnOnce(&mut HttpConfig)) -> Server {
        let router = Router::new()
            .route("/", get(|| async { "hello" }))
            .route("/echo", post(|body: Bytes| async move { body }))
            .route("/large", get(|| async { vec![b'x'; 64 << 20] }))
            .route(
                "/who",
                get(|names: Option<Extension<CertificateNames>>| async move {
                    names.map_or_else(|| "nobody".to_owned(), |names| format!("{:?}", names.0.0))
                }),
            )
            .route(
                "/slow",
                get(|| async {
                    sleep(Duration::from_secs(1)).await;
                    "slow"
                }),
            );
        Server::serve(tls, change, router).await
    }

    pub async fn serve(tls: Option<PortTls>, change: impl FnOnce(&mut HttpConfig), router: Router) -> Server {
        super::clock::step_with_the_runtime();
        let listener = listen("http.listen", "127.0.0.1:0", 64).await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut config = HttpConfig {
            listen: address.to_string(),
            url: format!("http://{address}"),
            connections_max: 100,
            header_timeout: LONG,
            idle_timeout: LONG,
            body_timeout: LONG,
            tls: None,
        };
        change(&mut config);
        let (end, ended) = oneshot::channel();
        let served = tokio::spawn(async move {
            serve_http(listener, router, &config, tls, &Watchdog::default(), async {
                let _ = ended.await;
            })
            .await;
        });
        Server { address, end: Some(end), served }
    }

    pub async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    fn end(&mut self) {
        self.end.take().unwrap().send(()).unwrap();
    }
}

/// Everything that the server sends until it closes the connection.
async fn rest(mut stream: TcpStream) -> String {
    let mut bytes = Vec::new();
    // A reset after some bytes also counts as the end.
    let _ = timeout(LONG, stream.read_to_end(&mut bytes)).await.expect("the server closes the connection");
    String::from_utf8(bytes).unwrap()
}

/// Reads one response, up to the end of `body`. The connection stays open.
async fn answer(stream: &mut TcpStream, body: &str) -> String {
    let mut text = String::new();
    let mut bytes = [0; 4096];
    while !text.ends_with(body) {
        let read = timeout(LONG, stream.read(&mut bytes)).await.expect("an answer").unwrap();
        assert!(read > 0, "closed after {text:?}");
        text.push_str(std::str::from_utf8(&bytes[..read]).unwrap());
    }
    text
}

pub const GET: &[u8] = b"GET / HTTP/1.1\r\nhost: x\r\n\r\n";

#[tokio::test(start_paused = true)]
async fn answers_one_request_after_another() {
    let server = Server::start(|_| {}).await;
    let mut client = server.connect().await;
    for _ in 0..3 {
        client.write_all(GET).await.unwrap();
        assert!(answer(&mut client, "hello").await.starts_with("HTTP/1.1 200 OK\r\n"));
    }
    client.write_all(b"POST /echo HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\n\r\nbo").await.unwrap();
    sleep(Duration::from_millis(20)).await;
    client.write_all(b"dy").await.unwrap();
    assert!(answer(&mut client, "body").await.starts_with("HTTP/1.1 200 OK\r\n"));
    client.write_all(b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
    assert!(rest(client).await.ends_with("hello"));
}

#[tokio::test(start_paused = true)]
async fn ends_a_head_that_comes_too_slowly() {
    let server = Server::start(|config| config.header_timeout = Duration::from_millis(200)).await;
    let start = Instant::now();
    let silent = server.connect().await;
    let mut slow = server.connect().await;
    let slow = tokio::spawn(async move {
        // Sending a byte now and then does not extend the timeout.
        for byte in b"GET / HTTP/1.1\r\nhost".iter() {
            if slow.write_all(&[*byte]).await.is_err() {
                break;
            }
            sleep(Duration::from_millis(30)).await;
        }
        rest(slow).await
    });
    assert_whole_problem(&rest(silent).await, 408, "invalid-request");
    assert!(start.elapsed() >= Duration::from_millis(200) && start.elapsed() < LONG);
    let said = slow.await.unwrap();
    assert!(said.is_empty() || said.starts_with("HTTP/1.1 408 "), "{said}");
    // The second request of a connection has its own timeout, counted from its first byte.
    let mut client = server.connect().await;
    client.write_all(GET).await.unwrap();
    answer(&mut client, "hello").await;
    sleep(Duration::from_millis(300)).await;
    client.write_all(GET).await.unwrap();
    answer(&mut client, "hello").await;
    client.write_all(b"GET / HT").await.unwrap();
    assert!(rest(client).await.starts_with("HTTP/1.1 408 "));
}

#[tokio::test(start_paused = true)]
async fn ends_an_idle_connection() {
    let server = Server::start(|config| config.idle_timeout = Duration::from_millis(600)).await;
    let mut client = server.connect().await;
    for _ in 0..4 {
        client.write_all(GET).await.unwrap();
        answer(&mut client, "hello").await;
        sleep(Duration::from_millis(200)).await;
    }
    client.write_all(b"GET /slow HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    answer(&mut client, "slow").await;
    let start = Instant::now();
    assert_eq!(rest(client).await, "");
    assert!(start.elapsed() >= Duration::from_millis(500) && start.elapsed() < LONG, "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_client_that_reads_for_longer_than_the_idle_timeout_gets_everything() {
    let server = Server::start(|config| config.idle_timeout = Duration::from_millis(300)).await;
    let mut client = server.connect().await;
    client.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    let mut piece = vec![0; 1 << 20];
    for number in 0..64 {
        let read = timeout(LONG, client.read_exact(&mut piece)).await.expect("more of the response");
        assert!(read.is_ok(), "closed after {number} MiB");
        sleep(Duration::from_millis(15)).await;
    }
}

/// Checks what all error responses have in common.
pub fn assert_whole_problem(said: &str, status: u16, slug: &str) {
    let (head, body) = said.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no answer: {said:?}"));
    assert!(head.starts_with(&format!("HTTP/1.1 {status} ")), "{said}");
    for header in
        ["content-type: application/problem+json", "cache-control: private, no-cache", "connection: close", "date: "]
    {
        assert!(head.contains(header), "{header:?} is not in {said}");
    }
    let id = head.lines().find_map(|line| line.strip_prefix("x-request-id: ")).expect("a request id");
    let problem: serde_json::Value = serde_json::from_str(body).expect("the body is JSON, and all of it");
    assert_eq!(problem["type"], format!("https://confman/errors/{slug}"));
    assert_eq!((&problem["status"], &problem["requestId"]), (&status.into(), &id.into()));
    let ours: confman::wire::Problem = serde_json::from_str(body).expect("a problem as clients read it");
    assert_eq!(Some(ours.title.as_str()), ours.slug().map(|slug| slug.title()), "a title is of its slug");
    assert!(head.contains(&format!("content-length: {}", body.len())) && head.contains("vary: Accept, "), "{said}");
}

#[tokio::test(start_paused = true)]
async fn answers_a_head_that_it_cannot_read_with_a_problem() {
    let server = Server::start(|_| {}).await;
    let long = format!("GET / HTTP/1.1\r\nhost: x\r\nx: {}\r\n\r\n", "a".repeat(300_000));
    let many = format!("GET / HTTP/1.1\r\nhost: x\r\n{}\r\n", "x: y\r\n".repeat(200));
    for (head, status, slug) in [
        (long.as_str(), 431, "header-too-large"),
        (&many, 431, "header-too-large"),
        ("GET / HTTP/1.1\r\nhost: x\r\nx y: z\r\n\r\n", 400, "invalid-request"),
        ("GET / HTTP/3.0\r\nhost: x\r\n\r\n", 400, "invalid-request"),
        ("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 400, "invalid-request"),
        ("\x16\x03\x01\x02\0\x01\0\r\n\r\n", 400, "invalid-request"),
        ("GET / HTTP/1.1\r\n\r\n", 400, "invalid-request"),
        ("GET / HTTP/1.1\r\nhost: x\r\nhost: y\r\n\r\n", 400, "invalid-request"),
    ] {
        let mut client = server.connect().await;
        client.write_all(head.as_bytes()).await.unwrap();
        assert_whole_problem(&rest(client).await, status, slug);

        // The same after a response on the same connection.
        let mut client = server.connect().await;
        client.write_all(GET).await.unwrap();
        answer(&mut client, "hello").await;
        client.write_all(head.as_bytes()).await.unwrap();
        assert_whole_problem(&rest(client).await, status, slug);
    }
    // HTTP/1.0 requests do not need a Host header.
    let mut client = server.connect().await;
    client.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
    assert!(rest(client).await.ends_with("hello"));
}

#[tokio::test(start_paused = true)]
async fn answers_408_to_a_body_that_comes_too_slowly() {
    let server = Server::start(|config| config.body_timeout = Duration::from_millis(200)).await;
    let mut client = server.connect().await;
    client.write_all(b"POST /echo HTTP/1.1\r\nhost: x\r\ncontent-length: 1000\r\n\r\nsome").await.unwrap();
    let said = rest(client).await;
    assert_whole_problem(&said, 408, "invalid-request");
}

#[tokio::test(start_paused = true)]
async fn ends_a_client_that_does_not_read() {
    let server = Server::start(|config| {
        config.body_timeout = Duration::from_millis(200);
        config.connections_max = 1;
    })
    .await;
    let mut client = server.connect().await;
    client.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    let start = Instant::now();
    // The only slot becomes free when the server gives up on the client that never reads.
    loop {
        assert!(start.elapsed() < LONG);
        sleep(Duration::from_millis(50)).await;
        let mut other = server.connect().await;
        other.write_all(b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n").await.unwrap();
        if rest(other).await.starts_with("HTTP/1.1 200 ") {
            break;
        }
    }
    drop(client);
}

#[tokio::test(start_paused = true)]
async fn holds_no_more_answers_than_it_has_room_for() {
    let server = Server::start(|_| {}).await;
    let mut deaf = Vec::new();
    for _ in 0..4 {
        let mut client = server.connect().await;
        client.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut begun = [0; 16];
        client.read_exact(&mut begun).await.unwrap();
        assert!(begun.starts_with(b"HTTP/1.1 200 "));
        deaf.push(client);
    }
    let mut client = server.connect().await;
    client.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    assert_whole_problem(&rest(client).await, 503, "overloaded");
    let mut small = server.connect().await;
    small.write_all(GET).await.unwrap();
    answer(&mut small, "hello").await;
    // Responses that ended no longer count towards the limit.
    drop(deaf);
    let start = Instant::now();
    loop {
        let mut client = server.connect().await;
        client.write_all(b"GET /large HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
        let mut begun = [0; 16];
        client.read_exact(&mut begun).await.unwrap();
        if begun.starts_with(b"HTTP/1.1 200 ") {
            break;
        }
        assert!(start.elapsed() < LONG);
    }
}

#[tokio::test(start_paused = true)]
async fn holds_no_more_request_bodies_than_it_has_room_for_until_they_are_answered() {
    let read = Arc::new(Semaphore::new(0));
    let is_read = read.clone();
    let never_answers = move |mut body: Body| async move {
        while body.frame().await.is_some() {}
        drop(body);
        is_read.add_permits(1);
        std::future::pending::<&'static str>().await
    };
    let router =
        Router::new().route("/work", post(never_answers)).route("/echo", post(|body: Bytes| async move { body }));
    let server = Server::serve(None, |_| {}, router).await;
    let (body, mut waiting) = (vec![b'x'; 64 << 20], Vec::new());
    for _ in 0..4 {
        let mut client = server.connect().await;
        let head = format!("POST /work HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n", body.len());
        client.write_all(head.as_bytes()).await.unwrap();
        client.write_all(&body).await.unwrap();
        waiting.push(client);
    }
    drop(timeout(LONG, read.acquire_many(4)).await.expect("all bodies are read").unwrap());
    let mut client = server.connect().await;
    client.write_all(b"POST /echo HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\n\r\nbody").await.unwrap();
    assert_whole_problem(&rest(client).await, 503, "overloaded");
}

#[tokio::test(start_paused = true)]
async fn refuses_connections_beyond_the_cap_while_all_others_are_at_work() {
    let server = Server::start(|config| config.connections_max = 2).await;
    let (mut one, mut two) = (server.connect().await, server.connect().await);
    for client in [&mut one, &mut two] {
        client.write_all(b"GET /slow HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    }
    sleep(Duration::from_millis(100)).await;
    let mut third = server.connect().await;
    third.write_all(GET).await.unwrap();
    let said = rest(third).await;
    assert_whole_problem(&said, 503, "overloaded");
    assert!(said.contains("retry-after: 1"));
    for client in [&mut one, &mut two] {
        answer(client, "slow").await;
    }
}

#[tokio::test(start_paused = true)]
async fn closes_who_waits_the_longest_where_there_is_no_room_for_another() {
    let server = Server::start(|config| config.connections_max = 3).await;
    let (mut first, mut second) = (server.connect().await, server.connect().await);
    for client in [&mut first, &mut second] {
        client.write_all(GET).await.unwrap();
        answer(client, "hello").await;
        sleep(Duration::from_millis(10)).await;
    }
    let silent = server.connect().await;
    sleep(Duration::from_millis(700)).await;
    let mut fourth = server.connect().await;
    fourth.write_all(GET).await.unwrap();
    answer(&mut fourth, "hello").await;
    // Clients that never sent a request are evicted before idle clients that did.
    assert_whole_problem(&rest(silent).await, 503, "overloaded");
    let mut fifth = server.connect().await;
    fifth.write_all(GET).await.unwrap();
    answer(&mut fifth, "hello").await;
    assert_eq!(rest(first).await, "", "and of those the one that is idle the longest");
    for client in [&mut second, &mut fourth, &mut fifth] {
        client.write_all(GET).await.unwrap();
        answer(client, "hello").await;
    }
}

#[tokio::test(start_paused = true)]
async fn is_heard_by_a_client_that_is_still_sending() {
    let server = Server::start(|_| {}).await;
    // The handler does not read the request body. The server discards a short one, and the connection stays open.
    let mut client = server.connect().await;
    client.write_all(b"GET / HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\n\r\nbo").await.unwrap();
    sleep(Duration::from_millis(20)).await;
    client.write_all(b"dy").await.unwrap();
    assert!(!answer(&mut client, "hello").await.contains("connection: close"));
    client.write_all(GET).await.unwrap();
    answer(&mut client, "hello").await;

    let mut client = server.connect().await;
    client.write_all(b"GET / HTTP/1.1\r\nhost: x\r\ncontent-length: 16777216\r\n\r\n").await.unwrap();
    client.write_all(&vec![b'x'; 16 << 20]).await.expect("what is sent is taken, though nobody reads it");
    let said = rest(client).await;
    assert!(said.contains("connection: close") && said.ends_with("hello"), "{said}");

    let mut client = server.connect().await;
    client.write_all(b"GET / HTTP/1.1\r\nhost: x\r\ncontent-length: 4\r\nexpect: 100-continue\r\n\r\n").await.unwrap();
    let said = rest(client).await;
    assert!(said.starts_with("HTTP/1.1 200 ") && said.contains("connection: close"), "{said}");
}

#[tokio::test(start_paused = true)]
async fn a_chunked_body_that_waits_for_100_continue_leaves_the_connection_open() {
    let server = Server::start(|_| {}).await;
    let mut client = server.connect().await;
    let head = b"POST /echo HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\nexpect: 100-continue\r\n\r\n";
    client.write_all(head).await.unwrap();
    answer(&mut client, "100 Continue\r\n\r\n").await;
    client.write_all(b"4\r\nbody\r\n0\r\n\r\n").await.unwrap();
    assert!(!answer(&mut client, "body").await.contains("connection: close"));
    client.write_all(GET).await.unwrap();
    answer(&mut client, "hello").await;
}

#[tokio::test(start_paused = true)]
async fn answers_431_to_a_head_that_is_too_long() {
    let server = Server::start(|_| {}).await;
    let mut client = server.connect().await;
    let head = format!("GET / HTTP/1.1\r\nhost: x\r\nlong: {}\r\n\r\n", "x".repeat(40 << 10));
    // The server may close the connection before it has read everything.
    let _ = client.write_all(head.as_bytes()).await;
    let said = rest(client).await;
    assert!(said.is_empty() || said.starts_with("HTTP/1.1 431 "), "{said}");
    let mut client = server.connect().await;
    client.write_all(b"rubbish\r\n\r\n").await.unwrap();
    assert!(rest(client).await.starts_with("HTTP/1.1 400 "));
}

#[tokio::test(start_paused = true)]
async fn finishes_what_is_in_flight_when_it_ends() {
    let mut server = Server::start(|_| {}).await;
    let (mut busy, mut idle, fresh) = (server.connect().await, server.connect().await, server.connect().await);
    idle.write_all(GET).await.unwrap();
    answer(&mut idle, "hello").await;
    busy.write_all(b"GET /slow HTTP/1.1\r\nhost: x\r\n\r\n").await.unwrap();
    sleep(Duration::from_millis(100)).await;
    let start = Instant::now();
    server.end();
    assert_eq!(rest(idle).await, "", "idle connections are closed at once");
    assert_eq!(rest(fresh).await, "", "and those that never sent anything");
    assert!(start.elapsed() < Duration::from_millis(800), "{:?}", start.elapsed());
    let said = rest(busy).await;
    assert!(said.starts_with("HTTP/1.1 200 ") && said.ends_with("slow"), "{said}");
    timeout(Duration::from_secs(2), server.served).await.expect("it returns when all is done").unwrap();
    assert!(TcpStream::connect(server.address).await.is_err(), "no more connections");
}
