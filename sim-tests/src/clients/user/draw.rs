//! The workload of a user: every operation and every option is drawn independently.
//!
//! Each workload leaves out a random part of them, and has others very often. This is swarm testing (Groce and others,
//! 2012): some bugs need many operations of one kind, and others need that one kind is absent.

use std::collections::{BTreeMap, BTreeSet};

use confman::base::LogId;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use crate::model::{
    Condition, Content, Credential, Filter, Freshness, Id, Model, Name, Op, Read, Request, Role, Write,
};

/// So few that namespaces are often empty, and quotas often reached. `/a` does not contain `/a2`.
pub const BELOW: [&str; 5] = ["", "/a", "/a/b", "/a2", "/c"];
const KEYS: [&str; 5] = ["k0", "k1", "k10", "db/url", "routes[0].id"];

/// Draws an operation, if the state allows one of its kind.
type Kind = fn(&mut Draw<'_>) -> Option<Op>;

/// All kinds of operations, with their weights. The first is never left out.
const KINDS: &[(u32, Kind)] = &[
    (8, |d| write(Write::Set(d.name(), d.content(), d.condition(Id::Entry(d.focus()))))),
    (4, |d| write(Write::Delete(d.name(), d.condition(Id::Entry(d.focus()))))),
    (2, |d| {
        let id = Id::Entry(d.name());
        let is_own = d.rng.random_bool(0.8);
        write(Write::RollBack(d.focus(), d.revision(Some(&id).filter(|_| is_own))?, d.condition(id)))
    }),
    (4, |d| write(d.txn())),
    (2, |d| {
        let (description, owner) = (d.text(0, 4_096), d.text(1, 256));
        write(Write::SetNamespace {
            path: d.path(),
            description,
            owner,
            condition: d.condition(Id::Namespace(d.focus().0)),
        })
    }),
    (3, |d| write(Write::DeleteNamespace(d.path(), d.condition(Id::Namespace(d.focus().0))))),
    // Often lower than what is used already.
    (2, |d| {
        write(Write::SetQuota {
            path: d.path(),
            entries: d.maybe(0.7, |d| d.size()),
            bytes: d.maybe(0.6, |d| d.size() * 20),
        })
    }),
    (2, |d| write(Write::DeleteQuota(d.path()))),
    (3, |d| {
        let roles = [Role::Reader, Role::Writer, Role::Writer, Role::Publisher, Role::Admin, Role::Admin];
        let grants = BTreeMap::from_iter((0..d.pick(&[1, 1, 2])).map(|_| (d.path(), d.pick(&roles))));
        let grants = grants.into_iter().map(|(path, role)| (role, path)).collect();
        write(Write::CreateKey { name: d.key(), principal: d.maybe(0.3, |d| d.model.key_name("shared")), grants })
    }),
    (2, |d| write(Write::RotateKey { name: d.key(), keeps_old: d.rng.random() })),
    (1, |d| write(Write::RevokeKey(d.key()))),
    (4, |d| read(Read::Entry { name: d.name(), at: d.past(), condition: d.condition(Id::Entry(d.focus())) })),
    (1, |d| read(Read::Raw(d.name()))),
    (6, |d| {
        read(Read::List {
            filter: d.filter(),
            fields: d.maybe(0.2, |d| d.pick(&["key", "key,value,labels", "revision,version"])),
        })
    }),
    (2, |d| read(Read::File(d.filter()))),
    (2, |d| read(Read::History(d.name()))),
    (2, |d| read(Read::Diff { namespace: d.path(), from: d.revision(None)?, to: d.past() })),
    (3, |d| {
        let namespace = Some(d.path()).filter(|_| d.is_admin || d.rng.random());
        read(Read::Watch { namespace, prefix: d.prefix(), from: d.revision(None)? })
    }),
    (2, |d| read(Read::Audit(d.path()))),
    (2, |d| read(Read::Namespace(d.path(), d.condition(Id::Namespace(d.focus().0))))),
    (2, |d| {
        let own = format!("{}{}", d.model.root(), d.pick(&["", "/", "/a"]));
        read(Read::Namespaces { prefix: if d.is_admin || d.rng.random() { own } else { String::new() } })
    }),
    (2, |d| read(Read::Quota(d.path()))),
    (1, |_| read(Read::Quotas)),
    (1, |d| read(Read::Key(d.key()))),
    (1, |_| read(Read::Keys)),
];

fn write(write: Write) -> Option<Op> {
    Some(Op::Write(write))
}

fn read(read: Read) -> Option<Op> {
    Some(Op::Read(read))
}

/// What a user remembers of its earlier requests.
#[derive(Default)]
pub struct Memory {
    /// The version and the session of the last write that has changed something.
    pub last: Option<(LogId, Option<String>)>,
    /// Those with an idempotency key.
    pub repeatable: Vec<Request>,
}

/// The weights of the kinds, and the probability of each option.
pub struct Workload {
    weights: Vec<u32>,
    secrets: f64,
    conditions: f64,
    idempotency_keys: f64,
    repeats: f64,
    labels: f64,
    past: f64,
    /// Of a size at its limit or just beyond it, and of other mistakes.
    extremes: f64,
    /// The entry of the last operation. The next one often has the same.
    focus: Name,
}

struct Draw<'a> {
    rng: &'a mut StdRng,
    model: &'a Model,
    options: &'a mut Workload,
    is_admin: bool,
}

