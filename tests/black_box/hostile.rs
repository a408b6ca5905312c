//! Hostile and broken clients. In each test, a neighbour keeps reading and writing, and must not be affected.

mod framing;

use std::io;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::support::load::{Load, pace};
use crate::support::raw::{Raw, RawAnswer};
use crate::support::{ADMIN, Cluster, PATIENCE, READER, SuchThat, hold_for, skip, wait_for, wait_up_to};

/// A cluster with these settings in the `[http]` section of each node.
pub fn cluster(nodes: u64, http: &str) -> Cluster {
    run_with(Cluster::prepare(nodes, ""), http)
}

fn run_with(cluster: Cluster, http: &str) -> Cluster {
    for node in &cluster.nodes {
        node.edit(|text| text.replace("[http]\n", &format!("[http]\n{http}\n")));
    }
    cluster.run_all()
}

/// Timeouts that no test reaches. A neighbour that is served has then not waited for the other clients to go.
const NO_TIMEOUTS: &str = "headerTimeout = \"1h\"\nbodyTimeout = \"1h\"\nidleTimeout = \"1h\"";

/// A client that sets and reads one key in turns, until it is stopped. Half of its turns use a new connection.
struct Neighbour {
    turns: Arc<Load>,
    /// Returns the errors of the turns that failed.
    thread: JoinHandle<Vec<String>>,
}

impl Neighbour {
    /// A neighbour that sends its requests to the leader.
    fn of(cluster: &Cluster) -> Neighbour {
        let (url, turns) = (cluster.url(cluster.wait_ready()).to_owned(), Arc::new(Load::default()));
        let load = turns.clone();
        let thread = thread::spawn(move || {
            let (mut lasting, mut failed) = (Raw::connect(&url), Vec::new());
            for turn in (0..).take_while(|_| !load.is_over()) {
                let outcome = match turn % 2 {
                    0 => one_turn(&mut lasting, turn),
                    _ => Raw::try_connect(&url)
                        .map_err(|error| error.to_string())
                        .and_then(|mut own| one_turn(&mut own, turn)),
                };
                failed.extend(outcome.err());
                load.count();
                pace();
            }
            failed
        });
        turns.wait_more(2);
        Neighbour { turns, thread }
    }

    /// Lets the neighbour take some more turns, and stops it. Checks that all its requests were served.
    #[track_caller]
    fn was_served(self) {
        self.turns.during(|| self.turns.wait_more(10));
        let failed = self.thread.join().expect("a neighbour does not panic");
        assert!(failed.is_empty(), "{} of {} failed: {failed:?}", failed.len(), self.turns.done());
    }
}

fn one_turn(connection: &mut Raw, turn: u64) -> Result<(), String> {
    let mut ask = |request: String| -> Result<RawAnswer, String> {
        connection.send(request).map_err(|error| format!("sending: {error}"))?;
        connection.answer(false).map_err(|error| format!("reading: {error}"))?.ok_or("closed".to_owned())
    };
    let set = ask(put("/api/v1/config/app/neighbour", &format!("{{\"value\":\"{turn}\"}}")))?;
    let read = ask(get("/api/v1/config/app/neighbour")).map_err(|error| format!("{error} after {}", set.text()))?;
    let value = turn.to_string();
    if matches!(set.status, 200 | 201) && read.status == 200 && read.json()["value"].as_str() == Some(&value) {
        Ok(())
    } else {
        Err(format!("{} {} / {} {}", set.status, set.text(), read.status, read.text()))
    }
}

fn get(target: &str) -> String {
    format!("GET {target} HTTP/1.1\r\nHost: x\r\nX-API-Key: {READER}\r\n\r\n")
}

fn put(target: &str, body: &str) -> String {
    format!("{}{body}", put_head(target, &format!("Content-Length: {}", body.len())))
}

fn put_head(target: &str, framing: &str) -> String {
    format!(
        "PUT {target} HTTP/1.1\r\nHost: x\r\nX-API-Key: {ADMIN}\r\nContent-Type: application/json\r\n{framing}\r\n\r\n"
    )
}

