//! Hooks, with receivers of the tests on loopback.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use confman::base::WallTime;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};

use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::support::{ADMIN, Cluster, PATIENCE, SuchThat, confman, hold_for, printed, wait_for};
use crate::user::{User, draft, refused, set, text};

const BODY_BYTES_MAX: usize = 10_000;

#[derive(Clone, Debug)]
struct Message {
    id: String,
    /// What was signed, and the signatures.
    signed: [String; 2],
    body: Value,
    /// What the receiver has responded.
    status: u16,
}

/// It listens until the process ends, so no other test gets its port.
struct Receiver {
    address: SocketAddr,
    status: Arc<AtomicU16>,
    messages: Arc<Mutex<Vec<Message>>>,
}

impl Receiver {
    fn start() -> Receiver {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("an address");
        let receiver = Receiver { address, status: Arc::new(AtomicU16::new(200)), messages: Arc::default() };
        let (status, messages) = (Arc::clone(&receiver.status), Arc::clone(&receiver.messages));
        std::thread::spawn(move || {
            for mut socket in listener.incoming().map_while(Result::ok) {
                let Some((id, signed, body)) = read_request(&socket) else { continue };
                let status = if signed[0].len() > BODY_BYTES_MAX { 413 } else { status.load(Ordering::SeqCst) };
                messages.lock().expect("no holder of this lock panics").push(Message { id, signed, body, status });
                let response = format!("HTTP/1.1 {status} Status\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
                _ = socket.write_all(response.as_bytes());
            }
        });
        receiver
    }

    /// The settings that allow this receiver alone.
    fn allowed(&self) -> String {
        format!("[hooks]\nallow = [\"{}\"]\n", self.address)
    }

    fn hook(&self) -> Value {
        json!({ "url": format!("http://{}/in", self.address), "namespace": "app", "actions": ["config.*"] })
    }

    fn messages(&self) -> Vec<Message> {
        self.messages.lock().expect("no holder of this lock panics").clone()
    }

    /// The events that it has accepted, without repeated messages.
    fn events(&self) -> Vec<Value> {
        let mut seen = BTreeSet::new();
        let accepted = self.messages().into_iter().filter(|it| it.status == 200 && seen.insert(it.id.clone()));
        accepted.flat_map(|it| it.body["data"]["events"].as_array().expect("events").clone()).collect()
    }

    fn has(&self, key: &str) -> bool {
        self.events().iter().any(|event| event["key"] == key)
    }

    #[track_caller]
    fn wait_event(&self, key: &str) {
        wait_for(key, || self.has(key).then_some(()).ok_or_else(|| format!("{:?}", self.messages())));
    }
}

/// The `webhook-id`, the signatures and the body. `None` if the sender was killed.
fn read_request(socket: &TcpStream) -> Option<(String, [String; 2], Value)> {
    socket.set_read_timeout(Some(PATIENCE)).ok()?;
    let mut reader = BufReader::new(socket);
    let mut headers = BTreeMap::new();
    for line in reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()) {
        headers.extend(line.split_once(':').map(|(name, value)| (name.to_lowercase(), value.trim().to_owned())));
    }
    let mut body = vec![0; headers.get("content-length")?.parse().ok()?];
    reader.read_exact(&mut body).ok()?;
    let signed =
        format!("{}.{}.{}", headers["webhook-id"], headers["webhook-timestamp"], String::from_utf8_lossy(&body));
    Some((
        headers.remove("webhook-id")?,
        [signed, headers.remove("webhook-signature")?],
        serde_json::from_slice(&body).ok()?,
    ))
}

