//! Finds the instances that would reject a write, because their entries need a secret that they may not read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::model::{Grants, Role};
use confman_core::wire::PlanNote;

use super::reach::{Cause, IN_HIDDEN_DESCENDANT, Reach, Resolution, allows};
use super::{Seen, general_note, kind};

/// The number of principals that a warning names.
const NAMED_MAX: usize = 3;

/// A running process: which entries it follows, and with which rights.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Follower {
    pub namespace: String,
    pub principal: String,
    pub prefix: String,
    pub is_effective: bool,
    pub resolves: bool,
    pub rights: Arc<Grants>,
}

/// The secrets that a read of one effective entry needs, by the namespaces that store them.
#[derive(Default, PartialEq, Eq)]
struct Needs<'a> {
    is_inherited: bool,
    is_broken: bool,
    /// The entry is a secret.
    itself: Option<&'a str>,
    referred: BTreeSet<&'a str>,
}

/// An effective entry that needs a secret after a write, and has needed others or none before.
struct Exposure<'a> {
    key: &'a str,
    before: Needs<'a>,
    after: Needs<'a>,
}

impl<'a> Needs<'a> {
    fn of(namespace: &str, key: &str, find: impl Fn(&str) -> Option<Seen<'a>>) -> Needs<'a> {
        let Some(entry) = find(key) else { return Needs::default() };
        let Resolution { keys, is_broken } = Resolution::of(key, &find);
        let referred = keys[1..].iter().filter_map(|key| find(key)).filter(Seen::is_secret);
        Needs {
            is_inherited: entry.source != namespace,
            is_broken,
            itself: entry.is_secret().then_some(entry.source),
            referred: referred.map(|secret| secret.source).collect(),
        }
    }

    fn has_secrets(&self) -> bool {
        self.itself.is_some() || !self.referred.is_empty()
    }

    /// Whether the follower cannot read this entry. A repair of its reference then stops nothing.
    fn is_unreadable_for(&self, follower: &Follower) -> bool {
        let is_selected = follower.is_effective || !self.is_inherited;
        (is_selected && self.is_broken && follower.resolves) || self.lacked_by(follower).is_some()
    }

    /// A namespace whose secrets the follower needs for this entry, and may not read.
    fn lacked_by(&self, follower: &Follower) -> Option<&'a str> {
        if self.is_inherited && !follower.is_effective {
            return None;
        }
        let referred = self.referred.iter().copied().filter(|_| follower.resolves);
        self.itself.into_iter().chain(referred).find(|source| !allows(&follower.rights, Role::Secrets, source))
    }
}

/// The followers that one part of a write would stop.
#[derive(Default)]
struct Stopped<'a> {
    /// Those of the namespaces that the caller may read, in words.
    named: BTreeSet<String>,
    lacked: BTreeSet<&'a str>,
}

impl Reach {
    /// The namespaces whose followers may be stopped. Most writes have none.
    pub fn exposed_namespaces(&self) -> Vec<String> {
        let mut candidates = BTreeMap::new();
        let reached = self.visible.iter().chain(&self.hidden);
        reached.filter(|namespace| self.exposures(namespace, &mut candidates).next().is_some()).cloned().collect()
    }

    /// The warnings `stops-instances`. The followers are those of [`Reach::exposed_namespaces`].
    pub fn warnings_of_followers(&self, followers: &[Follower]) -> Vec<PlanNote> {
        let mut by_namespace = BTreeMap::<&str, Vec<&Follower>>::new();
        for follower in followers {
            by_namespace.entry(&follower.namespace).or_default().push(follower);
        }
        let mut candidates = BTreeMap::new();
        let mut found = BTreeMap::<Cause<'_>, Stopped<'_>>::new();
        for namespace in self.visible.iter().chain(&self.hidden) {
            let Some(followers) = by_namespace.get(namespace.as_str()) else { continue };
            let exposures: Vec<_> = self.exposures(namespace, &mut candidates).collect();
            for follower in followers {
                let selected = exposures.iter().filter(|exposure| exposure.key.starts_with(&follower.prefix));
                let mut readable = selected.filter(|exposure| !exposure.before.is_unreadable_for(follower));
                let lost = readable.find_map(|exposure| Some((exposure.key, exposure.after.lacked_by(follower)?)));
                let Some((key, source)) = lost else { continue };
                let stopped = found.entry(self.cause(namespace, key)).or_default();
                if self.visible.contains(namespace) {
                    stopped.named.insert(format!("{} in {namespace}", follower.principal));
                    stopped.lacked.insert(source);
                }
            }
        }
        found.into_iter().map(|(cause, stopped)| cause.note(kind::STOPS_INSTANCES, stopped.message())).collect()
    }

    /// `candidates` keeps the result of [`Reach::candidates`] for the next namespace.
    fn exposures<'a>(
        &'a self,
        namespace: &'a str,
        candidates: &mut BTreeMap<&'a str, Vec<&'a str>>,
    ) -> impl Iterator<Item = Exposure<'a>> + use<'a> {
        let plan = &self.plan;
        let mut keys = BTreeSet::new();
        for source in plan.family.lineage(namespace) {
            keys.extend(candidates.entry(source).or_insert_with(|| self.candidates(source)).iter().copied());
        }
        keys.into_iter().filter_map(move |key| {
            let after = Needs::of(namespace, key, |key| plan.after(namespace, key));
            if !after.has_secrets() {
                return None;
            }
            let before = Needs::of(namespace, key, |key| plan.before(namespace, key));
            (before != after).then_some(Exposure { key, before, after })
        })
    }

    /// The keys of a namespace that are secrets or have references, before or after the write.
    fn candidates<'a>(&'a self, namespace: &'a str) -> Vec<&'a str> {
        let plan = &self.plan;
        let stored = plan.state.entries(namespace).filter(|entry| entry.secret).map(|entry| entry.key.as_str());
        let new = plan.steps_of(namespace).filter(|step| step.new.as_ref().is_some_and(|new| new.secret == Some(true)));
        stored.chain(new.map(|step| step.key.as_str())).chain(plan.referring_keys(namespace)).collect()
    }
}

impl Stopped<'_> {
    fn message(&self) -> String {
        let harm = "would reject the change, and fail at their next start";
        if self.named.is_empty() {
            return format!("instances that may not read a secret {harm}, {IN_HIDDEN_DESCENDANT}");
        }
        let mut named = self.named.iter().take(NAMED_MAX).cloned().collect::<Vec<_>>().join(", ");
        if let more @ 1.. = self.named.len().saturating_sub(NAMED_MAX) {
            named += &format!(" and {more} more");
        }
        let lacked = self.lacked.iter().copied().collect::<Vec<_>>().join(", ");
        format!(
            "the instances of {named} {harm}: they may not read the secrets of {lacked}. Give them that right first"
        )
    }
}

/// Says that the reports of some instances are missing.
pub fn unknown_instances() -> PlanNote {
    let why =
        "a node has not sent its reports. Instances that may not read a new secret would fail at their next start";
    general_note(kind::UNKNOWN_INSTANCES, why.to_owned())
}
