//! What the author of a write should know, although it has passed. It is found afterwards, so it can refuse nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, Level, LogIndex};
use confman_core::host::StoreError;
use confman_core::model::{
    Applied, ChangeRequest, ChangeState, DescendantRules, Entry, Grants, Inheritance, Key, Namespace, Op, Outcome,
    Policies, Policy, Role, Rule, View, Violation, depth_first, key_matches,
};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;
use serde::{Deserialize, Serialize};

use crate::replica::prepare::schemas::Subject;
use crate::replica::unconfirmed::EntryWrite;
use crate::replica::{ApiHandle, ReadError};
use crate::routing::Wanted;
use crate::routing::gateway::Gateway;
use crate::routing::locator::Locator;
use crate::routing::rpc::{Encoded, Rpc, RpcKind, Served, Serving};

limits! {
    /// How long the response to a write waits for its warnings.
    WARNINGS_WAIT: Duration = Duration::from_secs(1);
}

/// The end of the warning for a direct write under a policy with stages.
const SKIPPED_STAGES: &str = "has stages, and this direct write has skipped them. Propose a change to use them";

const UNCHECKED: &str = "the node did not find the warnings of this request";

/// What the warnings need of a write, which is gone when its outcome is known.
pub struct WriteSummary {
    /// Empty for a step of a change request: its outcome has the entries.
    entries: Vec<EntryWrite>,
    is_dry_run: bool,
    /// Whether the client has asked for default stages. If the write has passed, it needed none.
    uses_default_stages: bool,
    rights: Arc<Grants>,
}

impl WriteSummary {
    /// `None` if the operation neither writes nor proposes entries.
    pub fn of(op: &Op, is_dry_run: bool, rights: &Arc<Grants>) -> Option<WriteSummary> {
        let entries = match op {
            Op::Set { namespace, key, .. } | Op::Delete { namespace, key } | Op::Rollback { namespace, key, .. } => {
                vec![EntryWrite { namespace: namespace.clone(), key: key.clone(), is_delete: false }]
            }
            Op::Txn(txn) => txn.ops().iter().map(EntryWrite::from).collect(),
            _ if op.written_change().is_some() || op.draft().is_some() => Vec::new(),
            _ => return None,
        };
        Some(WriteSummary { entries, is_dry_run, uses_default_stages: false, rights: rights.clone() })
    }

    /// See [`Submission::uses_default_stages`](super::submit::Submission::uses_default_stages).
    pub fn with_default_stages(self, uses_default_stages: bool) -> WriteSummary {
        WriteSummary { uses_default_stages, ..self }
    }

    /// `None` if the write was refused, or had no effect.
    fn query(self, Applied { revision, outcome }: &Applied) -> Option<WarningsQuery> {
        let mut entries = self.entries;
        let mut is_written = !self.is_dry_run;
        match outcome {
            Outcome::Set { .. } | Outcome::Txn { .. } => {}
            // Only its outcome says whether a rollback deletes.
            Outcome::Deleted => entries.iter_mut().for_each(|entry| entry.is_delete = true),
            Outcome::Reviewed { change: shown, .. } => {
                entries = entries_of(&shown.change);
                is_written &= !shown.change.state.is_pending();
                // A dry run of a revert would be warned of its own change request.
                if !is_written && shown.change.state == ChangeState::Reverted {
                    return None;
                }
            }
            _ => return None,
        }
        Some(WarningsQuery { entries, written_at: is_written.then_some(revision.index), rights: self.rights })
    }
}

/// The entries that the last step of a change request has written, or that its publishing would write.
fn entries_of(change: &ChangeRequest) -> Vec<EntryWrite> {
    match change.state {
        ChangeState::Reverted => change.undoing().iter().map(EntryWrite::from).collect(),
        // It cannot be published while a change request of the same entry is unconfirmed.
        state if state.is_pending() && change.draft.confirm_within.is_some() => Vec::new(),
        _ => change.draft.txn.ops().iter().map(EntryWrite::from).collect(),
    }
}