#[test]
fn a_hook_gets_all_events_in_order_despite_a_failing_receiver_and_a_killed_leader() {
    let receiver = Receiver::start();
    let mut cluster = Cluster::start(3, &receiver.allowed());
    let created = User::admin(&cluster).send("PUT hooks/ci", receiver.hook()).expect(201);
    assert!(text(&created.json()["secret"]).starts_with("whsec_"));
    assert_eq!(created.header("cache-control"), "no-store");
    cluster.set("app", "first", "1");
    receiver.wait_event("first");

    receiver.status.store(500, Ordering::SeqCst);
    for key in ["a", "b", "c"] {
        cluster.set("app", key, "1");
        cluster.set("other", key, "1");
    }
    wait_for("a failure", || receiver.messages().such_that(|all| all.iter().any(|it| it.status == 500)));
    let leader = cluster.wait_ready();
    wait_for("the metric of the failures", || {
        // The key of the scrape may not see the hook.
        let is_failing =
            |line: &str| line.starts_with("confman_hook_failures{hook=\"_OTHER\"} ") && !line.ends_with(" 0");
        crate::metrics::scrape(&cluster, leader).such_that(|text| text.lines().any(is_failing))
    });
    cluster.node(leader).kill();
    receiver.status.store(200, Ordering::SeqCst);
    let leader = cluster.wait_ready();
    cluster.set("app", "last", "1");
    receiver.wait_event("last");

    let log = cluster.pages(leader, "/audit/app");
    let expected = Vec::from_iter(log.iter().rev().filter(|it| it["action"] == "config.set").map(|it| &it["id"]));
    wait_for("all events", || {
        receiver.events().such_that(|events| events.iter().map(|it| &it["id"]).eq(expected.iter().copied()))
    });
    assert!(receiver.events().iter().all(|event| event.get("newValue").is_none()));
    let messages = receiver.messages();
    let failed = messages.iter().find(|it| it.status == 500).expect("a failure");
    assert!(messages.iter().any(|it| it.status == 200 && it.id == failed.id), "a repeat has the same id");
    let admin = User::admin(&cluster);
    let shown = wait_for("the position", || admin.get("hooks/ci").such_that(|hook| hook["lag"] == 0));
    assert!(shown.get("secret").is_none());
    admin.verify_audit();
}

#[test]
fn a_new_group_delivers_after_the_older_events_of_its_namespaces() {
    let receiver = Receiver::start();
    let cluster = Cluster::start(1, &receiver.allowed());
    User::admin(&cluster).send("PUT hooks/ci", receiver.hook()).expect(201);
    receiver.status.store(500, Ordering::SeqCst);
    cluster.set("app", "before", "1");
    wait_for("a failure", || receiver.messages().such_that(|all| !all.is_empty()));
    crate::groups::run(&cluster, "group split app");
    cluster.set("app", "after", "1");
    let is_first = |it: &Message| it.body["data"]["events"][0]["key"] == "before";
    hold_for(Duration::from_millis(1200), || assert!(receiver.messages().iter().all(is_first)));
    receiver.status.store(200, Ordering::SeqCst);
    receiver.wait_event("after");
    assert_eq!(Vec::from_iter(receiver.events().iter().map(|it| text(&it["key"]))), ["before", "after"]);
}

#[test]
fn only_allowed_receivers_are_called() {
    let (allowed, other) = (Receiver::start(), Receiver::start());
    let off = Cluster::start(1, "");
    refused(User::admin(&off).send("PUT hooks/ci", allowed.hook()), 422, "hook-not-allowed");

    let cluster = Cluster::start(1, &allowed.allowed());
    let admin = User::admin(&cluster);
    refused(admin.send("PUT hooks/ci", other.hook()), 422, "hook-not-allowed");
    User::create(&cluster, "alice", "writer").send("PUT hooks/ci", allowed.hook()).expect(403);
    admin.send("PUT hooks/ci", allowed.hook()).expect(201);
    refused(admin.send("PUT hooks/ci", other.hook()), 422, "hook-not-allowed");
    assert_eq!(admin.ask("POST hooks/ci/test").expect(200).json()["delivered"], true);
    assert_eq!(allowed.messages()[0].body["type"], "hook.test");
    assert!(other.messages().is_empty());
    admin.ask("DELETE hooks/ci").expect(204);
    assert_eq!(admin.get("hooks")["items"], json!([]));
}

