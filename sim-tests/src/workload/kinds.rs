//! All kinds of requests. A new one is a row here, its form in `model/parse.rs`, and its meaning in the model.

use std::collections::BTreeSet;

use confman_core::model::SeriesId;
use serde_json::{Value, json};

use super::draw::{Draw, escaped};
use super::routines::ROUTINE_KINDS;
use super::{
    CONSUL_KINDS, PARENT_KINDS, PLAN_KINDS, REVIEW_KINDS, REVIEWED, ROLLOUT_KINDS, SECRET_KINDS, SPRING_KINDS,
};
use crate::model::ADMIN;
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Share};

/// The name in a schedule, the usual weight, and how to draw it.
pub type Kind = (&'static str, u32, fn(&mut Draw<'_>) -> Plain);

pub const WATCH: &str = "watch";
/// Repeats the write of the operation whose ID is its key. If that had no idempotency key, it reads its audit events.
pub const AGAIN: &str = "again";
/// Only looks have these kinds.
const LOOK_KINDS: &[Kind] = &[(AGAIN, 0, |d| Plain::get(d.of("audit")))];

pub const KINDS: &[Kind] = &[
    ("set", 16, |d| {
        let content = d.content();
        let is_plain = content["type"].is_null() && content["labels"].is_null() && d.one_in(4);
        let is_plain = is_plain && content["secret"].is_null();
        let plain = Plain::put(d.entry(), if is_plain { content["value"].clone() } else { content });
        d.conditional(plain, d.name.clone())
    }),
    ("delete", 4, |d| {
        let plain = Plain::delete(d.entry());
        d.conditional(plain, d.name.clone())
    }),
    ("rollBack", 2, |d| {
        let own = d.revision(&d.name.clone()).filter(|_| !d.one_in(6));
        let body = json!({ "revision": own.unwrap_or_else(|| d.version()).to_string() });
        d.conditional(Plain::post(d.below("rollback"), Some(body)), d.name.clone())
    }),
    ("txn", 5, |d| Plain::post("/api/v1/txn", Some(d.txn()))),
    ("setNamespace", 1, |d| {
        let body = json!({ "description": d.text(0, 4_096), "owner": d.text(1, 256) });
        d.conditional(Plain::put(d.of("namespaces"), body), (d.name.0.clone(), String::new()))
    }),
    ("deleteNamespace", 2, |d| d.conditional(Plain::delete(d.of("namespaces")), (d.name.0.clone(), String::new()))),
    // Often lower than what is used already.
    ("setQuota", 1, |d| {
        let (entries, bytes) = (d.size(), d.size() * d.workload.value_bytes.max(20) / 2);
        let body = json!({ "maxEntries": (!d.one_in(3)).then_some(entries), "maxBytes": d.one_in(2).then_some(bytes) });
        Plain::put(d.of_a_parent("quotas"), body)
    }),
    ("deleteQuota", 1, |d| Plain::delete(d.of_a_parent("quotas"))),
    ("createKey", 2, |d| {
        let (principal, expires_at) = (d.one_in(4).then_some("shared"), d.one_in(6).then(|| d.soon()).flatten());
        let body =
            json!({ "name": d.api_key(), "principal": principal, "grants": d.grants(), "expiresAt": expires_at });
        Plain::post("/api/v1/keys", Some(body))
    }),
    ("rotateKey", 1, |d| {
        let body = json!({ "keepOld": d.pick(&[None, None, Some("1s"), Some("3000d")]) });
        Plain::post(format!("/api/v1/keys/{}/rotate", d.api_key()), Some(body))
    }),
    ("revokeKey", 1, |d| Plain::delete(format!("/api/v1/keys/{}", d.api_key()))),
    ("get", 8, |d| {
        let plain = Plain::get(d.entry()).asking("at", d.past());
        let plain = match d.pick(&[0, 0, 0, 0, 0, 0, 1, 2]) {
            0 => plain,
            1 => plain.asking("format", ["raw"]),
            _ => plain.with("accept", "text/plain"),
        };
        d.conditional(plain, d.name.clone())
    }),
    ("list", 4, |d| {
        let fields = d.one_in(6).then(|| d.pick(&["key", "key,value,labels", "revision,version"]));
        let plain = d.filtered().asking("fields", fields).asking("limit", d.limit());
        d.conditional(plain, d.name.clone())
    }),
    ("file", 2, |d| {
        let format =
            if d.has_option(Share::Format) { d.pick(&["yaml", "env", "dotenv", "properties"]) } else { "json" };
        let list = d.filtered();
        d.formatted(list, format)
    }),
    ("history", 2, |d| Plain::get(d.below("history")).asking("limit", d.limit())),
    ("diff", 2, |d| {
        Plain::get(d.of("diff")).asking("from", [d.moment()]).asking("to", d.past()).asking("limit", d.limit())
    }),
    (WATCH, 2, |d| {
        let from = (!d.one_in(4)).then(|| d.position());
        let plain = Plain::get("/api/v1/watch").asking("namespace", (!d.one_in(3)).then(|| escaped(&d.name.0)));
        let plain = plain.asking("prefix", d.prefix());
        d.watching(plain, from)
    }),
    ("audit", 2, |d| {
        let path = if d.one_in(3) { "/api/v1/audit".to_owned() } else { d.of("audit") };
        let is_effective = !path.ends_with("/audit") && d.has_option(Share::Teams);
        let plain = Plain::get(path)
            .asking("effective", is_effective.then_some(true))
            .asking("limit", d.limit().map(|limit| limit.min(30)).filter(|limit| *limit > 0));
        if d.has_option(Share::Series) && d.one_in(2) {
            return plain.asking("series", [SeriesId::of(ADMIN, "first")]);
        }
        if !d.has_option(Share::Teams) {
            return plain;
        }
        let [since, until] = [4, 2].map(|n| d.recent(&d.memory.times).filter(|_| d.one_in(n)));
        let filters =
            [("actor", "KEY"), ("key", "K1"), ("action", "config"), ("action", "config.set"), ("override", "true")];
        let (name, value) = d.pick(&filters);
        plain.asking(name, d.one_in(2).then_some(value)).asking("since", since).asking("until", until)
    }),
    ("compare", 1, |d| {
        let plain = Plain::get(d.of("diff")).asking("against", [escaped(d.pick(&NAMESPACES[..d.workload.namespaces]))]);
        plain.asking("from", d.past()).asking("to", d.past()).asking("limit", d.limit())
    }),
    ("recent", 1, |d| {
        let own = d.name.0.clone();
        let top = d.pick(&[None, None, Some(own.as_str()), own.split('/').next()]).map(escaped);
        let since = d.recent(&d.memory.times).filter(|_| d.one_in(3));
        Plain::get("/api/v1/recent").asking("namespace", top).asking("since", since).asking("limit", d.limit())
    }),
    ("search", 1, |d| {
        let text = d.extreme(256).map_or_else(
            || d.pick(&["K", "k1", "db", "C1-", "VVV", "1", "secret", "."]).to_owned(),
            |length| "v".repeat(length),
        );
        Plain::get("/api/v1/search").asking("q", [text]).asking("limit", d.limit())
    }),
    ("namespace", 1, |d| d.conditional(Plain::get(d.of("namespaces")), (d.name.0.clone(), String::new()))),
    ("namespaces", 2, |d| {
        let query = d.pick(&["", "", "?related=a%2Fx%2Cb", "?prefix=a", "?prefix=a%2F", "?prefix=a%2Fx", "?prefix=b"]);
        let plain = Plain::get(format!("/api/v1/namespaces{query}")).asking("limit", d.limit());
        d.conditional(plain, (d.name.0.clone(), String::new()))
    }),
    ("quota", 1, |d| Plain::get(d.of_a_parent("quotas"))),
    ("quotas", 1, |_| Plain::get("/api/v1/quotas")),
    ("key", 1, |d| Plain::get(format!("/api/v1/keys/{}", d.api_key()))),
    ("keys", 1, |_| Plain::get("/api/v1/keys")),
];

