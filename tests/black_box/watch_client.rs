//! Watching with the Rust client and with `confman watch`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::time::Duration;

use confman::client::{Client, Watch};
use confman::wire::{TxnOp, TxnRequest, ValueType, WatchMessage};

use crate::cli::{addresses, confman, expect_code};
use crate::client::{block_on, client};
use crate::support::load::{Load, pace};
use crate::support::{ADMIN, Cluster, READER, node};

/// The number of leaders to kill. `CONFMAN_WATCH_KILLS` overrides it.
const KILLS: usize = 20;
const END: &str = "end";

/// A revision, and the new value of each key that it changed.
type Told = (String, Vec<(String, Option<String>)>);

/// Writes until the load is over: sets, deletes, and transactions with several keys.
async fn write(client: Client, load: &Load) -> Vec<Told> {
    let mut done = Vec::new();
    for n in 0u64.. {
        let (key, value) = (format!("{}/{}", n % 2, n % 7), n.to_string());
        let last = load.is_over();
        done.push(if last {
            let written = client.set("app", END, &value, ValueType::String).await.expect("an answer").now;
            (written.revision, vec![(END.to_owned(), Some(value))])
        } else if n % 5 == 4 {
            let set = |key: &str| {
                let (namespace, key, value) = ("app".to_owned(), key.to_owned(), value.clone());
                TxnOp::Set { namespace, key, value, value_type: ValueType::String }
            };
            let txn = TxnRequest { compare: Vec::new(), ops: ["0/txn", "1/txn"].map(set).to_vec() };
            let answer = client.txn(&txn).await.expect("an answer");
            (answer.revision, ["0/txn", "1/txn"].map(|key| (key.to_owned(), Some(value.clone()))).to_vec())
        } else if n % 11 == 10 {
            match client.delete("app", &key).await.expect("an answer") {
                Some(deleted) => (deleted.revision, vec![(key, None)]),
                None => continue,
            }
        } else {
            let written = client.set("app", &key, &value, ValueType::String).await.expect("an answer").now;
            (written.revision, vec![(key, Some(value))])
        });
        load.count();
        if last {
            return done;
        }
        pace();
    }
    unreachable!("numbers do not end")
}

fn told(message: WatchMessage) -> Told {
    let one = |event: confman::wire::WatchEvent| (event.key, event.entry.map(|entry| entry.value));
    (message.revision, message.events.into_iter().map(one).collect())
}

/// The messages of a watch, up to the last write. The wait for a message is cancelled from time to time.
async fn read(mut watch: Watch) -> Vec<Told> {
    let mut all = Vec::new();
    loop {
        match tokio::time::timeout(Duration::from_millis(700), watch.next()).await {
            Err(_) => {}
            Ok(message) => {
                all.push(told(message.expect("a majority runs")));
                if all.last().is_some_and(|(_, events)| events[0].0 == END) {
                    return all;
                }
            }
        }
    }
}

#[test]
fn a_watch_tells_each_change_once_and_in_order_while_leaders_are_killed() {
    let kills = std::env::var("CONFMAN_WATCH_KILLS").ok().and_then(|text| text.parse().ok()).unwrap_or(KILLS);
    let mut cluster = Cluster::start_for_failover(3, "");
    let (writer, load) = (client(&cluster, ADMIN), Load::default());
    let begin = cluster.set("app", "before", "x").header("x-confman-version").to_owned();
    let (written, all, some) = std::thread::scope(|scope| {
        let written = scope.spawn(|| block_on(write(writer, &load)));
        let watch = |prefix: &'static str| {
            let (reader, begin) = (client(&cluster, READER), begin.clone());
            scope.spawn(move || {
                block_on(async { read(reader.watch(Some("app"), prefix, Some(&begin)).await.expect("a watch")).await })
            })
        };
        let (all, some) = (watch(""), watch("e"));
        load.during(|| {
            for _ in 0..kills {
                let leader = cluster.wait_ready();
                cluster.node(leader).kill();
                // There must be writes under each leader.
                load.wait_more(10);
                cluster.node(leader).run();
            }
            cluster.wait_ready();
        });
        let [written, all, some] = [written, all, some].map(|thread| thread.join().expect("it ends well"));
        (written, all, some)
    });
    eprintln!("{} revisions through {kills} kills", written.len());
    for (n, (told, written)) in all.iter().zip(&written).enumerate() {
        assert_eq!(told, written, "change {n}");
    }
    assert_eq!(all.len(), written.len());
    assert_eq!(some, written[written.len() - 1..], "and a watch of other keys goes by all of them");
    assert!(written.len() > kills * 5, "{}", written.len());
}

