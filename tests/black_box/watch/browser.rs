//! A browser's `EventSource` with a ticket, in headless Chromium.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use serde_json::Value;

use crate::support::browser::{Browser, read_request};
use crate::support::{Cluster, READER, skip};

/// Much longer than a page takes, because the machine may be busy.
const PATIENCE: Duration = Duration::from_secs(120);

/// The example from the guide. It sends reports to the test instead of writing to the console. Its origin serves
/// `/tickets`, like a user's own server.
const PAGE: &str = r#"<!doctype html><title>watching</title><script>
const told = (what) => fetch("/told", { method: "POST", body: JSON.stringify(what) });
const readState = async () => {
  const answer = await fetch("/state");
  if (!answer.ok) throw answer;
  return answer.headers.get("X-Confman-Version");
};
let from = null, failures = 0;
const again = () => setTimeout(watch, 1000);
async function watch() {
  try {
    from ??= await readState();
    const { ticket } = await (await fetch("/tickets", { method: "POST" })).json();
    const events = new EventSource(`/api/v1/watch?ticket=${ticket}&from=${from}`);
    events.onopen = () => { failures = 0; told({ open: from }); };
    events.onmessage = (message) => { from = message.lastEventId; told({ id: from, data: JSON.parse(message.data) }); };
    events.addEventListener("reset", () => { from = null; });
    events.onerror = () => {
      events.close();
      if (++failures > 30) from = null;
      again();
    };
  } catch { again(); }
}
watch();
</script>"#;

#[test]
fn a_browser_watches_with_a_ticket_and_goes_on_after_a_restart() {
    let Some(program) = Browser::find() else { return skip("a browser's EventSource: chromium is not installed") };
    let mut cluster = Cluster::start(1, "");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let page = format!("http://{}/", listener.local_addr().expect("an address"));
    let (node, (tell, told)) = (cluster.url(1).to_owned(), std::sync::mpsc::channel());
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (node, tell) = (node.clone(), tell.clone());
            // It is not an error if the browser closes the connection.
            thread::spawn(move || drop(serve(stream, &node, &tell)));
        }
    });
    let _browser = Browser::open(&program, &page);
    let next = |what: &str| -> Value { told.recv_timeout(PATIENCE).unwrap_or_else(|_| panic!("{what}")) };
    let next_change = |what: &str| loop {
        let told = next(what);
        if told["data"].is_object() {
            return told;
        }
    };
    assert!(next("the browser opens the stream")["open"].as_str().is_some_and(|from| from.contains(':')));
    let first = cluster.set("app", "key", "one").header("x-confman-version").to_owned();
    let seen = next_change("the browser hears of the first change");
    assert_eq!((&seen["id"], &seen["data"]["events"][0]["entry"]["value"]), (&first.into(), &"one".into()));
    cluster.node(1).kill();
    cluster.node(1).run();
    cluster.wait_ready();
    // The browser may reconnect before or after the first write. It must receive each write once.
    for value in ["two", "three"] {
        cluster.set("app", "key", value);
        assert_eq!(next_change("the browser comes back")["data"]["events"][0]["entry"]["value"], value);
    }
    let log = cluster.node(1).log_text();
    assert!(!log.is_empty() && !log.contains("ticket="), "a ticket is in the log");
}

/// Serves one request of the page. The page itself and reports are handled here, and all other requests go to the
/// node. The state and tickets are requested with an API key, which the browser does not have.
fn serve(mut stream: TcpStream, node: &str, tell: &std::sync::mpsc::Sender<Value>) -> std::io::Result<()> {
    let (head, body) = read_request(&mut stream)?;
    let answer = |stream: &mut TcpStream, kind: &str, body: &str| {
        let length = body.len();
        write!(
            stream,
            "HTTP/1.1 200 OK\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}"
        )
    };
    if head.starts_with("GET / ") {
        return answer(&mut stream, "text/html", PAGE);
    }
    if head.starts_with("POST /told ") {
        // At the end of the test, there is no receiver any more.
        let _ = tell.send(serde_json::from_slice(&body).expect("JSON"));
        return answer(&mut stream, "text/plain", "");
    }
    let mut upstream = TcpStream::connect(node.trim_start_matches("http://"))?;
    if head.starts_with("POST /tickets ") {
        write!(
            upstream,
            "POST /api/v1/watch/ticket HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\nConnection: close\r\n\r\n"
        )?;
    } else if head.starts_with("GET /state ") {
        write!(
            upstream,
            "GET /api/v1/config/app HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\nConnection: close\r\n\r\n"
        )?;
    } else if head.starts_with("GET /api/v1/watch?") {
        let close =
            head.lines().filter(|line| !line.to_ascii_lowercase().starts_with("connection:")).collect::<Vec<_>>();
        write!(upstream, "{}\r\nConnection: close\r\n\r\n", close.join("\r\n"))?;
    } else {
        return answer(&mut stream, "text/plain", "");
    }
    std::io::copy(&mut upstream, &mut stream).map(drop)
}
