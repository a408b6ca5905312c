//! `GET /metrics`, the dashboard and the alerts that read it, and the log of slow requests.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::support::{ADMIN, Cluster, READER, SuchThat, confman, entry_url, printed, skip, wait_for};

/// The Accept header of Prometheus 2.42.
const ACCEPT: (&str, &str) = (
    "Accept",
    "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,\
     text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
);

pub fn scrape(cluster: &Cluster, node: u64) -> String {
    let url = format!("{}/metrics", cluster.url(node));
    let key = format!("Bearer {READER}");
    let answer =
        cluster.http.send("GET", &url, &[ACCEPT, ("Authorization", &key)], None).expect("an answer").expect(200);
    assert_eq!(answer.header("content-type"), "text/plain; version=0.0.4; charset=utf-8");
    answer.body
}

/// The value of a sample with all its labels.
pub fn value(text: &str, sample: &str) -> Option<f64> {
    text.lines().find_map(|line| line.strip_prefix(sample)?.strip_prefix(' ')?.parse().ok())
}

fn monitoring(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/docs/monitoring").join(file)
}

/// All names of our metrics in a text.
fn names_in(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let ours = |word: &&str| ["confman_", "http_server_", "process_"].iter().any(|prefix| word.starts_with(prefix));
    words.filter(ours).map(str::to_owned).collect()
}