#[test]
fn a_restore_fires_nothing() {
    let receiver = Receiver::start();
    let old = Cluster::start(1, &receiver.allowed());
    let admin = User::admin(&old);
    admin.send("PUT hooks/ci", receiver.hook()).expect(201);
    let publish = |key: &str, member: &str, time: &str| {
        let mut timed = draft(&[set("app", key, "1")]);
        timed[member] = time.into();
        admin.step("publish", &admin.propose(timed)).expect(200).json()
    };
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("a clock after 1970");
    let scheduled = publish("later", "publishAt", &WallTime(now.as_millis() as u64 + 3_600_000).to_string());
    let unconfirmed = publish("trial", "confirmWithin", "1h");
    assert_eq!(scheduled["state"], "scheduled");
    assert!(unconfirmed["confirmBy"].is_string(), "{unconfirmed}");

    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("backup");
    let file = file.to_str().expect("a plain path");
    printed(&confman(&["backup", file, "--address", old.url(1), "--key", ADMIN]), 0);
    let mut new = Cluster::prepare(1, &receiver.allowed());
    printed(&confman(&["restore", file, "--data", new.node(1).data.to_str().expect("a plain path")]), 0);
    let new = new.run_all();
    let admin = User::admin(&new);
    assert_eq!(admin.show(&scheduled)["state"], "draft");
    let suspended = admin.show(&unconfirmed);
    assert!(suspended["state"] == "unconfirmed" && suspended["confirmBy"].is_null(), "{suspended}");
    assert_eq!(admin.get("hooks/ci")["paused"], true);
    let warnings = || admin.get("cluster")["warnings"].to_string();
    wait_for("the warning", || warnings().such_that(|it| it.contains("hooks-paused")));
    new.set("app", "after", "1");
    hold_for(Duration::from_secs(1), || assert!(!receiver.has("after")));

    assert_eq!(admin.send("PUT hooks/ci", receiver.hook()).expect(200).json()["paused"], false);
    receiver.wait_event("after");
    assert!(!warnings().contains("hooks-paused"));
    admin.step("confirm", &unconfirmed).expect(200);
    admin.verify_audit();
}

#[test]
fn no_message_blocks_a_hook_for_good() {
    let receiver = Receiver::start();
    let cluster = Cluster::start(1, &receiver.allowed());
    let (admin, mut hook) = (User::admin(&cluster), receiver.hook());
    hook["values"] = true.into();
    admin.send("PUT hooks/ci", hook).expect(201);
    admin
        .send("POST txn", json!({ "ops": Value::from_iter((0..100).map(|n| set("app", &format!("k{n}"), "1"))) }))
        .expect(200);
    cluster.set("app", "large", &"x".repeat(BODY_BYTES_MAX));
    receiver.wait_event("large");
    let mut accepted =
        Vec::from_iter(receiver.messages().into_iter().filter(|it| it.status == 200).map(|it| it.body["data"].clone()));
    assert_eq!(accepted.pop().unwrap()["valuesTrimmed"], true);
    assert!(accepted.iter().zip(1..).all(|(data, number)| data["part"] == number && data["parts"] == accepted.len()));
    assert_eq!(receiver.events().len(), 101);

    receiver.status.store(400, Ordering::SeqCst);
    let bad = cluster.set("app", "bad", "1").json()["revision"].clone();
    cluster.set("app", "next", "1");
    wait_for("the failure", || admin.send("POST hooks/ci/skip", json!({ "revision": bad })).with_status(&[200]));
    assert_eq!(admin.get("audit/app")["items"][0]["action"], "hook.skip");
    wait_for("the next message", || {
        receiver.messages().pop().unwrap().such_that(|it| it.body["data"]["revision"] != bad)
    });
    receiver.status.store(200, Ordering::SeqCst);
    receiver.wait_event("next");
    assert!(!receiver.has("bad"));
    admin.says(&format!("hook skip ci --revision {}", text(&bad)), 3, "nothing was skipped");
}