impl Workload {
    pub fn new(rng: &mut StdRng, model: &Model) -> Workload {
        let mut pick = |choices: &[f64]| *choices.choose(rng).expect("there are choices");
        let weights = KINDS
            .iter()
            .enumerate()
            .map(|(n, (weight, _))| weight * pick(&[0.0, 1.0, 1.0, 3.0]).max((n == 0).into()) as u32);
        Workload {
            weights: weights.collect(),
            secrets: pick(&[0.0, 0.3, 0.6]),
            conditions: pick(&[0.0, 0.2, 0.6]),
            idempotency_keys: pick(&[0.0, 0.7, 1.0, 1.0]),
            repeats: pick(&[0.0, 0.1, 0.2]),
            labels: pick(&[0.0, 0.3, 0.7]),
            past: pick(&[0.0, 0.3, 0.6]),
            extremes: pick(&[0.0, 0.02, 0.06]),
            focus: (model.root().to_owned(), KEYS[0].to_owned()),
        }
    }

    /// Sometimes the entries that a user begins with.
    pub fn first_state(&mut self, rng: &mut StdRng, model: &Model) -> Option<Write> {
        let mut draw = Draw { rng, model, options: self, is_admin: true };
        let (count, namespaces) = (draw.pick(&[0, 0, 8, 40]), draw.pick(&[1, BELOW.len()]));
        let name = |n: usize| (format!("{}{}", model.root(), BELOW[n % namespaces]), format!("k{n}"));
        let ops = Vec::from_iter((0..count).map(|n| (name(n), Some(Content { labels: None, ..draw.valid_content() }))));
        (count > 0).then_some(Write::Txn { compare: Vec::new(), ops })
    }

    pub fn request(&mut self, rng: &mut StdRng, id: String, model: &Model, memory: &Memory) -> Request {
        let earlier = memory.repeatable.choose(rng).filter(|_| rng.random_bool(self.repeats));
        if let Some(earlier) = earlier.filter(|_| rng.random_bool(0.7)) {
            return Request { id, ..earlier.clone() };
        }
        let secrets = model.secrets();
        let newest = &secrets[secrets.len().saturating_sub(4)..];
        let credential = match newest.choose(rng).filter(|_| rng.random_bool(self.secrets)) {
            _ if rng.random_bool(self.extremes / 2.0) => Credential::Secret(format!("cfm_{:064}", 0)),
            Some(secret) => Credential::Secret((*secret).to_owned()),
            None => Credential::Admin,
        };
        let kinds = Vec::from_iter(KINDS.iter().zip(self.weights.clone()));
        let mut draw = Draw { rng, model, options: self, is_admin: credential == Credential::Admin };
        let op = loop {
            let ((_, kind), _) = kinds.choose_weighted(draw.rng, |(_, weight)| *weight).expect("one kind has a weight");
            if let Some(op) = kind(&mut draw) {
                break op;
            }
        };
        let is_read = matches!(op, Op::Read(_));
        let share = if op.is_repeatable() {
            self.idempotency_keys
        } else if is_read {
            0.0
        } else {
            self.extremes
        };
        let key = earlier.and_then(|earlier| earlier.idempotency_key.clone()).unwrap_or_else(|| id.clone());
        let freshness = match (rng.random_range(0..4), memory.last.clone()) {
            (0, _) => Freshness::Linearizable,
            (1, Some((_, Some(session)))) => Freshness::Session(session),
            (1 | 2, Some((version, _))) => Freshness::Version(version),
            _ => Freshness::Eventual,
        };
        let (is_misspelt, is_head) = (rng.random_bool(self.extremes / 2.0), is_read && rng.random_bool(0.05));
        Request {
            id,
            op,
            credential,
            idempotency_key: rng.random_bool(share).then_some(key),
            freshness,
            is_misspelt,
            is_head,
        }
    }
}

