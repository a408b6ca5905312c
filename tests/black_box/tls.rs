//! TLS on real nodes, with common clients: curl, openssl and confman itself.

use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use super::rolling::under_load;
use crate::support::certificates::Certificates;
use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, binary, confman, printed, skip};

fn certificates() -> (TempDir, Certificates) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let certificates = Certificates::new(binary(), folder.path());
    (folder, certificates)
}

fn text(file: PathBuf) -> String {
    file.to_str().expect("a path in UTF-8").to_owned()
}

fn section(port: &str, mode: &str, authority: &str, host: &str, of: &Certificates) -> String {
    let file = |name: &str| text(of.file(name));
    format!(
        "[{port}.tls]\n{mode}\ncertificate = {:?}\nkey = {:?}\n{authority} = {:?}\n\n",
        file(&format!("{host}.pem")),
        file(&format!("{host}.key")),
        file("authority.pem")
    )
}

/// Starts a node that also serves HTTPS, with a new certificate for its address or for another `name`.
fn start_with_https(certificates: &Certificates, name: Option<&str>, settings: &str) -> Cluster {
    let cluster = Cluster::prepare(1, settings);
    let host = name.map_or_else(|| cluster.network.host(), str::to_owned);
    certificates.issue(&["--host", &host]);
    cluster.nodes[0]
        .edit(|text| text + &section("http", "mode = \"optional\"", "clientAuthority", &host, certificates));
    cluster.run_all()
}

/// `None` if the program is not installed.
fn run(program: &str, arguments: &[&str], input: &str) -> Option<Output> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let Ok(mut child) = command.spawn() else {
        skip(&format!("TLS with {program}: it is not installed"));
        return None;
    };
    // If a server refuses the connection, the program ends before it reads all of its input.
    let _ = child.stdin.take().expect("its input").write_all(input.as_bytes());
    Some(child.wait_with_output().expect("it ends"))
}