/// Runs `promtool` on a text. `false` if it is not installed.
fn promtool(arguments: &[&str], input: &str) -> bool {
    let command = Command::new("promtool").args(arguments).stdin(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let Ok(mut checker) = command else {
        skip("checks by promtool, which is not installed");
        return false;
    };
    checker.stdin.take().expect("a pipe").write_all(input.as_bytes()).expect("it reads all");
    let output = checker.wait_with_output().expect("it ends");
    assert!(output.status.success(), "promtool {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    true
}

#[test]
fn the_metrics_show_what_happened() {
    let cluster = Cluster::start(3, "");
    let leader = cluster.wait_ready();
    cluster.set("hidden-namespace", "hidden-key", "hidden-value");
    let url = entry_url(cluster.url(leader), "hidden-namespace", "hidden-key");
    cluster.http.get(&url, Some(READER)).expect("an answer").expect(200);
    cluster.http.get(&url, None).expect("an answer").expect(401);
    cluster.http.get(&format!("{}/hidden-path", cluster.url(leader)), Some(READER)).expect("an answer").expect(404);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("backup").display().to_string();
    printed(&confman(&["backup", &file, "--address", cluster.url(leader), "--key", ADMIN]), 0);

    // The leader does not wait for the slower follower.
    for peer in (1..=3).filter(|node| *node != leader) {
        let sample = format!("confman_peer_round_trip_seconds_count{{peer=\"{peer}\"}}");
        wait_for(&sample, || value(&scrape(&cluster, leader), &sample).such_that(|count| *count > Some(0.0)));
    }
    let texts: Vec<String> = (1..=3).map(|node| scrape(&cluster, node)).collect();
    for text in &texts {
        assert_eq!(value(text, "confman_raft_has_leader"), Some(1.0), "{text}");
        assert_eq!(value(text, "confman_ready"), Some(1.0));
        assert_eq!(value(text, "confman_alarms{kind=\"clocks-differ\"}"), Some(0.0));
        assert!(value(text, "confman_storage_free_bytes") > Some(1e6), "{text}");
        assert!(value(text, "confman_log_sync_duration_seconds_count") > Some(0.0), "{text}");
        assert!(value(text, "process_resident_memory_bytes") > Some(1e6), "{text}");
        assert!(!text.contains("hidden") && !text.contains("@test"), "labels are no data: {text}");
    }
    let leads = texts.iter().map(|text| value(text, "confman_raft_is_leader"));
    assert_eq!(leads.flatten().sum::<f64>(), 1.0);
    let text = &texts[leader as usize - 1];
    let route = "method=\"GET\",route=\"/api/v1/config/{namespace}/{key}\"";
    for status in [200, 401] {
        let sample = format!("http_server_request_duration_seconds_count{{{route},status=\"{status}\"}}");
        assert_eq!(value(text, &sample), Some(1.0), "{text}");
    }
    assert_eq!(value(text, "confman_requests_refused_total{problem=\"unauthorized\"}"), Some(1.0));
    assert!(value(text, "confman_write_duration_seconds_count") >= Some(1.0), "{text}");
    assert!(value(text, "confman_backup_last_success_timestamp_seconds") > Some(1.7e9), "{text}");

    let run = |words: &[&str]| {
        let output = confman(&[words, &["--address", cluster.url(leader), "--key", ADMIN]].concat());
        assert!(output.status.success(), "{output:?}");
    };
    run(&["group", "split", "other"]);
    let writes = || -> f64 {
        (1..=3).filter_map(|node| value(&scrape(&cluster, node), "confman_write_duration_seconds_count")).sum()
    };
    // The nodes also write to the registry now and then.
    let before = writes();
    (0..20).for_each(|_| run(&["set", "other", "hidden-key", "hidden-value"]));
    run(&["quota", "set", "other", "--entries", "4"]);
    run(&["key", "create", "k", "--grant", "reader", "--expires", "2100-01-01T00:00:00Z"]);
    let expected = [("confman_quota_used_ratio", 0.25), ("confman_api_key_expiry_timestamp_seconds", 4_102_444_800.0)];
    wait_for("the quota and the key", || {
        scrape(&cluster, leader).such_that(|text| expected.iter().all(|(name, it)| value(text, name) == Some(*it)))
    });
    assert!(writes() >= before + 20.0, "the writes of all groups are measured");
    let text = &wait_for("a leader of group 1", || {
        scrape(&cluster, leader).such_that(|text| value(text, "confman_group_has_leader{group=\"1\"}") == Some(1.0))
    });

    // The dashboard and the alerts must only use metrics that a node serves.
    let samples = text.lines().filter(|line| !line.starts_with('#'));
    let mut served: BTreeSet<String> =
        samples.filter_map(|line| line.split(['{', ' ']).next()).map(str::to_owned).collect();
    // Only nodes with TLS have it: see `certificates`.
    served.insert("confman_certificate_expiry_timestamp_seconds".to_owned());
    // Only a leader with hooks has it: see `reviews::hooks`.
    served.insert("confman_hook_failures".to_owned());
    let page = fs::read_to_string(monitoring("../monitoring.md")).expect("the page");
    for file in ["alerts.yml", "dashboard.json"] {
        let used = names_in(&fs::read_to_string(monitoring(file)).expect("a file"));
        assert!(used.len() > 8, "{used:?}");
        let unknown: Vec<_> = used.difference(&served).collect();
        assert!(unknown.is_empty(), "{file} has metrics that no node serves: {unknown:?}");
    }
    for line in text.lines().filter_map(|line| line.strip_prefix("# TYPE ")) {
        let name = line.split(' ').next().unwrap_or_default();
        assert!(name.starts_with("process_") || page.contains(name), "monitoring.md does not explain {name}");
    }
    if promtool(&["check", "metrics"], text) {
        promtool(&["check", "rules", &monitoring("alerts.yml").display().to_string()], "");
    }
}

#[test]
fn every_alert_says_what_to_do() {
    let rules = fs::read_to_string(monitoring("alerts.yml")).expect("the rules");
    let links = rules.lines().filter_map(|line| line.trim().strip_prefix("runbook: "));
    let links: Vec<&str> = links.collect();
    assert_eq!(links.len(), rules.matches("- alert: ").count());
    for link in links {
        let (page, anchor) = link.split_once('#').expect("a section of a page");
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("a page");
        let headings = text.lines().filter_map(|line| line.strip_prefix("### "));
        assert!(headings.map(|it| it.to_lowercase().replace(' ', "-")).any(|it| it == anchor), "{link} leads nowhere");
    }
    let dashboard = fs::read_to_string(monitoring("dashboard.json")).expect("the dashboard");
    let dashboard: Value = serde_json::from_str(&dashboard).expect("JSON");
    assert!(dashboard["panels"].as_array().is_some_and(|panels| panels.len() > 10));
}

/// Time begins at 0 here, and the cluster 60 hours later.
const NEW_CLUSTER: &str = r#"
rule_files: [RULES]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      - { series: 'confman_build_info{job="confman"}', values: '_x720 1x600' }
      - { series: 'confman_backup_last_success_timestamp_seconds{job="confman"}', values: '_x720 0x600' }
    alert_rule_test:
      - { eval_time: 90h, alertname: ConfmanNoBackup }
      - eval_time: 98h
        alertname: ConfmanNoBackup
        exp_alerts:
          - exp_labels: { job: confman, severity: warning }
            exp_annotations:
              summary: confman has had no backup for a day and a half
              runbook: src/docs/alarms.md#no-backup
"#;

#[test]
fn a_new_cluster_has_a_day_and_a_half_for_its_first_backup() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("test.yml");
    fs::write(&file, NEW_CLUSTER.replace("RULES", &monitoring("alerts.yml").display().to_string())).expect("a file");
    promtool(&["test", "rules", &file.display().to_string()], "");
}

#[test]
fn a_node_without_a_leader_has_metrics_for_everyone_if_opened() {
    let mut cluster = Cluster::prepare(3, "[monitoring]\nmetrics = \"open\"\n");
    cluster.node(1).run();
    let url = format!("{}/metrics", cluster.url(1));
    let text = wait_for("metrics of a node alone", || {
        let answer = cluster.http.get(&url, None)?.with_status(&[200])?;
        // The node already responds while it starts.
        answer.body.such_that(|text| value(text, "confman_raft_has_leader").is_some())
    });
    assert_eq!(value(&text, "confman_raft_has_leader"), Some(0.0), "{text}");
    assert_eq!(value(&text, "confman_ready"), Some(0.0), "{text}");
}

#[test]
fn a_slow_request_is_logged_with_where_its_time_went() {
    let cluster = Cluster::start(3, "[monitoring]\nslowRequest = \"0ms\"\n");
    let (leader, follower) = (cluster.wait_ready(), cluster.follower());
    cluster.set("hidden-namespace", "hidden-key", "hidden-value");
    let url = entry_url(cluster.url(follower), "hidden-namespace", "hidden-key");
    // The follower forwards a write with this header, because curl would drop the header after a redirect.
    let headers = [("Authorization", &*format!("Bearer {ADMIN}")), ("X-Request-ID", "forwarded")];
    cluster.http.send("PUT", &url, &headers, Some("{\"value\":\"hidden-value\"}")).expect("an answer").expect(200);
    let slow = |node: u64, id: Option<&str>| -> Value {
        wait_for("the line of the write", || {
            let log = cluster.nodes[node as usize - 1].log_text();
            let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let is_it = |line: &Value| {
                line["message"] == "slow request"
                    && line["method"] == "PUT"
                    && id.is_none_or(|id| line["request_id"] == id)
            };
            lines.into_iter().find(is_it).ok_or_else(|| log.clone())
        })
    };
    for line in [slow(leader, None), slow(follower, Some("forwarded"))] {
        assert_eq!(line["path"], "/api/v1/config/{namespace}/{key}", "{line}");
        assert!(!line.to_string().contains("hidden"), "{line}");
        let millis = |field: &str| line[field].as_u64().unwrap_or_else(|| panic!("no {field} in {line}"));
        // Each duration is rounded down.
        let parts = ["receive_ms", "queue_ms", "commit_ms", "apply_ms"].map(millis);
        assert!(parts.iter().sum::<u64>() <= millis("total_ms"), "{line}");
        assert!(millis("log_sync_ms") <= millis("total_ms"), "{line}");
    }
}
