//! Policies: the approvals and the schemas that a namespace requires, together with all namespaces below it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::codec::annexes;
use super::{
    ChangeRequest, Connections, Content, Counted, DescendantRules, Key, KeyState, Namespace, Op, Resource,
    ResourceKind, Role, RolloutPlan, Rule, Scope, TxnOp, View,
};
use crate::base::{Level, LogId};

/// See the module. In a command, a field that is `None` keeps what the policy has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// The number of principals that must approve a change.
    pub approvals: u32,
    /// Whether the approval of an author counts.
    pub self_approval: bool,
    /// The text of a JSON Schema for each pattern of keys.
    pub schemas: BTreeMap<String, String>,
    /// Whether the keyword `format` refuses values.
    #[serde(skip)]
    pub checks_formats: Option<bool>,
    /// The keys that no namespace may lose.
    #[serde(skip)]
    pub required: Option<BTreeSet<Key>>,
    /// The default stages, and the principals of canaries.
    #[serde(skip)]
    pub rollout: Option<RolloutPlan>,
    /// Whether all writes must go through these stages.
    #[serde(skip)]
    pub rollout_required: Option<bool>,
    /// See [`RolloutPlan::min_outcomes`].
    #[serde(skip)]
    pub rollout_min_outcomes: Option<u64>,
    /// Whether instances that check nothing can pass its required stages.
    #[serde(skip)]
    pub rollout_accept_unchecked: Option<bool>,
    /// False if no application reads its namespaces with Spring, so that it asks nothing of other sources.
    #[serde(skip)]
    pub spring: Option<bool>,
}

impl Resource for Policy {
    const KIND: ResourceKind = ResourceKind {
        byte: 1,
        noun: "policy",
        level: Level::REVIEWS,
        scope: Scope::Tree,
        read_by: Role::Reader,
        changed_by: Role::Admin,
        count_max: None,
        is_named_by_time: false,
        actions: &["policy.set", "policy.delete", "policy.override"],
    };

    annexes!(TEAMS: [checks_formats, required, rollout], EVIDENCE: [rollout_required, rollout_min_outcomes], DEFAULT_STAGES: [rollout_accept_unchecked, spring]);

    fn describe(&self) -> String {
        let Policy { approvals, self_approval, schemas, .. } = self;
        format!("approvals: {approvals}, selfApproval: {self_approval}, schemas: {}", schemas.len())
            + &self.describe_options()
    }

    fn audited(&self) -> String {
        serde_json::to_string(self).expect("texts always become JSON") + &self.describe_options()
    }

    fn replacing(self, before: Policy) -> Policy {
        let policy = Policy {
            checks_formats: self.checks_formats.or(before.checks_formats).filter(|checks| *checks),
            required: self.required.or(before.required).filter(|keys| !keys.is_empty()),
            rollout: self.rollout.or(before.rollout).filter(|plan| *plan != RolloutPlan::default()),
            rollout_required: self.rollout_required.or(before.rollout_required).filter(|required| *required),
            rollout_min_outcomes: self.rollout_min_outcomes.or(before.rollout_min_outcomes).filter(|min| *min > 0),
            rollout_accept_unchecked: self
                .rollout_accept_unchecked
                .or(before.rollout_accept_unchecked)
                .filter(|accepts| *accepts),
            spring: self.spring.or(before.spring).filter(|is_used| !is_used),
            ..self
        };
        if policy.has_stages() {
            policy
        } else {
            Policy { rollout_required: None, rollout_min_outcomes: None, rollout_accept_unchecked: None, ..policy }
        }
    }

    fn replacing_none(self) -> Policy {
        self.replacing(Policy::default())
    }
}

/// What a write to a namespace must go through.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Protection {
    pub approvals: u32,
    /// How many of them must be of others than the author.
    pub approvals_of_others: u32,
    pub requires_stages: bool,
}

impl Protection {
    /// The demands of all policies above a namespace.
    pub fn of(policies: &Policies) -> Protection {
        Protection {
            approvals: policies.approvals(),
            approvals_of_others: policies.approvals_of_others(),
            requires_stages: policies.required_plan().is_some(),
        }
    }

