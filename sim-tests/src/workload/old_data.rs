//! The writes of a release that is older than the previous one, to the namespaces and keys of the workload.

use std::collections::BTreeMap;

use confman_core::base::Level;
use confman_core::model::{Content, Key, Labels, Limits, Namespace, Op, Settings, Txn, TxnOp, ValueType, Write};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::json;

use super::draw::{escaped, key_name};
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Workload};

/// More than any workload has, so that the quota only counts.
const QUOTA_ENTRIES: u64 = 1_000_000;

/// A write in two forms, because no node of this version serves requests at an old level.
pub struct OldWrite {
    /// The request, for the model.
    pub plain: Plain,
    /// What a node of the old release has proposed for it.
    pub write: Write,
}

impl OldWrite {
    /// Draws a write that fits a format level. `value` is one that no other write has.
    pub fn draw(rng: &mut StdRng, workload: &Workload, level: Level, value: &str) -> OldWrite {
        loop {
            let (plain, op) = draw_any(rng, workload, value);
            let write = Write::from(op);
            if write.level() <= level {
                return OldWrite { plain, write };
            }
        }
    }
}

fn draw_any(rng: &mut StdRng, workload: &Workload, value: &str) -> (Plain, Op) {
    let (path, name) =
        (NAMESPACES[rng.random_range(0..workload.namespaces)], key_name(rng.random_range(0..workload.keys)));
    let entry_url = format!("/api/v1/config/{path}/-/{}", escaped(&name).replace("%2F", "/"));
    let namespace_url = format!("/api/v1/namespaces/{}", escaped(path));
    let (namespace, key, content) = (parse_namespace(path), parse_key(&name), Content::new(value, ValueType::String));
    match rng.random_range(0..10) {
        0 => (Plain::delete(entry_url), Op::Delete { namespace, key }),
        1 => {
            let plain = Plain::put(namespace_url, json!({ "description": value, "owner": "old" }));
            (plain, Op::SetNamespace { namespace, description: value.to_owned(), owner: "old".to_owned() })
        }
        2 => {
            let other = key_name(rng.random_range(0..workload.keys));
            let mut shown = vec![json!({ "set": { "namespace": path, "key": name, "value": value } })];
            let mut ops = vec![TxnOp::Set { namespace: namespace.clone(), key, content }];
            if other != name {
                shown.push(json!({ "delete": { "namespace": path, "key": other } }));
                ops.push(TxnOp::Delete { namespace, key: parse_key(&other) });
            }
            let txn = Txn::new(Vec::new(), ops).expect("its keys differ");
            (Plain::post("/api/v1/txn", Some(json!({ "ops": shown }))), Op::Txn(txn))
        }
        3 => {
            let labels = BTreeMap::from([("age".to_owned(), "old".to_owned())]);
            let plain = Plain::put(entry_url, json!({ "value": value, "labels": labels }));
            let labels = Some(Labels::try_from(labels).expect("the label is valid"));
            (plain, Op::Set { namespace, key, content: Content { labels, ..content } })
        }
        4 if workload.mix.contains_key("setQuota") => {
            let plain = Plain::put(format!("/api/v1/quotas/{}", escaped(path)), json!({ "maxEntries": QUOTA_ENTRIES }));
            (plain, Op::SetQuota { prefix: namespace, limits: Limits { entries: Some(QUOTA_ENTRIES), bytes: None } })
        }
        5 | 6 if workload.first_parents && workload.namespaces > 1 && path == NAMESPACES[0] => {
            let plain = Plain::put(namespace_url, json!({ "parents": [NAMESPACES[1]] }));
            let parents = Some(vec![parse_namespace(NAMESPACES[1])]);
            (plain, Op::Settings(Box::new(Settings { namespace, description: None, owner: None, parents })))
        }
        _ => (Plain::put(entry_url, json!({ "value": value })), Op::Set { namespace, key, content }),
    }
}

fn parse_namespace(path: &str) -> Namespace {
    Namespace::parse(path).expect("the namespaces of a workload are valid")
}

fn parse_key(name: &str) -> Key {
    Key::parse(name).expect("the keys of a workload are valid")
}