/// The memory that a process uses, in MiB.
pub fn memory(cluster: &Cluster, id: u64) -> u64 {
    let pid = cluster.nodes.iter().find(|node| node.id == id).expect("a node").pid();
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap_or("0 kB");
    line.trim().trim_end_matches(" kB").parse::<u64>().expect("a number") >> 10
}

/// Sends the bytes one by one, 50 ms apart, until the node responds. It must respond with 408 before the last byte, so
/// no byte extends the timeout.
fn drip(mut connection: Raw, bytes: &[u8]) {
    let is_cut_off =
        |byte: &u8| connection.send([*byte]).is_err() || connection.responds_within(Duration::from_millis(50));
    assert!(bytes.iter().any(is_cut_off), "all {} bytes were taken", bytes.len());
    // A client that is still sending may see a reset instead of the response.
    assert!(connection.answer(false).unwrap_or(None).is_none_or(|answer| answer.status == 408));
}

#[test]
fn slow_clients_hold_up_nobody() {
    let cluster = cluster(1, NO_TIMEOUTS);
    let request = put("/api/v1/config/app/slow", "{\"value\":\"v\"}");
    let begin = |sent: usize| {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(&request[..sent]).expect("it is taken");
        (connection, sent)
    };
    // They stop at each byte of the head and the body.
    let slow: Vec<_> = (0..request.len()).map(begin).collect();
    Neighbour::of(&cluster).was_served();
    for (mut connection, sent) in slow {
        connection.send(&request[sent..]).expect("it is taken");
        assert!(matches!(connection.answer(false).expect("an answer").expect("an answer").status, 200 | 201));
    }
}

#[test]
fn heads_that_come_slowly_are_cut_off() {
    let cluster = cluster(1, "headerTimeout = \"1s\"");
    let neighbour = Neighbour::of(&cluster);
    let begun = Instant::now();
    // These take less than the default timeout.
    let head = get(&format!("/api/v1/config/app/{}", "k".repeat(200))).into_bytes()[..190].to_vec();
    let slow: Vec<_> = (0..50)
        .map(|_| {
            let (connection, head) = (Raw::connect(cluster.url(1)), head.clone());
            thread::spawn(move || drip(connection, &head))
        })
        .collect();
    let mut silent = Raw::connect(cluster.url(1));
    let said = silent.answer(false).expect("an answer").expect("an answer");
    assert_eq!((said.status, said.slug().as_str()), (408, "invalid-request"));
    assert!(silent.is_closed() && begun.elapsed() >= Duration::from_secs(1), "{:?}", begun.elapsed());
    slow.into_iter().for_each(|slow| slow.join().expect("it is cut off"));
    neighbour.was_served();
}

#[test]
fn bodies_that_come_slowly_or_not_at_all_are_cut_off() {
    let cluster = cluster(1, "bodyTimeout = \"1s\"");
    let neighbour = Neighbour::of(&cluster);
    let target = "/api/v1/config/app/slow";
    let slow: Vec<_> = ["Content-Length: 1000", "Transfer-Encoding: chunked", "Content-Length: 1000000"]
        .into_iter()
        .cycle()
        .take(30)
        .map(|framing| {
            let mut connection = Raw::connect(cluster.url(1));
            connection.send(put_head(target, framing)).expect("a head is taken");
            // These take less than the default timeout.
            let rest = if framing.starts_with("T") { "1\r\n{\r\n".repeat(80) } else { " ".repeat(480) };
            thread::spawn(move || drip(connection, rest.as_bytes()))
        })
        .collect();
    let mut lying = Raw::connect(cluster.url(1));
    lying.send(put_head(target, "Content-Length: 1000") + "{\"value\":\"v\"}").expect("it is taken");
    let said = lying.answer(false).expect("an answer").expect("an answer");
    assert_eq!((said.status, said.slug().as_str()), (408, "invalid-request"));
    assert_eq!(said.json()["instance"], target);
    assert!(lying.is_closed());
    slow.into_iter().for_each(|slow| slow.join().expect("it is cut off"));

    let mut cut = Raw::connect(cluster.url(1));
    cut.send(put_head(target, "Content-Length: 1000") + "{\"value\":\"v\"}").expect("it is taken");
    cut.half_close();
    let said = cut.answer(false).expect("an answer").expect("an answer");
    assert_eq!((said.status, said.slug().as_str()), (400, "invalid-request"));
    neighbour.was_served();
    assert_eq!(cluster.get(1, "app", "slow").expect("an answer").status, 404, "half a body is no write");
}