    /// The demands of both.
    pub fn and(self, other: Protection) -> Protection {
        Protection {
            approvals: self.approvals.max(other.approvals),
            approvals_of_others: self.approvals_of_others.max(other.approvals_of_others),
            requires_stages: self.requires_stages || other.requires_stages,
        }
    }

    pub fn covers(self, other: Protection) -> bool {
        self.and(other) == self
    }
}

impl Policy {
    /// The optional fields that are set, for the audit log.
    fn describe_options(&self) -> String {
        let formats = self.checks_formats.map(|checks| format!(", checkFormats: {checks}"));
        let required = self.required.as_ref().map(|keys| Vec::from_iter(keys.iter().map(Key::as_str)).join(" "));
        let rollout = self.rollout.as_ref().map(RolloutPlan::describe);
        let required = required.map(|keys| format!(", required: {keys}"));
        let binds = self.rollout_required.map(|binds| format!(", rolloutRequired: {binds}"));
        let min_outcomes = self.rollout_min_outcomes.map(|min| format!(", rolloutMinOutcomes: {min}"));
        let unchecked = self.rollout_accept_unchecked.map(|accepts| format!(", rolloutAcceptUnchecked: {accepts}"));
        let spring = self.spring.map(|is_used| format!(", spring: {is_used}"));
        [formats, required, rollout, binds, min_outcomes, unchecked, spring].into_iter().flatten().collect()
    }
}

/// All policies above some namespaces, by their prefixes, each with its revision.
#[derive(Clone, Debug, Default)]
pub struct Policies(pub BTreeMap<Namespace, (LogId, Policy)>);

impl Policies {
    pub fn above<'a, V: View>(view: &V, namespaces: impl IntoIterator<Item = &'a Namespace>) -> Result<Self, V::Error> {
        let mut found = BTreeMap::new();
        for prefix in BTreeSet::from_iter(namespaces.into_iter().flat_map(Namespace::with_parents)) {
            if let Some(record) = view.resource(Policy::KIND.byte, prefix.as_str())? {
                found.insert(prefix, (record.revision, record.body()));
            }
        }
        Ok(Policies(found))
    }

    pub fn approvals(&self) -> u32 {
        self.0.values().map(|(_, policy)| policy.approvals).max().unwrap_or_default()
    }

    pub fn allow_self_approval(&self) -> bool {
        !self.0.is_empty() && self.0.values().all(|(_, policy)| policy.self_approval)
    }

    /// How many of the approvals must be of others than the author.
    pub fn approvals_of_others(&self) -> u32 {
        self.approvals().saturating_sub(self.allow_self_approval().into())
    }

    /// The revisions of those with schemas.
    pub fn with_schemas(&self) -> BTreeMap<Namespace, LogId> {
        let with_schemas = self.0.iter().filter(|(_, (_, policy))| !policy.schemas.is_empty());
        with_schemas.map(|(prefix, (revision, _))| (prefix.clone(), *revision)).collect()
    }
}

/// The policies whose schemas apply to the values of some namespaces: those above them, and above their descendants.
#[derive(Clone, Debug, Default)]
pub struct SchemaPolicies {
    pub policies: Policies,
    /// The last change of what the descendants ask of one of the namespaces.
    pub descendants: Option<LogId>,
    of_descendants: BTreeMap<Namespace, BTreeSet<Namespace>>,
    /// From format level 4 on: for each namespace, the policies and patterns of the schemas that bind it.
    binding: BTreeMap<Namespace, BTreeSet<(Namespace, String)>>,
}

