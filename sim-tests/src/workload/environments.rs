//! The kinds and options of requests about parents and secrets.

use axum::http::Method;
use serde_json::{Value, json};

use super::draw::{Draw, Drawn};
use super::kinds::Kind;
use crate::confidential::MARK;
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Share};

pub const PARENT_KINDS: &[Kind] = &[
    ("setParents", 6, |d| {
        // Mostly those that come later, so that few make a cycle.
        let all = &NAMESPACES[..d.workload.namespaces];
        let later = all.iter().position(|own| *own == d.name.0).filter(|_| !d.one_in(4)).map_or(0, |own| own + 1);
        let mut parents = Vec::new();
        for _ in (0..d.pick(&[0, 1, 1, 1, 2, 3])).filter(|_| later < all.len()) {
            parents.extend(Some(d.pick(&all[later..])).filter(|parent| !parents.contains(parent)));
        }
        let body = json!({ "parents": parents, "description": d.one_in(4).then_some(d.id) });
        d.conditional(Plain::put(d.of("namespaces"), body), (d.name.0.clone(), String::new()))
    }),
    // The other namespaces are seldom empty, and so seldom deleted.
    ("shortLived", 3, |d| {
        let path = format!("/api/v1/namespaces/{}%2Fshort", &d.name.0[..1]);
        let parents = Vec::from_iter(d.one_in(2).then(|| d.name.0.clone()));
        if d.one_in(2) { Plain::delete(path) } else { Plain::put(path, json!({ "parents": parents })) }
    }),
];

pub const SECRET_KINDS: &[Kind] = &[("rotateKeyring", 1, |d| {
    Plain::post("/api/v1/keyring/rotate", None).asking("force", d.one_in(2).then_some(true))
})];

impl Draw<'_> {
    /// Sometimes makes the body of a set that of a secret, or says that it is plain.
    pub(super) fn with_secrecy(&mut self, mut content: Value) -> Value {
        if self.has_option(Share::Sealed) {
            let is_secret = !self.one_in(4);
            content["secret"] = is_secret.into();
            if is_secret && content["type"].is_null() {
                content["value"] = format!("{MARK}{}", self.value()).into();
            }
        }
        content
    }

    /// Adds the options of a read, or the right to secrets of a new API key.
    pub(super) fn with_environment_options(&mut self, mut drawn: Drawn) -> Drawn {
        let (path, is_read) = (drawn.plain.path.clone(), drawn.plain.method == Method::GET);
        match path.split(['/', '?']).nth(3) {
            _ if !self.workload.has_environments() => {}
            Some(of @ ("config" | "diff" | "watch")) if is_read => {
                let has_namespace =
                    if of == "watch" { path.contains("namespace=") } else { !path.contains("/history") };
                let (is_effective, is_masked) = (has_namespace && self.has(Share::Effective), self.has(Share::Masked));
                // A file is effective by default, from level 7 on.
                let is_own = !is_effective && of == "config" && path.contains("format=") && self.one_in(3);
                drawn.plain = drawn.plain.asking("effective", (is_effective || is_own).then_some(is_effective));
                drawn.plain = drawn.plain.asking("reveal", is_masked.then_some(false));
            }
            Some("namespaces") if !is_read => {
                drawn.plain = drawn.plain.asking("override", self.one_in(10).then_some(self.id))
            }
            _ if let Some(body) = drawn.plain.body.as_mut().filter(|_| path == "/api/v1/keys" && self.one_in(2)) => {
                body["secrets"] = json!([if self.one_in(5) { "*".to_owned() } else { self.other_name().0 }]);
            }
            _ => {}
        }
        drawn
    }
}
