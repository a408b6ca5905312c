use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{Method, Response};
use confman_core::base::{LogId, WallTime};
use madsim::runtime::Runtime;

use serde_json::{Value, json};

use super::*;
use crate::cluster::Cluster;
use crate::exemptions::not_drawn;
use crate::host::net::FIRST_CLIENT;
use crate::model::Answered;
use crate::nodes::RealNodes;
use crate::plain::Plain;
use crate::runtime::sleep;
use crate::schedule::generate;
use crate::seed::stream;
use crate::trace::Trace;
use crate::world::World;

fn openapi_document() -> Value {
    let schedule = generate(1);
    Runtime::new().block_on(async move {
        let nodes = Vec::from_iter(1..=schedule.machines());
        let world = World::new(1, Trace::default(), &nodes, schedule.disk.clone(), schedule.network.clone());
        let cluster = Cluster::new(world, Arc::new(RealNodes), schedule, Default::default());
        cluster.start(1);
        sleep(Duration::from_secs(1)).await;
        Plain::get("/openapi.json").send(&cluster, FIRST_CLIENT + 1, 1, "").await.expect("the node serves").body
    })
}

/// The requests of many workloads, by a client that knows a version, a time and a change request.
fn drawn() -> Vec<Plain> {
    let (rng, memory, mut drawn) = (&mut stream(1, "drawn"), &mut Memory::default(), Vec::new());
    let change = json!({ "id": "1", "digest": "d", "state": "draft", "diff": [{ "namespace": "a", "key": "k" }] });
    memory.learn(&Default::default(), &Answered::of(1, &Response::new(change.to_string().into())));
    memory.times.push(WallTime(1_000));
    memory.tickets.push("1.ticket".to_owned());
    let session = Session { version: Some(LogId::new(1, 1)), first: None, token: Some("1:1@0".to_owned()) };
    for workload in &Vec::from_iter((0..350).map(|seed| generate(seed).workload)) {
        for kind in workload.mix.keys().filter(|kind| !is_executed_plan(kind)).flat_map(|kind| [kind; 12]) {
            let mut draw = Draw { rng, workload, memory, id: "id", name: ("a".to_owned(), "k".to_owned()) };
            let request = draw.request(kind);
            drawn.push(draw.complete(&request, &session).with("x-request-id", "id"));
        }
    }
    drawn
}

#[test]
fn the_model_knows_every_request_that_is_drawn() {
    for plain in drawn() {
        assert!(crate::model::parse(&plain.to_http(&plain.path, "")).is_some(), "{plain:?}");
    }
}

#[test]
fn every_operation_and_parameter_of_the_rest_api_is_drawn_or_exempt() {
    let (document, drawn, mut missing) = (openapi_document(), drawn(), BTreeSet::new());
    let is_exempt = |path: &str| path == "/" || not_drawn().any(|prefix| path.starts_with(prefix));
    let paths = Vec::from_iter(document["paths"].as_object().unwrap().iter().filter(|(path, _)| !is_exempt(path)));
    assert!(paths.len() > 10, "{document}");
    for (template, operations) in paths {
        let matches = |plain: &&Plain| {
            let path = plain.path.split('?').next().unwrap();
            let parts = |path: &str| path.split('/').count();
            parts(path) == parts(template)
                && template.split('/').zip(path.split('/')).all(|(a, b)| a == b || a.starts_with('{'))
        };
        for (method, operation) in operations.as_object().unwrap() {
            let method = Method::from_bytes(method.to_uppercase().as_bytes()).unwrap();
            let sent = Vec::from_iter(drawn.iter().filter(matches).filter(|plain| plain.method == method));
            missing.extend(sent.is_empty().then(|| format!("{method} {template}")));
            // The options are drawn independently of the method.
            for parameter in operation["parameters"].as_array().unwrap().iter().filter(|_| method != Method::HEAD) {
                let parameter = parameter["$ref"].as_str().map_or(parameter, |to| document.pointer(&to[1..]).unwrap());
                let name = parameter["name"].as_str().unwrap();
                let has = |plain: &&Plain| {
                    plain.path.split(['?', '&']).any(|part| part.starts_with(&format!("{name}=")))
                        || plain.headers.iter().any(|(header, _)| header.eq_ignore_ascii_case(name))
                };
                let full_name = format!("{name} of {method} {template}");
                let is_exempt = not_drawn().any(|exempt| exempt == name || exempt == full_name);
                if parameter["in"] != "path" && !is_exempt && !sent.iter().any(has) {
                    missing.insert(full_name);
                }
            }
        }
    }
    assert!(missing.is_empty(), "draw these in kinds.rs, or add a row to exemptions.rs: {missing:#?}");
}