impl SchemaPolicies {
    /// `policies` are those above the namespaces.
    pub fn new<'a, V: View>(
        view: &V,
        mut policies: Policies,
        namespaces: impl IntoIterator<Item = &'a Namespace>,
    ) -> Result<SchemaPolicies, V::Error> {
        let (mut descendants, mut of_descendants) = (None, BTreeMap::new());
        for namespace in namespaces {
            let Some(revision) = Connections::revision(view, namespace)? else { continue };
            let prefixes = BTreeSet::from_iter(Connections::of(view, namespace)?.0.into_keys());
            for prefix in &prefixes {
                let found = view.resource(Policy::KIND.byte, prefix.as_str())?;
                policies.0.extend(found.map(|policy| (prefix.clone(), (policy.revision, policy.body()))));
            }
            descendants = descendants.max(Some(revision));
            of_descendants.insert(namespace.clone(), prefixes);
        }
        policies.0.retain(|_, (_, policy)| !policy.schemas.is_empty());
        Ok(SchemaPolicies { policies, descendants, of_descendants, binding: BTreeMap::new() })
    }

    /// Those for a write of these entries. From format level 4 on, it has one policy of the descendants for each distinct
    /// schema that binds one of the entries.
    pub fn of_entries<V: View>(
        view: &V,
        mut policies: Policies,
        names: &[(&Namespace, &Key)],
    ) -> Result<SchemaPolicies, V::Error> {
        let namespaces = BTreeSet::from_iter(names.iter().map(|(namespace, _)| *namespace));
        if view.level() < Level::TEAMS {
            return SchemaPolicies::new(view, policies, namespaces);
        }
        policies.0.retain(|_, (_, policy)| !policy.schemas.is_empty());
        let mut found = SchemaPolicies { policies, ..SchemaPolicies::default() };
        for namespace in namespaces {
            let keys = || names.iter().filter(|(of, _)| *of == namespace).map(|(_, key)| *key);
            let Some((rules, revision)) = DescendantRules::for_keys(view, namespace, keys())? else { continue };
            for (rule, prefix) in rules.binding {
                let Rule::Schema { pattern, .. } = rule else { continue };
                if !keys().any(|key| key_matches(&pattern, key.as_str())) {
                    continue;
                }
                if !found.policies.0.contains_key(&prefix) {
                    let policy = view.resource(Policy::KIND.byte, prefix.as_str())?;
                    found.policies.0.extend(policy.map(|policy| (prefix.clone(), (policy.revision, policy.body()))));
                }
                found.descendants = found.descendants.max(Some(revision));
                found.binding.entry(namespace.clone()).or_default().insert((prefix, pattern));
            }
        }
        Ok(found)
    }

    /// The policies and patterns of the schemas that an entry must satisfy.
    pub fn matching<'a>(
        &'a self,
        namespace: &'a Namespace,
        key: &'a Key,
    ) -> impl Iterator<Item = (&'a Namespace, &'a String)> {
        let whole = self.policies.0.iter().filter(move |(prefix, _)| self.applies(prefix, namespace));
        let whole = whole.flat_map(|(prefix, (_, policy))| policy.schemas.keys().map(move |pattern| (prefix, pattern)));
        let single = self.binding.get(namespace).into_iter().flatten().map(|(prefix, pattern)| (prefix, pattern));
        whole.chain(single).filter(|(_, pattern)| key_matches(pattern, key.as_str()))
    }

    pub fn is_empty(&self) -> bool {
        self.policies.0.is_empty()
    }

    pub fn applies(&self, prefix: &Namespace, to: &Namespace) -> bool {
        to.is_within(prefix) || self.of_descendants.get(to).is_some_and(|prefixes| prefixes.contains(prefix))
    }
}

/// Whether a key matches a pattern, in which `*` stands for any characters.
pub fn key_matches(pattern: &str, key: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == key };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = key.strip_prefix(first).and_then(|key| key.strip_suffix(last));
    middle.split('*').fold(inner, |rest, part| Some(rest?.split_once(part)?.1)).is_some()
}

/// How a write deals with policies and secrets, and what the leader has prepared for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clearance {
    /// Why an admin writes without approvals, or without required stages.
    pub override_reason: Option<String>,
    /// The leader only reports what the write would do. Such a write is never in the log.
    pub is_dry_run: bool,
    pub checked: Option<Checked>,
    /// The entries that the client wants to be plain. The write is refused if one is a secret.
    pub plain: BTreeSet<(Namespace, Key)>,
    pub sealed: Option<SealedValues>,
    /// The usage of a new quota.
    pub counted: Option<Counted>,
}

