//! Tokens of an identity provider, which runs in the test and is as small as it can be.

use std::io::Write;
use std::net::TcpListener;
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use crate::support::browser::read_request;
use crate::support::node::signal;
use crate::support::{Cluster, SuchThat, confman, entry_url, printed, wait_for};

pub struct Provider {
    pub issuer: String,
    key: Ed25519KeyPair,
}

impl Provider {
    pub fn start() -> Provider {
        Provider::with(7, "")
    }

    /// `seed` gives its key. It responds only to requests that contain `required`.
    fn with(seed: u8, required: &'static str) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let issuer = format!("http://{}", listener.local_addr().expect("an address"));
        let key = Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).expect("a key");
        let public = URL_SAFE_NO_PAD.encode(key.public_key());
        let discovery = json!({ "issuer": issuer, "jwks_uri": format!("{issuer}/keys") });
        let keys = json!({ "keys": [{ "kty": "OKP", "crv": "Ed25519", "x": public, "kid": "1" }] });
        thread::spawn(move || {
            for stream in listener.incoming() {
                let mut stream = stream.expect("a connection");
                let Ok((head, _)) = read_request(&mut stream) else { continue };
                assert!(head.contains("user-agent: confman/"), "firewalls want one: {head}");
                if !head.contains(required) {
                    continue;
                }
                let body = if head.starts_with("GET /keys ") { &keys } else { &discovery }.to_string();
                let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
                let _ = stream.write_all((head + &body).as_bytes());
            }
        });
        Provider { issuer, key }
    }

    /// A token for a member of this group.
    fn token(&self, group: &str, valid_s: u64) -> String {
        self.sign(json!({ "sub": "ann", "groups": [group] }), valid_s)
    }

    pub fn sign(&self, mut claims: Value, valid_s: u64) -> String {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock after 1970").as_secs();
        (claims["iss"], claims["aud"], claims["exp"]) = (json!(self.issuer), json!("confman"), json!(now + valid_s));
        let encode = |part: &Value| URL_SAFE_NO_PAD.encode(part.to_string());
        let message = format!("{}.{}", encode(&json!({ "alg": "EdDSA", "kid": "1" })), encode(&claims));
        format!("{message}.{}", URL_SAFE_NO_PAD.encode(self.key.sign(message.as_bytes())))
    }
}

const SETTINGS: &str = r#"[[auth.oidc.grants]]
claim = "groups"
value = "payments"
role = "writer"
namespace = "teams/payments"

[requests]
followerWrites = "forward"
"#;

