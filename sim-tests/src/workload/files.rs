//! The options of requests about references, documents and nested files.

use std::collections::BTreeSet;

use axum::http::Method;
use rand::RngExt;
use serde_json::{Value, json};

use super::REVIEWED;
use super::draw::{Draw, Drawn, escaped};
use crate::model::JOINED;
use crate::plain::Plain;
use crate::schedule::Share;

/// Keys that nest. Some collide in a nested file, in an indexed one, or as variables.
const NESTED_KEYS: [&str; 9] =
    ["db", "db.url", "db.url", "db-url", "db.pool", "db.pool.size", "db.pool.idle", "db.hosts[0]", "db/k2/id"];
/// Larger values have one reference at most, so that a chain does not double them again and again.
const DOUBLED_BYTES_MAX: u64 = 5_000;

/// Parameters, each with the option that sets it.
const RESOLVE: (&str, Share) = ("resolve", Share::Resolve);
const REQUIRED: (&str, Share) = ("required", Share::MustExist);
const DUPLICATES: (&str, Share) = ("duplicates", Share::Duplicates);
const DRY_RUN: (&str, Share) = ("dryRun", Share::DraftDryRun);

impl Draw<'_> {
    /// Sometimes lets a request of any kind be about a key that nests.
    pub(super) fn prefer_nested_key(&mut self) {
        if self.has_option(Share::NestedKey) {
            self.name.1 = self.pick(&NESTED_KEYS).to_owned();
        }
    }

    /// Adds what the features of a run bring to the body of a set.
    pub(super) fn varied(&mut self, mut content: Value) -> Value {
        if self.has_option(Share::Document) && !self.name.1.starts_with(REVIEWED) {
            let (value_type, value) = self.document();
            content["type"] = value_type.into();
            content["value"] = value.into();
        }
        if self.name.1.contains('.') && self.has_option(Share::NestedKey) {
            content["labels"] = json!({ JOINED: self.pick(&["1", "1", "2", "1,2", "0", ""]) });
        }
        if self.has_option(Share::NeverPromoted) {
            content["labels"] = json!({ "promote": "never" });
        }
        content = self.with_secrecy(content);
        let is_string = content["type"].is_null() || content["type"] == "string";
        if is_string && self.has_option(Share::Reference) {
            content["value"] =
                format!("{}/{}", content["value"].as_str().unwrap_or_default(), self.references()).into();
        }
        content
    }

    /// A type and a document. Two documents have much in common, so that a patch is shorter than a replacement.
    fn document(&mut self) -> (&'static str, String) {
        let number = self.pick(&[0, 1, 25]);
        let mut document = json!({ "note": "n".repeat(self.pick(&[0, 200, 200])) });
        let members = [
            ("url", self.pick(&[json!("u"), json!("u"), json!("${k0}"), Value::Null])),
            ("hosts", Value::from_iter(["a", "b", "c"].into_iter().take(self.pick(&[0, 1, 3])))),
            ("pool", self.pick(&[json!({ "size": number }), json!({ "size": number, "a/b~c": true }), json!({})])),
        ];
        for (name, value) in members {
            if !self.one_in(3) {
                document[name] = value;
            }
        }
        match self.rng.random_range(0..12) {
            0 => ("json", "null".to_owned()),
            1 => ("json", json!([number, [number]]).to_string()),
            2 | 3 => ("json", format!(r#"{{"number": 7, "number": {number}}}"#)),
            4 | 5 => ("yaml", document.to_string()),
            _ => ("json", document.to_string()),
        }
    }

    /// The end of a value. Most references can be resolved, because one that cannot fails a whole list.
    fn references(&mut self) -> String {
        let key = self.referred_key();
        match (self.rng.random_range(0..24), key) {
            (0, _) => format!("${{{}}}", self.other_name().1),
            (1, _) => self.pick(&["${k0:default}", "${missing:${k0}}", "${k0"]).to_owned(),
            (2 | 3, Some(key)) => format!("\\${{{key}}}/"),
            (4..8, Some(key)) if self.workload.value_bytes <= DOUBLED_BYTES_MAX => {
                format!("${{{key}}}/${{{}}}", self.referred_key().unwrap_or_else(|| key.clone()))
            }
            (8, Some(key)) => format!("${{missing:-${{{key}:}}}}"),
            (9, Some(key)) => format!("${{{key}:-${{missing:{{}}}}}}"),
            (10 | 11, Some(key)) => format!("${{{key}:http://h:80}}"),
            (12, Some(key)) => format!("${{{key}:?required}}"),
            (13.., Some(key)) => format!("${{{key}}}"),
            _ => "$${k0}".to_owned(),
        }
    }

    /// A key that the namespace has had, or sometimes any other one. It is less than the own key, which makes no cycle.
    fn referred_key(&mut self) -> Option<String> {
        let is_any = self.one_in(4);
        let (own, own_key) = &self.name;
        let names = self.memory.revisions.keys().filter(|(namespace, _)| is_any || namespace == own);
        let keys = BTreeSet::from_iter(names.map(|(_, key)| key).filter(|key| !key.is_empty() && *key < own_key));
        self.recent(&Vec::from_iter(keys)).cloned()
    }

    /// Asks for a file, sometimes with a layout.
    pub(super) fn formatted(&mut self, list: Plain, flat: &'static str) -> Plain {
        if !self.has_option(Share::Layout) {
            return list.asking("format", [flat]);
        }
        let format = self.pick(&["json", "yaml", "toml", "properties"]);
        // With a mistake, it has the options of another format.
        let is_indexed = (format == "properties") != self.has(Share::Extreme);
        let file = list.asking("format", [format]);
        if is_indexed {
            return file.asking("indexed", [true]);
        }
        let separator = self.pick(&[None, None, Some("."), Some("/"), Some("-")]);
        let says_nested = format != "toml" || self.one_in(2);
        file.asking("nested", says_nested.then_some(true)).asking("separator", separator.map(escaped))
    }

    /// Adds `resolve` and `required` to a read, or `duplicates` and `dryRun` to a write.
    pub(super) fn with_file_options(&mut self, mut drawn: Drawn) -> Drawn {
        let url = drawn.plain.path.clone();
        let path = url.split('?').next().unwrap_or_default();
        let parts = Vec::from_iter(path.split('/').skip(3));
        let options: &[_] = match (&drawn.plain.method, &parts[..]) {
            (&Method::GET, ["config", .., "history"]) => &[],
            (&Method::GET, ["config", _]) => &[RESOLVE, REQUIRED],
            (&Method::GET, ["config", ..]) => &[RESOLVE],
            (&Method::GET, ["instances", _]) if drawn.plain.body.is_some() => &[RESOLVE],
            (&Method::POST, ["txn"]) | (&Method::PUT, ["changes", _]) => &[DUPLICATES],
            (&Method::POST, ["changes"]) => &[DUPLICATES, DRY_RUN],
            (&Method::PUT, ["namespaces", _]) => &[DRY_RUN],
            _ => &[],
        };
        for (parameter, share) in options {
            if self.has_option(*share) {
                drawn.plain = drawn.plain.asking(parameter, [true]);
            }
        }
        drawn
    }
}