#[test]
fn heads_without_end_are_refused_and_take_no_memory() {
    let cluster = cluster(1, "");
    let neighbour = Neighbour::of(&cluster);
    let before = memory(&cluster, 1);
    let long = vec![b'x'; 1 << 20];
    for start in ["GET /", "GET / HTTP/1.1\r\nX: ", "", "GET / HTTP/1.1\r\n"] {
        let piece: Vec<u8> = if start.ends_with("1.1\r\n") { b"x: y\r\n".repeat(1 << 17) } else { long.clone() };
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(start).expect("a start is taken");
        // The node responds soon, discards what the client still sends, and then closes the connection.
        let begun = Instant::now();
        while connection.send(&piece).is_ok() {
            assert!(begun.elapsed() < PATIENCE, "a head goes on for ever");
        }
        let said = connection.answer(false).unwrap_or(None);
        assert!(said.is_none_or(|answer| matches!(answer.status, 400 | 431)), "{start:?}");
    }
    // A client that sends everything at once, and then stops, sees the response.
    for start in ["GET /api/v1/config/a/", "GET / HTTP/1.1\r\nHost: x\r\nX: "] {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(format!("{start}{}", "x".repeat(100_000))).expect("it is taken");
        let said = connection.answer(false).expect("an answer").expect("an answer");
        assert_eq!((said.status, said.slug().as_str()), (431, "header-too-large"));
        assert!(connection.is_closed());
    }
    neighbour.was_served();
    let after = memory(&cluster, 1);
    assert!(after < before + 64, "{before} MiB before, {after} MiB after");
}

#[test]
fn bodies_without_end_are_refused_and_take_no_memory() {
    let cluster = cluster(1, NO_TIMEOUTS);
    let neighbour = Neighbour::of(&cluster);
    let before = memory(&cluster, 1);
    let target = "/api/v1/config/app/huge";

    // The Content-Length is enough to refuse the request, before any of the body arrives.
    for length in ["8388609", "1099511627776", "18446744073709551615"] {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(put_head(target, &format!("Content-Length: {length}"))).expect("a head is taken");
        let said = connection.answer(false).expect("an answer").expect("an answer");
        // A length that exceeds all valid lengths makes the head invalid.
        let wanted = if length.len() < 20 { (413, "payload-too-large") } else { (431, "header-too-large") };
        assert_eq!((said.status, said.slug().as_str()), wanted, "{length}");
    }
    // Without a Content-Length, the body is refused once it is too large.
    let mut connection = Raw::connect(cluster.url(1));
    connection.send(put_head(target, "Transfer-Encoding: chunked")).expect("a head is taken");
    let chunk = format!("100000\r\n{}\r\n", "x".repeat(1 << 20));
    let taken = (0..64).take_while(|_| connection.send(&chunk).is_ok()).count();
    let said = connection.answer(false);
    assert!(taken < 64 || said.as_ref().is_ok_and(|said| said.as_ref().is_some_and(|said| said.status == 413)));
    // Without an API key, the body is not read.
    let mut connection = Raw::connect(cluster.url(1));
    let head = format!("PUT {target} HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n");
    connection.send(head).expect("a head is taken");
    let said = connection.answer(false).expect("an answer").expect("an answer");
    assert_eq!((said.status, said.header("connection")), (401, Some("close")));

    // Many incomplete bodies at once. Each is within its limit, but together they are too large.
    let piece = vec![b' '; (8 << 20) - 1];
    let mut waiting = Vec::new();
    for _ in 0..40 {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(put_head(target, "Content-Length: 8388608")).expect("a head is taken");
        // A client that is refused while it is sending may see the end of the connection.
        let _ = connection.send(&piece);
        waiting.push(connection);
    }
    let during = memory(&cluster, 1);
    assert!(during < before + 400, "{before} MiB before, {during} MiB with 40 bodies of 8 MiB");
    let mut refused = 0;
    for mut connection in waiting.into_iter().rev() {
        if connection.send(b" ").is_ok()
            && let Ok(Some(said)) = connection.answer(false)
        {
            match said.status {
                // White space is not valid JSON.
                400 => assert_eq!(said.slug(), "invalid-request"),
                503 => {
                    assert_eq!((said.slug().as_str(), said.header("retry-after")), ("overloaded", Some("1")));
                    refused += 1;
                }
                status => panic!("{status} {}", said.text()),
            }
        }
    }
    assert!(refused > 0, "40 bodies of 8 MiB were held at once");
    neighbour.was_served();
}