/// The output of `openssl s_client` for the peer port, with or without the certificate of a node.
fn greet_peer(address: &str, of: &Certificates, with_certificate: bool) -> Option<String> {
    let (host, _) = address.split_once(':').expect("a host and a port");
    let [authority, certificate, key] =
        ["authority.pem", &format!("{host}.pem"), &format!("{host}.key")].map(|name| text(of.file(name)));
    let mut arguments =
        vec!["s_client", "-connect", address, "-CAfile", &authority, "-verify_return_error", "-ign_eof"];
    if with_certificate {
        arguments.extend(["-cert", &certificate, "-key", &key]);
    }
    // The length of a frame that is too long. The node closes the connection.
    let output = run("openssl", &arguments, "\u{7f}\u{7f}\u{7f}\u{7f}")?;
    Some(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[test]
fn a_running_cluster_moves_to_tls_between_nodes_and_refuses_no_write() {
    let (_folder, certificates) = certificates();
    let mut cluster = Cluster::start(3, "");
    let host = cluster.network.host();
    certificates.issue(&["--host", &host]);
    let urls = cluster.urls();
    let steps = ["mode = \"optional\"", "mode = \"optional\"\nconnect = \"tls\"", "mode = \"required\""];
    under_load(&mut cluster, &urls, |cluster| {
        let plain: Vec<String> =
            cluster.nodes.iter().map(|node| fs::read_to_string(&node.config).expect("a configuration")).collect();
        for step in steps {
            for id in 1..=3 {
                let file = plain[id - 1].clone() + &section("peer", step, "authority", &host, &certificates);
                let node = cluster.node(id as u64);
                fs::write(&node.config, file).expect("a configuration");
                assert!(node.stop().success());
                node.run();
                cluster.wait_ready();
                // Under load, the nodes are rarely at the same entry. A write shows that all receive the log.
                let value = format!("node {id} has {step}");
                cluster.set("app", "step", &value);
                for id in 1..=3 {
                    assert_eq!(cluster.get(id, "app", "step").expect("an answer").value().as_ref(), Some(&value));
                }
            }
        }
        // Only one node receives a signal for the new certificate. The others notice it by themselves.
        certificates.issue(&["--host", &host]);
        signal(cluster.node(1).pid(), libc::SIGHUP);
        for id in 1..=3 {
            cluster.node(id).wait_log("new connections use the new certificate");
        }
        // After a restart, all links to this node are new.
        assert!(cluster.node(2).stop().success());
        cluster.node(2).run();
        cluster.wait_ready();
        // A broken certificate file changes nothing.
        let certificate = certificates.file(&format!("{host}.pem"));
        let good = fs::read(&certificate).expect("a certificate");
        fs::write(&certificate, "broken").expect("a file");
        signal(cluster.node(3).pid(), libc::SIGHUP);
        cluster.node(3).wait_log("The old certificate stays in use");
        fs::write(&certificate, good).expect("a file");
    });
    cluster.converge();
    let address = cluster.peer(1);
    if let Some(said) = greet_peer(&address, &certificates, true) {
        assert!(said.contains("Verify return code: 0 (ok)") && said.contains("TLSv1.3"), "{said}");
        let refused = greet_peer(&address, &certificates, false).expect("openssl is installed");
        assert!(refused.contains("certificate required"), "{refused}");
    }
}

#[test]
fn clients_use_https_and_errors_name_the_cause() {
    let (_folder, certificates) = certificates();
    let cluster = start_with_https(&certificates, None, "");
    let (plain, https) = (cluster.url(1).to_owned(), cluster.url(1).replace("http://", "https://"));
    let authority = text(certificates.file("authority.pem"));
    let with_key = |arguments: &[&str]| confman(&[arguments, &["--key", ADMIN]].concat());
    let briefly = |arguments: &[&str]| with_key(&[arguments, &["--timeout", "5s"]].concat());
    let address = ["--address", &https, "--ca", &authority];
    printed(&with_key(&[&["set", "demo", "a", "1"][..], &address].concat()), 0);
    assert_eq!(printed(&with_key(&["get", "demo", "a", "--address", &plain]), 0), "1");
    let backup = text(certificates.file("backup"));
    printed(&with_key(&[&["backup", &backup][..], &address].concat()), 0);

    let said = printed(&briefly(&["get", "demo", "a", "--address", &https]), 4);
    assert!(said.contains("is not signed by a trusted authority") && said.contains("--ca"), "{said}");
    let other = start_with_https(&certificates, Some("other.example"), "");
    let other_url = other.url(1).replace("http://", "https://");
    let said = printed(&briefly(&["get", "demo", "a", "--address", &other_url, "--ca", &authority]), 4);
    let wrong_name = format!("the certificate is not valid for {}, only for other.example", other.network.host());
    assert!(said.contains(&wrong_name), "{said}");
    let said = printed(&briefly(&["get", "demo", "a", "--address", &https, "--ca", &backup]), 2);
    assert!(said.contains("backup is not a valid PEM file: it is binary"), "{said}");

    let url = format!("{https}/api/v1/config/demo/a");
    let key = format!("X-API-Key: {ADMIN}");
    if let Some(output) = run("curl", &["-sS", "--cacert", &authority, &url, "-H", &key], "") {
        let entry: Value = serde_json::from_slice(&output.stdout).expect("an entry");
        assert_eq!(entry["value"], "1");
    }
    let host = https.trim_start_matches("https://");
    let arguments = ["s_client", "-connect", host, "-CAfile", &authority, "-alpn", "h2,http/1.1", "-ign_eof"];
    let request = "GET /health HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    if let Some(output) = run("openssl", &arguments, request) {
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.contains("ALPN protocol: http/1.1") && said.contains("healthy"), "{said}");
    }
}

