//! Traces, as a collector receives them.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message;

use crate::support::{ADMIN, Cluster, SuchThat, entry_url, wait_for};

/// A collector: accepts OTLP over HTTP, and keeps all spans with the node that sent them.
#[derive(Clone, Default)]
struct Collector(Arc<Mutex<Vec<(String, Span)>>>);

impl Collector {
    /// Starts the collector, and returns its URL.
    fn start(&self) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let collector = self.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let collector = collector.clone();
                std::thread::spawn(move || collector.serve(BufReader::new(stream)));
            }
        });
        url
    }

    fn serve(&self, mut stream: BufReader<std::net::TcpStream>) -> Option<()> {
        loop {
            let (mut first, mut length) = (String::new(), 0);
            stream.read_line(&mut first).ok().filter(|bytes| *bytes > 0)?;
            assert!(first.starts_with("POST /v1/traces HTTP/1.1"), "{first}");
            loop {
                let mut line = String::new();
                stream.read_line(&mut line).ok()?;
                if line.trim().is_empty() {
                    break;
                }
                if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                    length = value.trim().parse().expect("a length");
                }
            }
            let mut body = vec![0; length];
            stream.read_exact(&mut body).ok()?;
            let request = ExportTraceServiceRequest::decode(&*body).expect("OTLP");
            for of_node in request.resource_spans {
                let attributes = of_node.resource.expect("a resource").attributes;
                let id = attributes.iter().find(|it| it.key == "service.instance.id").expect("the id of the node");
                let Some(Value::StringValue(node)) = id.value.as_ref().and_then(|it| it.value.clone()) else {
                    panic!("{id:?}")
                };
                let spans = of_node.scope_spans.into_iter().flat_map(|scope| scope.spans);
                self.0.lock().unwrap().extend(spans.map(|span| (node.clone(), span)));
            }
            stream.get_mut().write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").ok()?;
        }
    }

    fn spans_of(&self, trace: u128) -> Vec<(String, Span)> {
        let is_of_trace = |(_, span): &&(String, Span)| span.trace_id == trace.to_be_bytes();
        self.0.lock().unwrap().iter().filter(is_of_trace).cloned().collect()
    }
}

#[test]
fn the_trace_of_a_forwarded_write_shows_each_step() {
    let collector = Collector::default();
    let cluster = Cluster::start(3, &format!("[tracing]\nendpoint = \"{}\"\n", collector.start()));
    cluster.set("hidden-namespace", "hidden-key", "hidden-value");
    let follower = cluster.follower();
    let leader = cluster.wait_ready();
    let url = entry_url(cluster.url(follower), "hidden-namespace", "hidden-key");
    let put = |trace: u128, flags: &str| {
        let (bearer, parent) = (format!("Bearer {ADMIN}"), format!("00-{trace:032x}-00000000000000aa-{flags}"));
        let headers = [("Authorization", &*bearer), ("traceparent", &*parent)];
        cluster.http.send("PUT", &url, &headers, Some("{\"value\":\"hidden-value\"}")).expect("an answer").expect(200);
    };
    put(1, "00");
    put(2, "01");
    // Two nodes send spans: the follower that received the request, and the leader.
    let spans = wait_for("all spans of the write", || collector.spans_of(2).such_that(|spans| spans.len() >= 8));
    assert!(collector.spans_of(1).is_empty(), "the client wanted no trace");

    let mut by_name: BTreeMap<&str, Vec<&(String, Span)>> = BTreeMap::new();
    spans.iter().for_each(|span| by_name.entry(&span.1.name).or_default().push(span));
    let one = |name: &str| {
        let found = by_name.get(name).unwrap_or_else(|| panic!("no {name:?} in {:?}", by_name.keys()));
        assert_eq!(found.len(), 1, "{name}");
        found[0]
    };
    let request = one("PUT /api/v1/config/{namespace}/{key}");
    let (forward, write) = (one("forward"), one("write"));
    assert_eq!(request.1.parent_span_id, 0xaa_u64.to_be_bytes());
    let status = request.1.attributes.iter().find(|it| it.key == "http.response.status_code").expect("a status");
    assert_eq!(status.value.as_ref().and_then(|it| it.value.clone()), Some(Value::IntValue(200)));
    assert_eq!(forward.1.parent_span_id, request.1.span_id);
    assert_eq!(write.1.parent_span_id, forward.1.span_id);
    assert_eq!(
        (&*request.0, &*forward.0, &*write.0),
        (&*follower.to_string(), &*follower.to_string(), &*leader.to_string())
    );
    let steps = ["queue", "log sync", "apply"].map(one);
    let replications = by_name.get("replicate").expect("the log goes to the followers");
    assert_eq!(replications.len(), 2, "to each follower");
    for (node, step) in steps.iter().chain(replications) {
        assert_eq!((node, &step.parent_span_id), (&write.0, &write.1.span_id), "{}", step.name);
        assert!(step.start_time_unix_nano >= write.1.start_time_unix_nano, "{}", step.name);
        assert!(step.end_time_unix_nano >= step.start_time_unix_nano, "{}", step.name);
    }
    assert!(steps[2].1.end_time_unix_nano <= write.1.end_time_unix_nano, "a write is applied before the response");
    assert!(!format!("{:?}", collector.0.lock().unwrap()).contains("hidden"), "no names and no values");
}
