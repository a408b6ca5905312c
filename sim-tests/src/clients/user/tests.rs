use std::collections::BTreeSet;
use std::sync::Arc;

use axum::http::Method;
use confman::base::LogId;
use madsim::runtime::Runtime;

use super::*;
use crate::nodes::RealNodes;
use crate::schedule::generate;
use crate::trace::Trace;
use crate::world::World;

/// The operations that no user draws, with the reason.
const OPERATIONS_EXEMPT: &[(&str, &[&str])] = &[
    (
        "they are of the whole cluster, and the operator sends them",
        &["/api/v1/cluster", "/api/v1/groups", "/api/v1/backup"],
    ),
    ("the auditor verifies the chain", &["/api/v1/audit/verify"]),
    ("a check after the faults uses tickets", &["/api/v1/watch/ticket"]),
    ("they have no replicated state", &["/health", "/metrics", "/openapi.json", "/swagger"]),
];
/// The same for single paths: the scan reads the audit log of all clients.
const PATHS_EXEMPT: &[&str] = &["/api/v1/audit", "/"];
/// The parameters that no user draws, with the reason.
const PARAMETERS_EXEMPT: &[(&str, &str)] = &[
    ("cursor", "it comes from the page before"),
    ("hop", "it comes from a redirect"),
    ("ticket", "a check after the faults uses tickets"),
    ("duplicates", "only imports use it"),
];

fn openapi_document() -> Value {
    let schedule = generate(1);
    Runtime::new().block_on(async move {
        let nodes = Vec::from_iter(1..=schedule.machines());
        let world = World::new(1, Trace::default(), &nodes, schedule.disk.clone(), schedule.network.clone());
        let cluster = Cluster::new(world, Arc::new(RealNodes), schedule);
        cluster.start(1);
        sleep(Duration::from_secs(1)).await;
        Plain::get("/openapi.json").send(&cluster, PLACE, 1, "").await.expect("the node serves").body
    })
}

/// The requests of many workloads, for a model with an entry and an API key.
fn drawn() -> Vec<Plain> {
    let (mut rng, mut model) = (stream(1, "drawn"), Model::new("modelled/u1".to_owned(), Setting::default()));
    let version = LogId::new(1, 1);
    let told = Answered {
        node: 1,
        status: StatusCode::OK,
        version: Some(version),
        session: None,
        etag: None,
        body: Value::Null,
    };
    let (op, credential) = (Op::Write(set(&(model.root().to_owned(), "k0".to_owned()), "")), Credential::Admin);
    let (id, freshness) = (String::new(), Freshness::Eventual);
    let first = Request { id, op, credential, idempotency_key: None, freshness, is_misspelt: false, is_head: false };
    model.judge(&first, &told).expect_err("the response is wrong, and the model has performed the write");
    let memory = Memory { last: Some((version, Some(version.to_string()))), repeatable: Vec::new() };
    let mut drawn = Vec::new();
    for _ in 0..30 {
        let mut workload = Workload::new(&mut rng, &model);
        for _ in 0..100 {
            let request = workload.request(&mut rng, "id".to_owned(), &model, &memory);
            drawn.push(http::to_http(&request, &mut rng).0);
        }
    }
    drawn
}

#[test]
fn every_operation_and_parameter_of_the_rest_api_is_drawn_or_exempt() {
    let (document, drawn, mut missing) = (openapi_document(), drawn(), BTreeSet::new());
    let is_exempt = |path: &str| {
        let mut prefixes = OPERATIONS_EXEMPT.iter().flat_map(|(_, prefixes)| *prefixes);
        PATHS_EXEMPT.contains(&path) || prefixes.any(|prefix| path.starts_with(prefix))
    };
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
                // Another law checks the ETags of lists.
                let is_list = ["/api/v1/config/{namespace}", "/api/v1/namespaces"].contains(&template.as_str());
                let is_exempt =
                    PARAMETERS_EXEMPT.iter().any(|(exempt, _)| *exempt == name) || (is_list && name.starts_with("If-"));
                if parameter["in"] != "path" && !is_exempt && !sent.iter().any(has) {
                    missing.insert(format!("{name} of {method} {template}"));
                }
            }
        }
    }
    assert!(missing.is_empty(), "draw these in draw.rs and http.rs, or say why they are exempt: {missing:#?}");
}