#[test]
fn a_client_certificate_gives_only_what_the_configuration_says() {
    let (_folder, certificates) = certificates();
    certificates.issue(&["--client", "ci,dashboard,stranger"]);
    let mapped = |subject: &str, role: &str| {
        format!(
            "[[auth.clientCertificates]]\nsubject = {subject:?}\nprincipal = \"{subject}@test\"\nrole = {role:?}\n\n"
        )
    };
    let cluster = start_with_https(&certificates, None, &(mapped("ci", "admin") + &mapped("dashboard", "reader")));
    let https = cluster.url(1).replace("http://", "https://");
    let authority = text(certificates.file("authority.pem"));
    let run_as = |client: &str, arguments: &[&str]| {
        let [certificate, key] = ["pem", "key"].map(|part| text(certificates.file(&format!("{client}.{part}"))));
        let connection = ["--address", &https, "--ca", &authority, "--client-cert", &certificate, "--client-key", &key];
        confman(&[arguments, &connection].concat())
    };
    printed(&run_as("ci", &["set", "demo", "a", "1"]), 0);
    assert_eq!(printed(&run_as("dashboard", &["get", "demo", "a"]), 0), "1");
    assert!(printed(&run_as("dashboard", &["set", "demo", "a", "2"]), 3).contains("requires role admin"));
    assert!(printed(&run_as("ci", &["audit", "demo"]), 0).contains("ci@test"));
    for nobody in ["stranger", &cluster.network.host()] {
        assert!(printed(&run_as(nobody, &["get", "demo", "a"]), 3).contains("missing API key"));
    }
    // If the request has an API key, only that key counts.
    assert!(
        printed(&run_as("ci", &["get", "demo", "a", "--key", "not-a-key-of-this-cluster"]), 3)
            .contains("invalid API key")
    );

    let [certificate, key] = ["ci.pem", "ci.key"].map(|name| text(certificates.file(name)));
    let url = format!("{https}/api/v1/config/demo/a");
    let by_page = |site: &str| {
        let site = format!("Sec-Fetch-Site: {site}");
        let status = ["-o", "/dev/null", "-sS", "-w", "%{http_code}", "--cacert", &authority, "--cert", &certificate];
        let request = ["--key", &key, "-X", "DELETE", "-H", &site, "-H", "Origin: https://elsewhere.example", &url];
        run("curl", &[&status[..], &request].concat(), "")
    };
    if let Some(output) = by_page("cross-site") {
        assert_eq!(String::from_utf8_lossy(&output.stdout), "401", "a page of another site has no certificate");
        let own = by_page("same-origin").expect("curl is installed");
        assert_eq!(String::from_utf8_lossy(&own.stdout), "204");
    }
}

#[test]
fn a_node_that_others_reach_without_tls_says_so() {
    // The node does not recognize an address that is written as one number, so it takes it for one of the network.
    let cluster = Cluster::prepare(1, "");
    let host = cluster.network.host();
    let number = u32::from(host.parse::<std::net::Ipv4Addr>().expect("an address"));
    cluster.nodes[0].edit(|text| text.replacen(&format!("listen = \"{host}"), &format!("listen = \"{number}"), 1));
    let cluster = cluster.run_all();
    let said = printed(&confman(&["status", "--address", cluster.url(1), "--key", ADMIN]), 0);
    assert!(said.contains("without TLS: node 1 (http)"), "{said}");
    let log = cluster.nodes[0].wait_log("serving");
    assert_eq!(log.matches("accepting connections from other machines without TLS").count(), 1, "{log}");
}

/// The node stands in for an application.
#[test]
fn a_health_url_verifies_the_certificate_and_the_status() {
    let (_folder, certificates) = certificates();
    let cluster = start_with_https(&certificates, None, "");
    cluster.set("app", "a", "1");
    let app = crate::app::App::of(&cluster);
    let start = |options: &str, path: &str| {
        let url = cluster.url(1).replace("http:", "https:") + path;
        app.start(&format!("render -n app --format env --out out --watch {options} --health-url"), &url)
    };
    let trusting = format!("--health-ca {}", text(certificates.file("authority.pem")));
    let healthy = start(&trusting, "/health/ready");
    app.says("instances app --wait", 0, "");
    healthy.stop();
    for (options, error) in [("--own", "Name one with --health-ca"), (trusting.as_str(), "status 401")] {
        let _failing = start(&format!("{options} --health-grace 1ms"), "/api/v1/config/app");
        app.wait_until_has("log", error);
    }
}