fn watch(cluster: &Cluster, arguments: &[&str]) -> Child {
    let mut command = confman(&addresses(cluster), READER, &[&["watch"], arguments].concat());
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary runs")
}

#[test]
fn the_command_prints_changes_until_it_is_asked_to_end() {
    let cluster = Cluster::start(3, "");
    let first = cluster.set("app", "a", "1").json()["revision"].as_str().expect("a revision").to_owned();
    cluster.set("app", "b/x", "two\nlines");
    cluster.set("other", "a", "3");
    let mut child = watch(&cluster, &["app", "--from", &first]);
    let mut output = BufReader::new(child.stdout.take().expect("its output"));
    let mut line = || {
        let mut line = String::new();
        output.read_line(&mut line).expect("a line");
        line.split_once('\t').map(|(_, rest)| rest.to_owned()).expect("a revision and more")
    };
    assert_eq!(line(), "set\tapp\tb/x\ttwo\\nlines\n");
    cluster.set("app", "c", "4");
    assert_eq!(line(), "set\tapp\tc\t4\n");
    node::signal(child.id(), libc::SIGINT);
    let ended = child.wait_with_output().expect("it ends");
    expect_code(&ended, 0);
    let note = String::from_utf8(ended.stderr).expect("text");
    let from = note.strip_prefix("resume with: --from ").expect("where it was").trim().to_owned();

    cluster.set("app", "b/y", "5");
    let mut child = watch(&cluster, &["--from", &from, "--prefix", "b/", "-o", "json"]);
    let mut output = BufReader::new(child.stdout.take().expect("its output"));
    let mut line = String::new();
    output.read_line(&mut line).expect("a line");
    let message: WatchMessage = serde_json::from_str(&line).expect("JSON");
    assert_eq!(message.events[0].entry.as_ref().map(|entry| entry.value.as_str()), Some("5"));
    // The output has no reader any more, and there is nothing to write. The command must still end.
    drop(output);
    let ended = node::wait_end("confman watch", &mut child);
    let mut error = String::new();
    child.stderr.take().expect("its errors").read_to_string(&mut error).expect("text");
    assert_eq!((ended.code(), error.as_str()), (Some(0), ""));
    let refused = watch(&cluster, &["--from", "yesterday"]).wait_with_output().expect("it ends");
    expect_code(&refused, 2);
}

#[test]
fn where_history_is_gone_the_command_says_what_to_do() {
    // The response of a node that has trimmed its history. With a real node, this would take days.
    let problem = r#"{"type":"https://confman/errors/compacted","title":"Compacted","status":410,"detail":"history before 5:7 is no longer kept","instance":"/api/v1/watch","requestId":"r","oldest":"5:7","current":"5:9"}"#;
    let length = problem.len();
    let head =
        format!("HTTP/1.1 410 Gone\r\nContent-Type: application/problem+json\r\nContent-Length: {length}\r\n\r\n");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    let node = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        let mut request = [0; 4096];
        assert!(stream.read(&mut request).expect("a request") > 0);
        stream.write_all((head + problem).as_bytes()).expect("it reads");
    });
    let output = confman(&url, READER, &["watch", "app", "--from", "5:1"]).output().expect("the binary runs");
    node.join().expect("it was asked");
    expect_code(&output, 6);
    let error = String::from_utf8(output.stderr).expect("text");
    assert!(error.contains("before 5:7 is no longer kept") && error.contains("confman list"), "{error}");
}
