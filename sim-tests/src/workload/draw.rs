//! Draws a request with the options that all kinds have. Where the API has several forms with the same meaning, one is
//! drawn too.

use std::time::Duration;

use axum::http::Method;
use confman_core::base::{LogId, WallTime};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::credentials::TICKET;
use super::grants::NAMES;
use super::{AGAIN, Memory, PLAN_KINDS, Session, WATCH, kind_named};
use crate::confidential::ADMIN_KEY;
use crate::model::{Name, is_within};
use crate::plain::Plain;
use crate::schedule::{NAMESPACES, Share, Workload};

/// Half of the draws from a list take one of this many last items.
const RECENT: usize = 4;
/// The beginning of the paths of Consul's KV API, which has none of these options.
pub(super) const CONSUL: &str = "/v1/kv/";

/// All that a request is drawn from.
pub struct Draw<'a> {
    pub rng: &'a mut StdRng,
    pub workload: &'a Workload,
    pub memory: &'a Memory,
    /// The ID of the operation. Values begin with it.
    pub id: &'a str,
    /// The entry that the request is about, or whose namespace.
    pub name: Name,
}

/// A request that can be sent again, also by another client.
#[derive(Clone, Debug)]
pub struct Drawn {
    pub name: Name,
    pub plain: Plain,
    pub secret: String,
    pub idempotency_key: Option<String>,
}

/// The key with this number. Some have a slash, and some have brackets.
pub fn key_name(number: u64) -> String {
    match number % 12 {
        2 | 7 => format!("db/k{number}"),
        5 => format!("routes[{number}].id"),
        _ => format!("k{number}"),
    }
}

pub(super) fn escaped(name: &str) -> String {
    name.replace('/', "%2F").replace('[', "%5B").replace(']', "%5D")
}

impl Drawn {
    /// Whether it writes entries or parents, or is a step of a change request.
    pub(super) fn may_change_values(&self) -> bool {
        let Plain { method, path, .. } = &self.plain;
        let is_of = |resource| path.starts_with(&format!("/api/v1/{resource}"));
        let is_write = *method != Method::GET && ["config", "txn", "changes"].into_iter().any(is_of);
        is_write || (*method == Method::PUT && is_of("namespaces"))
    }
}

