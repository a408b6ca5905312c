//! The order in which a plan is written, and its transactions.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::limits::TXN_OPS_MAX;
use confman_core::model::mentions::mentioned_keys;
use confman_core::wire::{Compare, Restore, TxnOp, TxnRequest};

use super::{Plan, Settings, Step};

/// The size of a transaction that is encrypted and sent within the limit of a node.
const ATOMIC_BYTES_MAX: usize = 5 << 20;
/// The size of a transaction that completes within the timeout on a slow network.
const STREAM_BYTES_MAX: usize = 1 << 20;
/// The JSON of an operation and of its comparison, without their texts.
const STEP_BYTES: usize = 192;

/// How the entries of a plan are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// In as few transactions as possible. Each fails if one of its entries has changed since the plan.
    Atomic,
    /// In small transactions, in the order of the goal. Sets overwrite. An entry that has changed is not deleted.
    Stream,
}

/// One request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Write {
    Settings(String, Settings),
    /// One transaction: the indexes of its steps.
    Entries(Vec<usize>),
}

/// What is written now, what is proposed, and what waits for that.
#[derive(Debug, Default)]
pub struct Route {
    pub writes: Vec<Write>,
    /// The steps that need a review.
    pub draft: Vec<usize>,
    /// The namespaces that keep their old parents until the draft is published.
    pub postponed: Vec<String>,
}

impl Route {
    /// The transactions that are written now.
    pub fn batches(&self) -> impl Iterator<Item = &[usize]> {
        self.writes.iter().filter_map(|write| if let Write::Entries(batch) = write { Some(&batch[..]) } else { None })
    }
}

/// At least its size in JSON.
pub(super) fn size(step: &Step) -> usize {
    let escaped = |text: &str| -> usize {
        let more = |byte: u8| match byte {
            b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 1,
            ..0x20 => 5,
            _ => 0,
        };
        text.len() + text.bytes().map(more).sum::<usize>()
    };
    let content = step.new.iter().map(|new| {
        let labels = new.labels.iter().flatten().map(|(name, value)| name.len() + escaped(value) + 6);
        escaped(&new.value) + labels.sum::<usize>()
    });
    STEP_BYTES + 2 * (step.namespace.len() + escaped(&step.key)) + content.sum::<usize>()
}

/// Packs units of steps into transactions of at most `max` bytes. A unit is divided only if it exceeds one. With `apart`,
/// no two units share one.
pub(super) fn pack(
    units: Vec<Vec<usize>>,
    size_of: impl Fn(usize) -> usize,
    max: usize,
    apart: bool,
) -> Vec<Vec<usize>> {
    let (mut all, mut used) = (Vec::<Vec<usize>>::new(), 0);
    for unit in units {
        let sizes = Vec::from_iter(unit.iter().map(|n| size_of(*n)));
        // The first step needs room for the whole unit.
        let mut whole = Some((if apart { TXN_OPS_MAX } else { unit.len() }, sizes.iter().sum()));
        for (n, bytes) in unit.into_iter().zip(sizes) {
            let (ops, needed) = whole.take().unwrap_or((1, bytes));
            match all.last_mut().filter(|last| last.len() + ops <= TXN_OPS_MAX && used + needed <= max) {
                Some(last) => last.push(n),
                None => {
                    all.push(vec![n]);
                    used = 0;
                }
            }
            used += bytes;
        }
    }
    all
}

impl Plan {
    pub fn pace(&self) -> Pace {
        self.pace
    }

    /// Writes everything now. With `apart`, no transaction has namespaces that could be in different Raft groups.
    pub fn direct(&self, apart: bool) -> Route {
        self.route(&BTreeSet::new(), apart)
    }