#[test]
fn a_hook_hears_what_it_inherits_and_its_credentials_are_encrypted_and_rotated() {
    let receiver = Receiver::start();
    let mut cluster = Cluster::prepare(1, &(receiver.allowed() + KEY_FILE));
    give_keys(&mut cluster, 1, &master_key('1'));
    let cluster = cluster.run_all();
    let (admin, leaver) = (User::admin(&cluster), User::create(&cluster, "leaver", "admin"));
    admin.put("base/own", "1");
    admin.put("prod%2Fshop/own", "1");
    admin.inherit("prod%2Fshop", &["base"]).expect(200);
    let url = format!("http://{}/token-of-the-channel", receiver.address);
    let old = leaver
        .send("PUT hooks/ci", json!({ "url": url, "namespace": "prod/shop", "effective": true }))
        .expect(201)
        .json();
    admin.says("key revoke leaver", 0, "leaver has set them: ci");
    let new = admin.send("POST hooks/ci/rotate", json!({})).expect(200).json();
    assert_eq!(new["url"], url);
    admin.put("base/own", "2");
    admin.send("PUT policies/prod", json!({})).expect(201);
    admin.put("base/shared", "2");
    receiver.wait_event("shared");
    assert!(!receiver.has("own") && receiver.events().iter().any(|event| event["action"] == "policy.set"));

    let secrets = [new, old].map(|hook| STANDARD.decode(&text(&hook["secret"])["whsec_".len()..]).unwrap());
    let [signed, signatures] = receiver.messages().pop().unwrap().signed;
    let sign = |secret: &Vec<u8>| {
        Hmac::<sha2::Sha256>::new_from_slice(secret).unwrap().chain_update(&signed).finalize().into_bytes()
    };
    assert_eq!(signatures, secrets.each_ref().map(|secret| format!("v1,{}", STANDARD.encode(sign(secret)))).join(" "));
    let folder = tempfile::tempdir().unwrap();
    admin.says(&format!("backup {}", folder.path().join("all").display()), 0, "");
    let backup = std::fs::read(folder.path().join("all")).unwrap();
    for plain in secrets.iter().map(Vec::as_slice).chain([&b"token-of-the-channel"[..]]) {
        assert!(!backup.windows(plain.len()).any(|bytes| bytes == plain));
    }
    admin.ask("DELETE hooks/ci").expect(204);
    wait_for("its end", || receiver.messages().pop().unwrap().such_that(|it| it.body["type"] == "hook.delete"));
}

#[test]
fn a_message_for_slack_ends_with_a_link_to_its_change() {
    for setting in ["", "consoleUrl = \"https://proxy.example/confman/\"\n"] {
        let receiver = Receiver::start();
        let cluster = Cluster::start(1, &(receiver.allowed() + setting));
        let admin = User::admin(&cluster);
        let change = admin.propose(draft(&[set("app", "fee", "2")]));
        let id = text(&change["id"]);
        let hook = json!({ "url": receiver.hook()["url"], "format": "slack", "actions": ["change.*"] });
        admin.send("PUT hooks/chat", hook).expect(201);
        admin.send(&format!("POST changes/{id}/reject"), json!({ "reason": "No\n<!channel>" })).expect(200);

        let message = wait_for("a message", || receiver.messages().pop().ok_or_else(|| "none".to_owned()));
        let (event, link) = text(&message.body["text"]).split_once('\n').expect("two lines");
        assert!(event.ends_with(": No &lt;!channel&gt;"), "{event}");
        let status = admin.get("cluster");
        let base = if setting.is_empty() { text(&status["nodes"][0]["url"]) } else { "https://proxy.example/confman" };
        assert_eq!(link, format!("{base}/ui#/changes?id={id}"));
    }
}