#[test]
fn connections_that_have_their_answer_and_stay_keep_nobody_out() {
    let cluster = cluster(1, &format!("connectionsMax = 64\n{NO_TIMEOUTS}"));
    let neighbour = Neighbour::of(&cluster);
    let mut staying = Vec::new();
    for number in 0..300 {
        let mut connection = Raw::connect(cluster.url(1));
        // The first client gets a response before it sends its body, the second sends an invalid request, and the
        // third does not read its responses.
        let said = match number % 3 {
            0 => connection.send("PUT /api/v1/config/app/a HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n"),
            1 => connection.send("what is this\r\n\r\n"),
            _ => connection.send("GET /swagger/swagger-ui-bundle.js HTTP/1.1\r\nHost: x\r\n\r\n".repeat(50)),
        };
        // The node may have closed the connection to make room for later clients.
        let _: io::Result<()> = said;
        staying.push(connection);
        neighbour.turns.wait_more(1);
        // For its first second, a client that does not read counts as busy. Those must not fill all places.
        if number % 60 == 59 {
            hold_for(Duration::from_millis(1100), || neighbour.turns.wait_more(1));
        }
    }
    neighbour.was_served();
}

/// Raises this process's limit of open files as far as allowed. Returns the new limit.
pub fn open_files_of_this_process(wanted: u64) -> u64 {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let limit = getrlimit(Resource::Nofile);
    let allowed = wanted.min(limit.maximum.unwrap_or(u64::MAX));
    let current = limit.current.map(|current| current.max(allowed));
    let _ = setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    current.unwrap_or(u64::MAX)
}

#[test]
fn a_node_with_few_files_keeps_those_that_it_needs() {
    let mut cluster = Cluster::prepare(1, "");
    let mut command = std::process::Command::new("sh");
    let serve = format!("ulimit -n 512; exec {} serve --config \"$1\"", crate::support::binary().display());
    command.args(["-c", &serve, "sh"]).arg(&cluster.nodes[0].config);
    cluster.node(1).run_command(command);
    let neighbour = Neighbour::of(&cluster);
    let log = cluster.nodes[0].wait_log("limit of open files is too low");
    assert!(log.contains("LimitNOFILE"), "{log}");
    let idle: Vec<Raw> = (0..1000).map(|_| Raw::connect(cluster.url(1))).collect();
    for number in 0..20 {
        cluster.set("app", &format!("key-{number}"), "v");
    }
    neighbour.was_served();
    drop(idle);
    let log = cluster.nodes[0].log_text();
    assert!(!log.contains("Too many open files"), "{log}");
}

#[test]
fn who_does_not_read_is_let_go_and_takes_no_memory() {
    let cluster = cluster(1, "bodyTimeout = \"1s\"");
    let big = "x".repeat(1 << 20);
    for key in 0..4 {
        cluster.set("big", &format!("k{key}"), &big);
    }
    let neighbour = Neighbour::of(&cluster);
    let whole = || cluster.http.get(&format!("{}/api/v1/config/big?limit=4", cluster.url(1)), Some(READER));
    let begun = Instant::now();
    assert_eq!(whole().expect("it answers").status, 200);
    // Pages are created one after the other. The kernel accepts two pages per client before the node notices that the
    // client does not read.
    let making = begun.elapsed() * 3 * 100;
    let before = memory(&cluster, 1);
    let mut deaf = Vec::new();
    for _ in 0..100 {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(get("/api/v1/config/big?limit=1000").repeat(10)).expect("it is taken");
        deaf.push(connection);
    }
    let files = || std::fs::read_dir(format!("/proc/{}/fd", cluster.nodes[0].pid())).map_or(0, Iterator::count);
    wait_for("all of them to be let in", || files().such_that(|count| *count > 100));
    let mut most = 0;
    wait_up_to(PATIENCE + making, "the clients that do not read to be let go", || {
        most = most.max(memory(&cluster, 1));
        files().such_that(|count| *count < 100)
    });
    // The clients requested 400 MiB of responses at once, ten times over.
    assert!(most < before + 400, "{before} MiB before, {most} MiB meanwhile");
    neighbour.was_served();
    drop(deaf);
    wait_for("all of it to be read again", || whole()?.with_status(&[200]));
}