    /// Proposes the steps of the `reviewed` namespaces and those that depend on them, and writes the others now.
    pub fn route(&self, reviewed: &BTreeSet<&str>, apart: bool) -> Route {
        let reviewed = &self.with_dependents(reviewed.clone());
        let [early, late] = self.settings_in_order();
        // Deletes may rely on a parent that could not be added first.
        let gains_late = late.iter().any(|(namespace, new)| {
            let first = early.iter().find(|(other, _)| other == namespace).map(|(_, first)| &first.parents[..]);
            new.parents.iter().any(|it| !first.unwrap_or(self.state.family.parents(namespace)).contains(it))
        });
        let (mut direct, mut last, mut route) = (Vec::new(), Vec::new(), Route::default());
        for (n, step) in self.steps.iter().enumerate() {
            match step.new {
                None if gains_late => last.push(n),
                _ if reviewed.contains(step.namespace.as_str()) => route.draft.push(n),
                None if self.is_awaited(&step.namespace, &step.key, reviewed) => route.draft.push(n),
                _ => direct.push(n),
            }
        }
        let settings = |(namespace, new)| Write::Settings(namespace, new);
        route.writes.extend(early.into_iter().map(settings));
        route.writes.extend(self.batches(direct, apart).into_iter().map(Write::Entries));
        if route.draft.is_empty() {
            route.writes.extend(late.into_iter().map(settings));
            let (draft, last): (Vec<_>, Vec<_>) =
                last.into_iter().partition(|n| reviewed.contains(&*self.steps[*n].namespace));
            route.writes.extend(self.batches(last, apart).into_iter().map(Write::Entries));
            route.draft = draft;
        } else {
            route.postponed = late.into_iter().map(|(namespace, _)| namespace).collect();
        }
        route
    }

    /// Adds the namespaces whose new values refer to a key that a reviewed namespace does not have yet.
    fn with_dependents<'a>(&'a self, mut reviewed: BTreeSet<&'a str>) -> BTreeSet<&'a str> {
        loop {
            let refers_to_awaited = |step: &&Step| {
                let mut keys = step.new.iter().flat_map(|new| mentioned_keys(&new.value));
                keys.any(|key| self.is_awaited(&step.namespace, key, &reviewed))
            };
            let others = self.steps.iter().filter(|step| !reviewed.contains(step.namespace.as_str()));
            let dependents = Vec::from_iter(others.filter(refers_to_awaited).map(|step| step.namespace.as_str()));
            if dependents.is_empty() {
                return reviewed;
            }
            reviewed.extend(dependents);
        }
    }

    /// Whether a namespace or a descendant would miss a key until a reviewed namespace has it.
    fn is_awaited(&self, namespace: &str, key: &str, reviewed: &BTreeSet<&str>) -> bool {
        if reviewed.is_empty() {
            return false;
        }
        let is_awaited = |viewer: &str| {
            let source = self.after(viewer, key).map(|seen| seen.source);
            source.is_some_and(|source| reviewed.contains(source) && self.state.own(source, key).is_none())
        };
        is_awaited(namespace) || self.state.family.descendants(namespace).into_iter().any(is_awaited)
    }

    /// The settings to write before the entries, and those to write after them. A namespace that exchanges parents has
    /// both the new and the old ones in between.
    pub(super) fn settings_in_order(&self) -> [Vec<(String, Settings)>; 2] {
        let (mut early, mut late, mut family) = (Vec::new(), Vec::new(), self.state.family.clone());
        // A parent must exist before its first entry does.
        let parents = self.settings.values().flat_map(|new| &new.parents);
        let absent = parents.filter(|it| self.current(it).is_none() && self.by_key.contains_key(*it));
        let mut all = Vec::from_iter(BTreeSet::from_iter(absent.chain(self.settings.keys())));
        all.sort_by_cached_key(|namespace| self.family.lineage(namespace).len());
        for namespace in all {
            let new = self.settings.get(namespace).cloned().unwrap_or_default();
            let old = family.parents(namespace).to_vec();
            let lost = old.iter().filter(|parent| !new.parents.contains(parent));
            let mut both = Vec::from_iter(new.parents.iter().chain(lost).cloned());
            if both.len() > old.len() {
                family.set(namespace, both.clone());
                if family.conflict(namespace).is_some() {
                    family.set(namespace, old.clone());
                    both.clone_from(&old);
                }
            }
            if both == new.parents || both.len() > old.len() || self.current(namespace).is_none() {
                early.push((namespace.clone(), Settings { parents: both.clone(), ..new.clone() }));
            }
            if both != new.parents {
                late.push((new.parents.iter().any(|parent| !both.contains(parent)), (namespace.clone(), new)));
            }
        }
        // Those that only lose parents make room for the others.
        late.sort_by_key(|(gains, _)| *gains);
        [early, late.into_iter().map(|(_, write)| write).collect()]
    }