/// Requests the warnings of a write. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct WarningsQuery {
    entries: Vec<EntryWrite>,
    /// `None` for a dry run or a draft, which are warned only of the reverts that they would disarm.
    written_at: Option<LogIndex>,
    rights: Arc<Grants>,
}

impl WarningsQuery {
    async fn run(self, groups: &Locator, replica: &ApiHandle) -> Result<Vec<String>, ReadError> {
        // These come first, because a header has room for only a few warnings.
        let mut warnings = replica.disarmed_reverts(&self.entries, self.written_at).await?;
        if self.written_at.is_some() {
            warnings.extend(warnings_in(groups, replica, self.into()).await?);
        }
        Ok(warnings)
    }
}

impl From<WarningsQuery> for Written {
    fn from(query: WarningsQuery) -> Written {
        let mut keys = BTreeMap::<Namespace, Vec<Key>>::new();
        for entry in query.entries {
            keys.entry(entry.namespace).or_default().push(entry.key);
        }
        Written { keys, rights: query.rights }
    }
}

/// The entries of a write, by namespace.
struct Written {
    keys: BTreeMap<Namespace, Vec<Key>>,
    /// A schema could be used to guess other secrets.
    rights: Arc<Grants>,
}

impl Written {
    /// The warnings that need no schema, and the values for the advisory schemas of descendants.
    fn read(&self, view: &StateView) -> Result<(Vec<String>, Subject), StoreError> {
        let mut warnings = Vec::new();
        let mut subject = Subject::default();
        let has_policies = view.may_have::<Policy>();
        for (namespace, keys) in &self.keys {
            let (state, Some(mut ancestors)) = (model_view(view), view.lineage(namespace, None)?) else { continue };
            ancestors.namespaces.remove(0);
            let rules = if has_policies { DescendantRules::for_keys(&state, namespace, keys)? } else { None };
            let advisory = rules.map(|(rules, _)| rules.advisory).unwrap_or_default();
            for key in keys.iter().filter(|_| !ancestors.namespaces.is_empty() || !advisory.is_empty()) {
                let inherited = view.read_effective_entry(&ancestors, key)?;
                let Some(Entry { content, .. }) = view.read_entry(namespace, key)? else {
                    let policy = advisory.get(&Rule::Required(key.clone())).filter(|_| inherited.is_none());
                    warnings
                        .extend(policy.map(|policy| {
                            unbound(Violation::required(namespace.clone(), key.clone(), policy.clone()))
                        }));
                    continue;
                };
                if let Some(secret) = inherited.filter(|entry| entry.content.is_sealed && !content.is_sealed) {
                    warnings.push(plain_over_secret(namespace, &secret));
                }
                let matching = advisory.iter().filter_map(|(rule, prefix)| match rule {
                    Rule::Schema { pattern, .. } if key_matches(pattern, key.as_str()) => {
                        Some((prefix.clone(), pattern.clone()))
                    }
                    _ => None,
                });
                if !content.is_sealed || self.rights.allow(Role::Secrets, namespace) {
                    subject.add(&state, (namespace.clone(), key.clone(), content), matching.collect())?;
                }
            }
        }
        if has_policies {
            let staged = self.optional_stages(&model_view(view))?;
            warnings.extend(staged.map(|prefix| format!("the policy of {prefix} {SKIPPED_STAGES}")));
        }
        Ok((warnings, subject))
    }

    /// The prefix of a policy with stages that it does not require, above these namespaces or their descendants.
    fn optional_stages<V: View>(&self, state: &V) -> Result<Option<Namespace>, V::Error> {
        let written: Vec<_> = self.keys.keys().cloned().collect();
        let reached = depth_first(&written, |parent| Inheritance::children_of(state, parent, usize::MAX))?;
        let mut policies = Policies::above(state, &reached)?.0.into_iter();
        Ok(policies.find(|(_, (_, policy))| policy.has_stages() && !policy.requires_stages()).map(|(prefix, _)| prefix))
    }
}