/// Plain values from the state that a write puts over secrets, as the leader has encrypted them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedValues {
    /// See [`NewValues::source`].
    pub source: LogId,
    pub values: BTreeMap<(Namespace, Key), String>,
}

/// The result of checking the values of a write against schemas. Apply uses it only if it is about the same policies
/// and values, so it needs no schemas itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checked {
    /// See [`Policies::with_schemas`].
    pub policies: BTreeMap<Namespace, LogId>,
    /// See [`NewValues::source`]. For a new policy or new parents, the state whose entries were checked.
    pub source: Option<LogId>,
    pub violations: Vec<Violation>,
    /// See [`SchemaPolicies::descendants`].
    pub descendants: Option<LogId>,
}

/// A value that a schema refuses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    pub namespace: Namespace,
    pub key: Key,
    /// The prefix of the policy.
    pub policy: Namespace,
    /// The place within the value (RFC 6901).
    pub pointer: String,
    pub message: String,
}

impl Violation {
    pub const REQUIRED: &'static str = "the key is required";
    pub const TOO_COSTLY: &'static str = "the value is too costly to check against its schema";

    pub fn required(namespace: Namespace, key: Key, policy: Namespace) -> Violation {
        Violation { namespace, key, policy, pointer: String::new(), message: Violation::REQUIRED.to_owned() }
    }
}

/// The values that an operation writes or proposes.
#[derive(Clone, Debug, Default)]
pub struct NewValues {
    pub values: Vec<(Namespace, Key, Content)>,
    /// The revision of the entry or change request that they are from, if the operation does not contain them.
    pub source: Option<LogId>,
}

impl NewValues {
    pub fn of<V: View>(view: &V, op: &Op) -> Result<NewValues, V::Error> {
        let one = |namespace: &Namespace, key: &Key, content| vec![(namespace.clone(), key.clone(), content)];
        Ok(match op {
            Op::Set { namespace, key, content } => {
                NewValues { values: one(namespace, key, content.clone()), source: None }
            }
            Op::Txn(txn) => NewValues::set_by(txn.ops().to_vec(), None),
            Op::Rollback { namespace, key, revision } => match view.key_at(namespace, key, *revision)? {
                Some(KeyState::Live(old)) => {
                    NewValues { values: one(namespace, key, old.content), source: Some(*revision) }
                }
                _ => NewValues::default(),
            },
            _ if let Some(draft) = op.draft() => NewValues::set_by(draft.txn.ops().to_vec(), None),
            _ if let Some(id) = op.written_change() => NewValues::of_change(view, id)?,
            _ => NewValues::default(),
        })
    }

    /// The values that a pending change request would publish, or that the revert of another one would restore.
    fn of_change<V: View>(view: &V, id: &str) -> Result<NewValues, V::Error> {
        let Some(record) = view.resource(ChangeRequest::KIND.byte, id)? else { return Ok(NewValues::default()) };
        let change = ChangeRequest::of(&record, view.restored());
        let ops = if change.state.is_pending() { change.draft.txn.ops().to_vec() } else { change.undoing() };
        Ok(NewValues::set_by(ops, Some(record.revision)))
    }

    pub(super) fn set_by(ops: Vec<TxnOp>, source: Option<LogId>) -> NewValues {
        let values = ops.into_iter().filter_map(|op| match op {
            TxnOp::Set { namespace, key, content } => Some((namespace, key, content)),
            TxnOp::Delete { .. } => None,
        });
        NewValues { values: values.collect(), source }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_matches_any_characters() {
        let matching =
            [("a", "a"), ("*", "a/b"), ("*.port", "db.port"), ("*.port", ".port"), ("a*b*c", "abbc"), ("a**", "a")];
        let others = [("a", "ab"), ("*.port", "db_port"), ("a*a", "a"), ("a*b*c", "acb"), ("*b*b*", "b"), ("a.", "ab")];
        matching.iter().for_each(|(pattern, key)| assert!(key_matches(pattern, key), "{pattern} {key}"));
        others.iter().for_each(|(pattern, key)| assert!(!key_matches(pattern, key), "{pattern} {key}"));
    }
}