impl Draw<'_> {
    /// A request of this kind, or an earlier one again.
    pub fn request(&mut self, kind: &str) -> Drawn {
        let is_named = |write: &&Drawn| kind == AGAIN && write.idempotency_key.as_ref() == Some(&self.name.1);
        if let Some(write) = self.memory.repeatable.iter().find(is_named) {
            return write.clone();
        }
        self.prefer_nested_key();
        self.prefer_reviewed_key();
        self.prefer_shared_namespace(kind);
        let is_plan = PLAN_KINDS.iter().any(|(name, ..)| *name == kind);
        let is_usual = !is_plan && !["consulSet", "consulDelete", "spring", "ticket", "names"].contains(&kind);
        if is_usual {
            self.stretch_name();
        }
        let draw = kind_named(kind).expect("a schedule has only known kinds").2;
        let drawn = Drawn { plain: draw(self), name: self.name.clone(), secret: self.secret(), idempotency_key: None };
        let drawn = self.with_types(drawn);
        if !is_usual {
            return drawn;
        }
        let drawn = if kind == WATCH { self.with_ticket(drawn) } else { drawn };
        let drawn = self.with_review_options(drawn);
        let drawn = self.with_file_options(drawn);
        let drawn = self.with_environment_options(drawn);
        let drawn = self.with_series(drawn);
        let mut drawn = self.with_default_stages(drawn);
        if self.has(Share::Extreme) && self.one_in(3) {
            match &mut drawn.plain.body {
                Some(Value::Object(members)) if self.one_in(2) => drop(members.insert("typo".to_owned(), 1.into())),
                _ => drawn.plain = drawn.plain.asking("typo", [1]),
            }
        }
        if drawn.plain.method == Method::GET {
            let cached = self.has(Share::Cache).then(|| self.recent(&self.memory.cached)).flatten();
            return cached
                .map_or(drawn, |(read, etag)| Drawn { plain: read.plain.with("if-none-match", etag), ..read });
        }
        let takes_key = !["/api/v1/quotas", "/api/v1/key", "/api/v1/policies", "/api/v1/hooks", "/api/v1/grants"]
            .iter()
            .any(|path| drawn.plain.path.starts_with(path));
        drawn.idempotency_key =
            self.has(if takes_key { Share::IdempotencyKey } else { Share::Extreme }).then(|| self.id.to_owned());
        match self.has(Share::Repeat).then(|| self.recent(&self.memory.repeatable)).flatten() {
            Some(earlier) if self.one_in(4) => Drawn { idempotency_key: earlier.idempotency_key, ..drawn },
            Some(earlier) if self.one_in(4) => Drawn { secret: drawn.secret, ..earlier },
            earlier => earlier.unwrap_or(drawn),
        }
    }

    /// Adds the credential, the idempotency key, and what the session requires.
    pub fn complete(&mut self, drawn: &Drawn, session: &Session) -> Plain {
        let mut plain = drawn.plain.clone();
        if self.has_option(Share::Gzip) {
            // A small body is compressed only for a client that refuses a plain one.
            plain = plain.with("accept-encoding", self.pick(&["gzip", "gzip, identity;q=0"]));
        }
        if plain.path.starts_with(CONSUL) {
            return self.with_consul_token(plain, &drawn.secret);
        }
        if plain.path.starts_with("/spring/") && self.has_form(Share::SpringForms, 2) {
            return self.with_password(plain, &drawn.secret);
        }
        if !drawn.secret.is_empty() {
            plain = plain.with_key(&drawn.secret, self.one_in(2));
        }
        if plain.path.starts_with("/spring/") || [TICKET, NAMES].contains(&plain.path.as_str()) {
            return plain;
        }
        if let Some(key) = &drawn.idempotency_key {
            plain = plain.with("idempotency-key", if self.one_in(2) { format!("\"{key}\"") } else { key.clone() });
        }
        let mut least = session.version.filter(|_| self.has(Share::Session));
        if let Some(token) = session.token.as_ref().filter(|_| least.is_some() && !self.one_in(4)) {
            plain = plain.with("x-confman-session", token);
            // An older version must not replace the session.
            if plain.method == Method::GET && least.is_some_and(|version| version.index.0.is_multiple_of(2)) {
                plain = plain.asking("minVersion", session.first);
            }
            least = None;
        }
        if plain.method != Method::GET {
            return plain;
        }
        // The version of a write that was lost with its leader.
        let least = least.map(|it| if self.has(Share::Extreme) { LogId::new(it.term.0 + 1, it.index.0) } else { it });
        let linearizable = self.has(Share::Linearizable).then(|| "linearizable".to_owned());
        for (header, parameter, value) in [
            ("x-confman-min-version", "minVersion", least.map(|version| version.to_string())),
            ("x-confman-consistency", "consistency", linearizable),
        ] {
            plain = match value {
                Some(value) if self.one_in(2) => plain.with(header, value),
                value => plain.asking(parameter, value),
            };
        }
        if plain.body.is_some() {
            plain.method = Method::POST;
        } else if self.has(Share::Head) && plain.listens.is_none() {
            plain.method = Method::HEAD;
        }
        plain
            .asking("timeout", self.one_in(4).then_some("300ms"))
            .asking("onStale", self.one_in(6).then_some("redirect"))
    }

    /// A long poll or a stream from a position.
    pub fn watching(&mut self, plain: Plain, from: Option<String>) -> Plain {
        let mut plain = match from {
            Some(from) if self.one_in(2) => plain.with("last-event-id", from),
            from => plain.asking("from", from),
        };
        let longest_ms = self.workload.watch_ms.unwrap_or(2_000);
        let wait = Duration::from_millis(self.pick(&[0, 100, 100, longest_ms]));
        plain.patience = wait + Duration::from_millis(longest_ms * 3 / 2);
        if wait.is_zero() || self.one_in(2) {
            return plain.asking("wait", [format!("{}ms", wait.as_millis())]);
        }
        plain.listening(wait)
    }

    pub fn has(&mut self, share: Share) -> bool {
        self.workload.has(share, self.rng)
    }

    pub(super) fn has_option(&mut self, share: Share) -> bool {
        self.workload.has_option(share, self.rng)
    }

    pub fn one_in(&mut self, count: u32) -> bool {
        self.rng.random_ratio(1, count)
    }

    pub(super) fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(self.rng).expect("there are choices").clone()
    }

    pub(super) fn recent<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        let first = self.pick(&[0, all.len().saturating_sub(RECENT)]);
        all[first..].choose(self.rng).cloned()
    }

    /// Sometimes this limit, or one more.
    pub(super) fn extreme(&mut self, limit: usize) -> Option<usize> {
        self.has(Share::Extreme).then(|| limit + self.pick(&[0, 1]))
    }

    fn stretch_name(&mut self) {
        match self.pick(&[0, 1, 2, 3]) {
            0 if let Some(length) = self.extreme(512) => self.name.1 = "k".repeat(length),
            1 if let Some(length) = self.extreme(64) => self.name.0 += &format!("/{}", "n".repeat(length)),
            2 if let Some(depth) = self.extreme(8) => {
                self.name.0 += &"/d".repeat(depth - self.name.0.split('/').count())
            }
            _ => {}
        }
    }

    /// Mostly one that covers the namespace. It may have ended.
    fn secret(&mut self) -> String {
        if let Some(secret) = self.own_secret() {
            return secret;
        }
        if self.has_option(Share::Token) {
            return self.token_of_team().unwrap_or_else(|| self.token());
        }
        let (all, any) = (&self.memory.secrets, self.one_in(5));
        let newest = all.iter().rev().filter(|(_, prefix)| any || is_within(&self.name.0, prefix)).take(RECENT);
        match Vec::from_iter(newest).choose(self.rng) {
            _ if self.has(Share::Extreme) && self.one_in(3) => format!("cfm_{:064}", 0),
            Some((secret, _)) if self.has(Share::Secret) => secret.clone(),
            _ => ADMIN_KEY.to_owned(),
        }
    }

    /// Mostly in the same namespace.
    pub(super) fn other_name(&mut self) -> Name {
        let namespace = self.pick(&NAMESPACES[..self.workload.namespaces]).to_owned();
        let key = key_name(self.rng.random_range(0..self.workload.keys));
        (if self.one_in(3) { namespace } else { self.name.0.clone() }, key)
    }

    /// The namespace, or the one above it.
    pub(super) fn a_parent(&mut self) -> String {
        let goes_up = self.one_in(if self.is_in_routine() { 10 } else { 3 });
        self.name.0.rsplit_once('/').filter(|_| goes_up).map_or(&*self.name.0, |(parent, _)| parent).to_owned()
    }

    pub(super) fn of(&self, resource: &str) -> String {
        format!("/api/v1/{resource}/{}", escaped(&self.name.0))
    }

    pub(super) fn of_a_parent(&mut self, resource: &str) -> String {
        format!("/api/v1/{resource}/{}", escaped(&self.a_parent()))
    }

    pub(super) fn below(&self, part: &str) -> String {
        format!("{}/{}/{part}", self.of("config"), escaped(&self.name.1))
    }

    pub(super) fn entry(&mut self) -> String {
        match self.one_in(2) {
            true => format!("{}/{}", self.of("config"), escaped(&self.name.1)),
            false => format!("/api/v1/config/{}/-/{}", self.name.0, escaped(&self.name.1).replace("%2F", "/")),
        }
    }

    pub(super) fn api_key(&mut self) -> String {
        if self.is_in_routine() {
            return self.own_api_key();
        }
        format!("key{}", self.rng.random_range(0..3))
    }

    pub fn prefix(&mut self) -> Option<&'static str> {
        self.one_in(3).then(|| self.pick(&["k", "k1", "k1", "db/", "z"]))
    }

    pub(super) fn value(&mut self) -> String {
        format!("{}|{}", self.id, "v".repeat(self.rng.random_range(0..=self.workload.value_bytes as usize)))
    }

    pub(super) fn text(&mut self, least: usize, most: usize) -> String {
        let length = self.extreme(most).or(self.extreme(least).map(|length| length.saturating_sub(1)));
        "t".repeat(length.unwrap_or_else(|| self.rng.random_range(least..9)))
    }

    /// Around the number of entries of a namespace.
    pub(super) fn size(&mut self) -> u64 {
        self.rng.random_range(0..=2 * self.workload.keys.min(50))
    }

    /// Of the items on a page.
    pub(super) fn limit(&mut self) -> Option<usize> {
        self.extreme(1_000).or(self.pick(&[None, Some(1), Some(1), Some(3), Some(10), Some(1_000)]))
    }

    /// A time some seconds after the last change.
    pub(super) fn soon(&mut self) -> Option<String> {
        self.in_ms(&[3_000, 6_000, 15_000])
    }

    /// A time after the last change, by one of these numbers of milliseconds.
    pub(super) fn in_ms(&mut self, choices: &[u64]) -> Option<String> {
        Some(self.memory.times.iter().max()?.after(Duration::from_millis(self.pick(choices))).to_string())
    }

    /// A revision that a row has had.
    pub(super) fn revision(&mut self, of: &Name) -> Option<LogId> {
        self.recent(self.memory.revisions.get(of)?)
    }

    /// Mostly the last one.
    pub(super) fn expected(&mut self, of: &Name) -> Option<LogId> {
        if self.one_in(4) { self.revision(of) } else { self.memory.revisions.get(of)?.last().copied() }
    }

    /// A version of a response, mostly about this namespace.
    pub(super) fn version(&mut self) -> LogId {
        let namespace = if self.one_in(2) { self.other_name().0 } else { self.name.0.clone() };
        let known = self.memory.versions.get(&namespace).or(self.memory.versions.values().next());
        known.and_then(|known| self.recent(known)).unwrap_or(LogId::new(0, 0))
    }

    /// A version, or one of each group.
    pub(super) fn position(&mut self) -> String {
        self.recent(&self.memory.positions).filter(|_| self.one_in(2)).unwrap_or_else(|| self.version().to_string())
    }

    /// A position, the time of a change, or the millisecond before it.
    pub(super) fn moment(&mut self) -> String {
        match self.recent(&self.memory.times) {
            Some(time) if self.one_in(2) => WallTime(time.0 - u64::from(self.one_in(3))).to_string(),
            _ => self.position(),
        }
    }

    pub(super) fn past(&mut self) -> Option<String> {
        self.has(Share::Past).then(|| self.moment())
    }

    /// Sometimes adds a condition on the revisions of a row.
    pub(super) fn conditional(&mut self, mut plain: Plain, of: Name) -> Plain {
        for header in ["if-match", "if-none-match"] {
            let is_rare = header == "if-none-match" || plain.method == Method::GET;
            if !self.has(Share::Condition) || is_rare && !self.one_in(3) {
                continue;
            }
            let tags = std::collections::BTreeSet::from_iter(
                (0..self.pick(&[0, 1, 1, 1, 2])).filter_map(|_| self.expected(&of)),
            );
            let tags =
                Vec::from_iter(tags.iter().map(|tag| format!("{}\"{tag}\"", if self.one_in(5) { "W/" } else { "" })));
            plain = plain.with(header, if tags.is_empty() { "*".to_owned() } else { tags.join(", ") });
        }
        plain
    }
}