pub fn plain_over_secret(descendant: &Namespace, Entry { namespace, key, .. }: &Entry) -> String {
    format!(
        "{descendant}/-/{key} is plain, and overrides a secret of {namespace}: all readers of {descendant} can see it"
    )
}

fn unbound(Violation { namespace, key, policy, message, .. }: Violation) -> String {
    format!("{policy} inherits {namespace}/-/{key}, and its policy refuses this: {message}")
}

/// Finds the warnings of a write.
pub struct Warnings {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Warnings {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Warnings> {
        Arc::new(Warnings { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// If the read fails or takes too long, one warning says so.
    pub async fn warnings(&self, write: WriteSummary, applied: &Applied) -> Vec<String> {
        let needed_no_stages = write.uses_default_stages && self.groups.main().level() >= Level::DEFAULT_STAGES;
        let Some(query) = write.query(applied) else { return Vec::new() };
        let host = self.groups.host();
        let read = self.ask(applied.revision.group(), query);
        let found = host.until(host.clock.now().after(WARNINGS_WAIT.get()), read).await;
        let Some(Ok(mut warnings)) = found else { return vec![UNCHECKED.to_owned()] };
        // The request to a replica does not say whether the write was direct.
        if needed_no_stages || matches!(applied.outcome, Outcome::Reviewed { .. }) {
            warnings.retain(|warning| !warning.ends_with(SKIPPED_STAGES));
        }
        warnings
    }

    /// The warnings of the reverts that the publishing of a draft would disarm.
    pub fn warnings_of_draft<'a>(
        &'a self,
        draft: &ChangeRequest,
        rights: &Arc<Grants>,
    ) -> impl Future<Output = Result<Vec<String>, ReadError>> + use<'a> {
        let (namespace, _) = draft.draft.txn.ops()[0].name();
        let query = WarningsQuery { entries: entries_of(draft), written_at: None, rights: rights.clone() };
        self.ask(self.groups.group_of(namespace), query)
    }

    /// The warnings of the reverts that writes would block. Each write says whether it deletes its entry.
    pub async fn blocked_reverts(
        &self,
        writes: Vec<(Namespace, Key, bool)>,
        rights: &Arc<Grants>,
    ) -> Result<Vec<String>, ReadError> {
        let mut by_group = BTreeMap::<GroupId, Vec<EntryWrite>>::new();
        for (namespace, key, is_delete) in writes {
            by_group.entry(self.groups.group_of(&namespace)).or_default().push(EntryWrite {
                namespace,
                key,
                is_delete,
            });
        }
        let mut warnings = Vec::new();
        for (group, entries) in by_group {
            warnings.extend(match self.groups.local(group) {
                Some(replica) => replica.blocked_reverts(&entries).await?,
                // Another node also names the change requests that are replaced as a whole.
                None => self.ask(group, WarningsQuery { entries, written_at: None, rights: rights.clone() }).await?,
            });
        }
        Ok(warnings)
    }

    async fn ask(&self, group: GroupId, query: WarningsQuery) -> Result<Vec<String>, ReadError> {
        if let Some(replica) = self.groups.local(group) {
            return query.run(&self.groups, &replica).await;
        }
        Box::pin(self.gateway.ask(group, &Wanted::default(), query)).await
    }
}

async fn warnings_in(groups: &Locator, replica: &ApiHandle, written: Written) -> Result<Vec<String>, ReadError> {
    let view = replica.view_for_warnings()?;
    let (mut warnings, subject) = replica.look(&view, move |view| Ok(written.read(view)?)).await?;
    match replica.shared.advice.violations(groups.host(), groups.main().vault(), subject).await {
        Ok(violations) => warnings.extend(violations.into_iter().map(unbound)),
        Err(_) => warnings.push(UNCHECKED.to_owned()),
    }
    Ok(warnings)
}

impl Rpc for WarningsQuery {
    const KIND: RpcKind = RpcKind::WriteWarnings;
    type Response = Vec<String>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&self.run(on.groups, on.replica).await?))
    }
}
