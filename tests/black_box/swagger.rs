//! The API page in a browser. Its operations are executed with their default values.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use crate::support::browser::{Browser, read_request};
use crate::support::{ADMIN, Cluster, skip};

/// Much longer than the page takes. One of its operations is a long poll.
const PATIENCE: Duration = Duration::from_secs(600);

/// Executes the operations on entries, and reports the status that the page shows for each. All operations of the page
/// would take minutes.
const DRIVER: &str = r#"<script>
// A busy machine takes seconds for an operation.
const until = async (find) => {
  for (let n = 0; n < 10000; n++) {
    const found = find(n);
    if (found) return found;
    await new Promise((next) => setTimeout(next, 20));
  }
  return { textContent: "nothing" };
};
addEventListener("load", async () => {
  await until(() => document.querySelector(".opblock"));
  ui.preauthorizeApiKey("ApiKey", "KEY");
  const seen = { heads: `${document.querySelectorAll(".opblock-head").length}` };
  for (const operation of document.querySelectorAll("[id^=operations-Entries], [id^=operations-History]")) {
    operation.querySelector(".opblock-summary-control").click();
    const status = await until((n) => {
      // The page replaces the button once it has read all of the operation.
      if (n % 25 == 0 && !operation.querySelector(".loading-container")) operation.querySelector(".btn.execute")?.click();
      return operation.querySelector(".live-responses-table tbody .response-col_status");
    });
    seen[operation.id] = status.textContent;
    // All that is open is drawn again each time.
    operation.querySelector(".opblock-summary-control").click();
  }
  await fetch("/seen", { method: "POST", body: JSON.stringify(seen) });
});
</script>"#;

#[test]
fn operations_of_the_page_can_be_executed_as_they_stand() {
    let Some(program) = Browser::find() else { return skip("the page to try the API: chromium is not installed") };
    let cluster = Cluster::start(1, "");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let page = format!("http://{}/swagger", listener.local_addr().expect("an address"));
    let (node, (tell, told)) = (cluster.url(1).trim_start_matches("http://").to_owned(), mpsc::channel());
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (node, tell) = (node.clone(), tell.clone());
            // It is not an error if the browser closes the connection.
            thread::spawn(move || drop(serve(stream, &node, &tell)));
        }
    });
    let _browser = Browser::open(&program, &page);
    let mut seen: BTreeMap<String, String> =
        serde_json::from_slice(&told.recv_timeout(PATIENCE).expect("the page is through")).expect("JSON");
    assert_eq!((seen.remove("heads").as_deref(), seen.len()), (Some("0"), 12), "{seen:#?}");
    // Statuses for missing or conflicting entries are also fine, because the request itself was valid.
    let is_refused = |status: &str| !["200", "201", "204", "302", "404", "409"].iter().any(|it| status.starts_with(it));
    let refused: Vec<_> = seen.iter().filter(|(_, status)| is_refused(status)).collect();
    assert!(refused.is_empty(), "{refused:#?}");
}

/// Forwards a request to the node, and inserts the driver into the page.
fn serve(mut stream: TcpStream, node: &str, tell: &Sender<Vec<u8>>) -> io::Result<()> {
    let (head, body) = read_request(&mut stream)?;
    if head.starts_with("POST /seen ") {
        // At the end of the test, there is no receiver any more.
        let _ = tell.send(body);
        return write!(stream, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
    }
    let head: Vec<&str> = head.lines().filter(|line| !line.to_ascii_lowercase().starts_with("connection:")).collect();
    let mut upstream = TcpStream::connect(node)?;
    write!(upstream, "{}\r\nConnection: close\r\n\r\n", head.join("\r\n"))?;
    upstream.write_all(&body)?;
    if !head[0].starts_with("GET /swagger ") {
        return io::copy(&mut upstream, &mut stream).map(drop);
    }
    let mut answer = String::new();
    upstream.read_to_string(&mut answer)?;
    let page = answer.split_once("\r\n\r\n").map_or("", |(_, page)| page);
    let page = page.replace("</body>", &format!("{}</body>", DRIVER.replace("KEY", ADMIN)));
    write!(stream, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: close\r\n\r\n{page}")
}