pub fn all_kinds() -> impl Iterator<Item = &'static Kind> {
    let all = [KINDS, REVIEW_KINDS, ROLLOUT_KINDS, PARENT_KINDS, SECRET_KINDS, CONSUL_KINDS, SPRING_KINDS, PLAN_KINDS];
    let more = [super::ERASURE_KINDS, super::GRANT_KINDS, super::HOOK_KINDS, super::TICKET_KINDS, ROUTINE_KINDS];
    all.into_iter().chain(more).flatten().chain(LOOK_KINDS)
}

pub fn kind_named(name: &str) -> Option<&'static Kind> {
    all_kinds().find(|kind| kind.0 == name)
}

impl Draw<'_> {
    /// The body of a set.
    pub(super) fn content(&mut self) -> Value {
        let number = self.pick(&[0, 1, 25, 1_000_003]);
        let mut content = match self.pick(&[0, 1, 2, 3, 4]) {
            _ if self.name.1.starts_with(REVIEWED) || self.has_option(Share::Small) => self.reviewed_content(),
            0 | 1 if self.has_option(Share::SameKeys) => self.reviewed_content(),
            _ if !self.has(Share::Type) => json!({ "value": self.value() }),
            0 => json!({ "type": "number", "value": number.to_string() }),
            1 => json!({ "type": self.pick(&["json", "json", "yaml"]), "value": format!("{{\"number\": {number}}}") }),
            2 => json!({ "type": "boolean", "value": (number % 2 == 0).to_string() }),
            3 => json!({ "type": "string", "value": number.to_string() }),
            _ => json!({ "value": "é\"\n".repeat(self.pick(&[0, 1, 300])) }),
        };
        if self.has(Share::Label) {
            let names = ["env", "team"].into_iter().take(self.pick(&[0, 1, 1, 2]));
            content["labels"] =
                json!(serde_json::Map::from_iter(names.map(|it| (it.to_owned(), self.pick(&["prod", "test"]).into()))));
        }
        match self.pick(&[0, 1, 2, 3]) {
            0 if let Some(count) = self.extreme(16) => {
                content["labels"] = (0..count).map(|n| (format!("l{n}"), "")).collect()
            }
            1 if let Some(length) = self.extreme(64) => content["labels"] = json!({ "l".repeat(length): "" }),
            2 if let Some(length) = self.extreme(128) => content["labels"] = json!({ "l": "v".repeat(length) }),
            3 if self.has(Share::Extreme) => content["type"] = self.pick(&["number", "boolean", "json"]).into(),
            _ => {}
        }
        self.varied(content)
    }

    fn txn(&mut self) -> Value {
        let count = self.extreme(0).unwrap_or_else(|| self.pick(&[1, 2, 2, 3, 4]));
        let mut names = Vec::from_iter((0..count).map(|n| if n == 0 { self.name.clone() } else { self.other_name() }));
        let mut compared =
            Vec::from_iter([self.name.clone(), self.other_name()].into_iter().filter(|_| self.has(Share::Condition)));
        // Only this empties a namespace with more than a few entries.
        let clears = self.workload.keys <= 10 && self.one_in(8);
        if clears {
            names = (0..self.workload.keys).map(|key| (self.name.0.clone(), super::key_name(key))).collect();
        }
        if !self.has(Share::Extreme) {
            compared.dedup();
            let mut seen = BTreeSet::new();
            names.retain(|name| seen.insert(name.clone()));
        }
        let compare = Value::from_iter(compared.into_iter().map(|name| {
            let revision = self.expected(&name).filter(|_| !self.one_in(5)).map(|it| it.to_string());
            json!({ "namespace": name.0, "key": name.1, "revision": revision })
        }));
        let ops = names.into_iter().map(|(namespace, key)| {
            let deletes = clears || self.one_in(3);
            let mut op = if deletes { Value::Null } else { self.content() };
            (op["namespace"], op["key"]) = (json!(namespace), json!(key));
            json!({ if deletes { "delete" } else { "set" }: op })
        });
        json!({ "compare": compare, "ops": Value::from_iter(ops) })
    }

    fn grants(&mut self) -> Value {
        if self.has_option(Share::Spanning) {
            return self.spanning_grants();
        }
        let mut prefixes = vec![self.a_parent(), self.other_name().0];
        prefixes.truncate(self.pick(&[1, 1, 2]));
        prefixes.dedup();
        if self.one_in(10) {
            prefixes[0].clear();
        }
        let mut roles = ["reader", "writer", "writer", "writer", "publisher", "admin", "admin"];
        if self.is_in_routine() {
            // The key often has to approve.
            roles[2..4].fill("publisher");
        }
        let grant =
            |prefix: String| json!({ "role": self.pick(&roles), "prefix": Some(prefix).filter(|it| !it.is_empty()) });
        prefixes.into_iter().map(grant).collect()
    }

    /// A list of the namespace.
    fn filtered(&mut self) -> Plain {
        let labels =
            self.has(Share::Label).then(|| self.pick::<&[_]>(&[&["env"], &["env:prod"], &["env:test", "team"]]));
        let value_type = (self.has(Share::Type) && self.one_in(2)).then(|| self.pick(&["string", "number", "json"]));
        let plain = Plain::get(self.of("config")).asking("prefix", self.prefix()).asking("at", self.past());
        plain.asking("type", value_type).asking("label", labels.unwrap_or_default())
    }
}