impl Draw<'_> {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices.choose(self.rng).expect("there are choices").clone()
    }

    fn maybe<T>(&mut self, probability: f64, draw: impl FnOnce(&mut Self) -> T) -> Option<T> {
        self.rng.random_bool(probability).then(|| draw(self))
    }

    /// Sometimes this limit, or one more.
    fn extreme(&mut self, limit: usize) -> Option<usize> {
        self.maybe(self.options.extremes, |d| limit + d.pick(&[0, 1]))
    }

    fn size(&mut self) -> u64 {
        let most = self.pick(&[4, 8, 50]);
        self.rng.random_range(0..most)
    }

    fn text(&mut self, least: usize, most: usize) -> String {
        let length = self.extreme(most).or(self.extreme(least).map(|length| length.saturating_sub(1)));
        "t".repeat(length.unwrap_or_else(|| self.rng.random_range(least..9)))
    }

    /// The name that was drawn last.
    fn focus(&self) -> Name {
        self.options.focus.clone()
    }

    fn name(&mut self) -> Name {
        let (root, existing) = (self.model.root(), self.model.entries());
        let mut name = match self.rng.random_range(0..3) {
            0 if self.options.focus.0.len() + self.options.focus.1.len() < 60 => self.focus(),
            1 if !existing.is_empty() => self.pick(&existing),
            _ => (format!("{root}{}", self.pick(&BELOW)), self.pick(&KEYS).to_owned()),
        };
        match self.rng.random_range(0..3) {
            0 if let Some(length) = self.extreme(512) => name.1 = "k".repeat(length),
            1 if let Some(length) = self.extreme(64) => name.0 = format!("{root}/{}", "n".repeat(length)),
            2 if let Some(depth) = self.extreme(8) => {
                name.0 = format!("{root}{}", "/d".repeat(depth - root.split('/').count()))
            }
            _ => {}
        }
        self.options.focus = name.clone();
        name
    }

    fn path(&mut self) -> String {
        self.name().0
    }

    fn prefix(&mut self) -> String {
        self.pick(&["", "", "", "k", "k1", "db/", "z"]).to_owned()
    }

    fn key(&mut self) -> String {
        self.model.key_name(self.rng.random_range(0..3))
    }

    fn revision(&mut self, of: Option<&Id>) -> Option<LogId> {
        let revisions = self.model.revisions(of);
        let first = self.pick(&[0, revisions.len().saturating_sub(3)]);
        revisions[first..].choose(self.rng).copied()
    }

    fn past(&mut self) -> Option<LogId> {
        self.maybe(self.options.past, |d| d.revision(None))?
    }

    /// Mostly the current revision.
    fn expected(&mut self, id: &Id) -> Option<LogId> {
        if self.rng.random_bool(0.7) { self.model.revision(id) } else { self.revision(Some(id)) }
    }

    fn condition(&mut self, id: Id) -> Condition {
        let tags = |d: &mut Self| {
            let mut tags = Vec::from_iter((0..d.pick(&[0, 1, 1, 2])).filter_map(|_| d.expected(&id)));
            tags.sort();
            tags.dedup();
            tags
        };
        let share = self.options.conditions;
        Condition { one_of: self.maybe(share, tags), none_of: self.maybe(share / 2.0, tags) }
    }

    fn valid_content(&mut self) -> Content {
        let number = self.pick(&[0, 1, 25, 1_000_003]);
        let (value_type, value) = match self.rng.random_range(0..8) {
            0 => ("number", number.to_string()),
            1 => (self.pick(&["json", "json", "yaml"]), format!("{{\"number\": {number}}}")),
            2 => ("boolean", (number % 2 == 0).to_string()),
            3 => ("string", number.to_string()),
            4 => ("string", "é\"\n".repeat(self.pick(&[1, 1, 300]))),
            _ => ("string", "v".repeat(self.rng.random_range(0..40))),
        };
        let labels = self.maybe(self.options.labels, |d| {
            let names = ["env", "team"].into_iter().take(d.pick(&[0, 1, 1, 2]));
            names.map(|name| (name.to_owned(), d.pick(&["prod", "test"]).to_owned())).collect()
        });
        Content { value, value_type, labels }
    }

    fn content(&mut self) -> Content {
        let mut content = self.valid_content();
        match self.rng.random_range(0..4) {
            0 if let Some(count) = self.extreme(16) => {
                content.labels = Some((0..count).map(|n| (format!("l{n}"), String::new())).collect());
            }
            1 if let Some(length) = self.extreme(64) => {
                content.labels = Some([("l".repeat(length), String::new())].into())
            }
            2 if let Some(length) = self.extreme(128) => {
                content.labels = Some([("l".to_owned(), "v".repeat(length))].into())
            }
            3 if self.extreme(0).is_some() => content.value_type = self.pick(&["number", "boolean", "json"]),
            _ => {}
        }
        content
    }

    fn txn(&mut self) -> Write {
        let compared = (0..2).filter_map(|_| {
            let name = self.maybe(self.options.conditions, Draw::name)?;
            Some((name.clone(), self.expected(&Id::Entry(name))))
        });
        let mut compare = Vec::from_iter(compared);
        let count = self.extreme(0).unwrap_or_else(|| self.rng.random_range(1..5));
        let mut ops = Vec::from_iter((0..count).map(|_| (self.name(), self.maybe(0.6, Draw::content))));
        if self.extreme(0).is_none() {
            compare.dedup_by(|one, other| one.0 == other.0);
            let mut seen = BTreeSet::new();
            ops.retain(|(name, _)| seen.insert(name.clone()));
        }
        Write::Txn { compare, ops }
    }

    fn filter(&mut self) -> Filter {
        let labels =
            self.maybe(self.options.labels, |d| d.pick::<&[_]>(&[&["env"], &["env:prod"], &["env:test", "team"]]));
        Filter {
            namespace: self.path(),
            prefix: self.prefix(),
            value_type: self.maybe(0.2, |d| d.pick(&["string", "number", "json"])),
            labels: labels.unwrap_or_default().to_vec(),
            at: self.past(),
        }
    }
}