#[test]
fn a_token_works_on_all_nodes() {
    let provider = Provider::start();
    let settings = format!("[auth.oidc]\nissuer = {:?}\naudience = \"confman\"\n\n{SETTINGS}", provider.issuer);
    let cluster = Cluster::start(3, &settings);
    let leader = cluster.wait_ready();
    let token = provider.token("payments", 600);
    let put = |node: u64, namespace: &str| {
        let url = entry_url(cluster.url(node), namespace, "k");
        cluster.http.put(&url, Some(&token), r#"{"value":"v"}"#).expect("a response")
    };
    put(leader, "teams/payments").expect(201);
    for node in 1..=3 {
        assert_eq!(put(node, "teams/payments").status, 200, "node {node}");
        assert_eq!(put(node, "teams/other").status, 403, "node {node}");
    }
    let url = entry_url(cluster.url(1), "teams/payments", "k");
    let other = provider.token("billing", 600);
    assert_eq!(cluster.http.get(&url, Some(&other)).expect("a response").status, 403);

    let get = confman(&["get", "teams/payments", "k", "--address", cluster.url(2), "--key", &token]);
    assert_eq!(printed(&get, 0).trim(), "v");
}

#[test]
fn a_leader_that_cannot_fetch_the_keys_hands_over() {
    let provider = Provider::with(8, "Bearer right");
    let settings = format!(
        "[[auth.issuers]]\nname = \"pods\"\nissuer = {:?}\naudience = \"confman\"\ntokenFile = \"token\"\n\
         [[auth.issuers.grants]]\nclaim = \"sub\"\nvalue = \"ann\"\nrole = \"writer\"\n",
        provider.issuer
    );
    let mut cluster = Cluster::prepare(3, &settings);
    // Node 1 is the first leader.
    for (id, token) in [(1, "wrong"), (2, "right"), (3, "right")] {
        std::fs::write(cluster.node(id).config.with_file_name("token"), token).expect("a file");
    }
    let cluster = cluster.run_all();
    let leader = wait_for("another leader", || cluster.leader()?.such_that(|leader| *leader != 1));
    let url = entry_url(cluster.url(leader), "app", "k");
    let token = provider.token("payments", 600);
    wait_for("a write", || cluster.http.put(&url, Some(&token), r#"{"value":"v"}"#)?.with_status(&[200, 201]));
}

#[test]
fn the_provider_is_reached_through_the_proxy_of_the_environment() {
    let proxy = TcpListener::bind("127.0.0.1:0").expect("a port");
    let issuer = TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("an address");
    let mut cluster =
        Cluster::prepare(1, &format!("[auth.oidc]\nissuer = \"https://{issuer}\"\naudience = \"a\"\n\n{SETTINGS}"));
    let mut command = std::process::Command::new(crate::support::binary());
    command.args(["serve", "--config"]).arg(&cluster.node(1).config).env_clear();
    command.env("HTTPS_PROXY", format!("http://user:pass@{}", proxy.local_addr().expect("an address")));
    cluster.node(1).run_command(command);
    proxy.set_nonblocking(true).expect("a socket");
    let (mut stream, _) = wait_for("the node to connect", || proxy.accept().map_err(|error| error.to_string()));
    let (head, _) = read_request(&mut stream).expect("a request");
    assert!(head.starts_with(&format!("CONNECT {issuer} ")) && head.contains("Basic dXNlcjpwYXNz"), "{head}");
    stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").expect("it waits");
    let mut first = [0];
    std::io::Read::read_exact(&mut stream, &mut first).expect("more bytes");
    assert_eq!(first, [0x16], "a TLS handshake follows");
}

#[test]
fn issuers_have_their_own_keys_principals_and_grants() {
    let (people, pods) = (Provider::start(), Provider::with(8, "Bearer of-the-node"));
    let of_pods = format!(
        r#"[[auth.issuers]]
name = "pods"
issuer = "{0}/unused"
audience = "confman"
keysUrl = "{0}/keys"
tokenFile = "token"

[[auth.issuers.grants]]
role = "reader"
namespace = "prod/{{kubernetes.io.namespace}}"
secrets = ["prod/{{kubernetes.io.namespace}}"]
"#,
        pods.issuer
    );
    let pods = Provider { issuer: format!("{}/unused", pods.issuer), ..pods };
    let console = "audience = \"confman\"\nclientId = \"console\"\nsendAudience = \"on\"";
    let mut cluster =
        Cluster::prepare(1, &format!("{of_pods}[auth.oidc]\nissuer = {:?}\n{console}\n{SETTINGS}", people.issuer));
    let config = cluster.node(1).config.clone();
    std::fs::write(config.with_file_name("token"), "of-the-node\n").expect("a file");
    let mut cluster = cluster.run_all();
    let claims = json!({ "sub": "ann", "groups": ["payments"], "kubernetes.io": { "namespace": "shop" } });
    let get = |cluster: &Cluster, path: &str, by: &Provider| {
        let token = by.sign(claims.clone(), 600);
        cluster.http.get(&format!("{}/api/v1/{path}", cluster.url(1)), Some(&token)).expect("a response")
    };
    assert_eq!(
        get(&cluster, "me", &people).json(),
        json!({
            "principal": "oidc:ann", "grants": [{ "role": "writer", "prefix": "teams/payments" }], "secrets": [],
            "sources": [{
                "kind": "file-grant", "issuer": "oidc", "claims": ["groups=payments"],
                "grants": [{ "role": "writer", "prefix": "teams/payments" }],
            }],
        })
    );
    assert_eq!(
        get(&cluster, "me", &pods).json(),
        json!({
            "principal": "pods:ann", "grants": [{ "role": "reader", "prefix": "prod/shop" }], "secrets": ["prod/shop"],
            "sources": [{
                "kind": "file-grant", "issuer": "pods", "claims": ["kubernetes.io.namespace=shop"],
                "grants": [{ "role": "reader", "prefix": "prod/shop" }], "secrets": ["prod/shop"],
            }],
        })
    );
    assert_eq!(["config/prod%2Fshop", "config/prod%2Fbank"].map(|path| get(&cluster, path, &pods).status), [200, 403]);
    let sign_in = get(&cluster, "sign-in", &people).json();
    assert!(sign_in["sendAudience"] == true && sign_in["identityProvider"]["issuer"] == people.issuer, "{sign_in}");
    for issuer in [people.issuer.clone(), format!("{}/", pods.issuer)] {
        let key = Ed25519KeyPair::from_seed_unchecked(&[8; 32]).expect("the key of the pods");
        assert_eq!(get(&cluster, "me", &Provider { issuer, key }).status, 401);
    }

    std::fs::write(&config, std::fs::read_to_string(&config).expect("a file").replace(&of_pods, "")).expect("a file");
    signal(cluster.node(1).pid(), libc::SIGHUP);
    cluster.node(1).wait_log("SIGHUP: reloaded");
    assert_eq!([&people, &pods].map(|by| get(&cluster, "me", by).status), [200, 403]);
}