#[test]
fn who_does_not_read_holds_up_nobody() {
    let cluster = cluster(1, NO_TIMEOUTS);
    cluster.set("big", "k", &"x".repeat(1 << 20));
    let deaf = |_| {
        let mut connection = Raw::connect(cluster.url(1));
        connection.send(get("/api/v1/config/big").repeat(20)).expect("it is taken");
        connection
    };
    let _deaf: Vec<Raw> = (0..20).map(deaf).collect();
    Neighbour::of(&cluster).was_served();
}

#[test]
fn a_connection_that_breaks_in_the_midst_harms_nobody() {
    let cluster = cluster(1, "");
    let neighbour = Neighbour::of(&cluster);
    let whole = put("/api/v1/config/app/broken", "{\"value\":\"v\"}");
    for end in (1..whole.len()).step_by(7) {
        let mut connection = Raw::connect(cluster.url(1));
        let _: io::Result<()> = connection.send(&whole.as_bytes()[..end]);
        connection.reset();
    }
    neighbour.was_served();
}

/// Tests with the election timeouts of the product, which assert that there is no election.
mod alone {
    use super::*;
    use crate::support::machine::Alone;

    #[test]
    fn ten_thousand_idle_connections_keep_nobody_out() {
        const IDLE: usize = 10_000;
        let _machine = Alone::take();
        let files = open_files_of_this_process(IDLE as u64 + 1_000);
        if files < IDLE as u64 + 500 {
            return skip(&format!("10,000 idle connections: this system gives a process {files} files"));
        }
        let cluster = run_with(Cluster::prepare_for_failover(3, ""), NO_TIMEOUTS);
        let leader = cluster.wait_ready();
        let neighbour = Neighbour::of(&cluster);
        let before = memory(&cluster, leader);
        let mut idle = Vec::with_capacity(IDLE);
        for number in 0..IDLE {
            let mut connection = Raw::connect(cluster.url(leader));
            // Some clients send nothing, some send part of a request, and some were served.
            match number % 3 {
                0 => {}
                1 => connection.send("GET /health HT").expect("it is taken"),
                _ => connection.send("GET /health HTTP/1.1\r\nHost: x\r\n\r\n").expect("it is taken"),
            }
            if number % 300 == 299 {
                // Wait for the node, so that the kernel's queue does not overflow. The neighbour's connection would then
                // wait for a second.
                assert_eq!(connection.answer(false).expect("an answer").expect("an answer").status, 200);
            }
            idle.push(connection);
        }
        // There is always room for new connections, both of the neighbour and of this test.
        for _ in 0..20 {
            let mut connection = Raw::connect(cluster.url(leader));
            connection.send(get("/api/v1/config/app/neighbour")).expect("it is taken");
            assert_eq!(connection.answer(false).expect("an answer").expect("an answer").status, 200);
        }
        let after = memory(&cluster, leader);
        assert!(after < before + 400, "{before} MiB before, {after} MiB with {IDLE} idle connections");
        neighbour.was_served();
        // The links to the other nodes still work. The node can also still open files, which a backup needs.
        cluster.converge();
        let url = format!("{}/api/v1/backup", cluster.url(leader));
        cluster.http.send("HEAD", &url, &[("X-API-Key", ADMIN)], None).expect("an answer").expect(200);
        assert_eq!(cluster.leader(), Ok(leader), "nobody else had to take over");
        let log = cluster.nodes[leader as usize - 1].log_text();
        assert!(!log.contains("cannot accept"), "{log}");
    }
}