    /// Packs steps into transactions. Those of namespaces that inherit from each other keep their order, and are divided
    /// only if they exceed one transaction.
    pub fn batches(&self, steps: Vec<usize>, apart: bool) -> Vec<Vec<usize>> {
        let (units, max) = match self.pace {
            Pace::Stream if !apart => (vec![steps], STREAM_BYTES_MAX),
            Pace::Stream => (self.by_family(steps), STREAM_BYTES_MAX),
            Pace::Atomic => (self.by_family(steps), ATOMIC_BYTES_MAX),
        };
        pack(units, |n| size(&self.steps[n]), max, apart)
    }

    /// Divides steps by the namespaces that inheritance connects. Those are in one Raft group.
    fn by_family(&self, steps: Vec<usize>) -> Vec<Vec<usize>> {
        if steps.iter().all(|n| self.steps[*n].namespace == self.steps[steps[0]].namespace) {
            return vec![steps];
        }
        let (mut heads, mut units) = (BTreeMap::<&str, &str>::new(), BTreeMap::<&str, Vec<usize>>::new());
        for n in steps {
            let namespace = self.steps[n].namespace.as_str();
            if !heads.contains_key(namespace) {
                heads
                    .extend(self.family.relatives(&self.state.family, namespace).into_iter().map(|it| (it, namespace)));
            }
            units.entry(heads[namespace]).or_default().push(n);
        }
        units.into_values().collect()
    }

    /// Whether these steps can be one change request.
    pub fn fit_one_draft(&self, steps: &[usize]) -> bool {
        steps.len() <= TXN_OPS_MAX && steps.iter().map(|n| size(&self.steps[*n])).sum::<usize>() <= ATOMIC_BYTES_MAX
    }

    pub fn transaction(&self, steps: &[usize]) -> TxnRequest {
        let mut txn = TxnRequest::default();
        for step in steps.iter().map(|n| &self.steps[*n]) {
            let (namespace, key) = (step.namespace.clone(), step.key.clone());
            if self.pace == Pace::Atomic || step.new.is_none() {
                let revision = self.replaced(step).map(|old| old.revision.clone());
                txn.compare.push(Compare { namespace: namespace.clone(), key: key.clone(), revision });
            }
            txn.ops.push(match step.new.clone() {
                Some(new) => TxnOp::set(namespace, key, new),
                None => TxnOp::Delete { namespace, key },
            });
        }
        txn
    }

    /// Takes the earlier secrets out of a transaction of this plan, and returns their revisions instead.
    pub fn take_secrets(&self, txn: &mut TxnRequest) -> Vec<Restore> {
        let mut secrets = Vec::new();
        txn.ops.retain(|op| {
            let (namespace, key) = op.name();
            let origin =
                self.step(namespace, key).filter(|step| step.restores_secret()).and_then(|it| it.origin.as_ref());
            secrets.extend(origin.map(|origin| Restore {
                namespace: namespace.to_owned(),
                key: key.to_owned(),
                revision: origin.revision.clone(),
            }));
            origin.is_none()
        });
        secrets
    }
}
