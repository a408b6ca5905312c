//! What the author of a write should know, although it has passed. It is found afterwards, so it can refuse nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::api::Wanted;
use crate::api::groups::gateway::Gateway;
use crate::api::groups::locator::Locator;
use crate::api::groups::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::api::latest::{ApiHandle, ReadError};
use crate::api::replica::prepare::schemas::Subject;
use crate::apply::latest::model_view;
use crate::base::Level;
use crate::base::limits::limits;
use crate::host::StoreError;
use crate::keys::StateView;
use crate::model::latest::{Applied, Entry, Op, Outcome, Policies, Policy, Txn, View};
use crate::model::{ChangeState, Grants, HeirRules, Inheritance, Key, Namespace, Role, Rule, Violation, key_matches};

limits! {
    /// How long the response to a write waits for its warnings.
    WARNINGS_WAIT: Duration = Duration::from_secs(1);
    /// The number of descendants whose policies are searched for stages after a write.
    DESCENDANTS_SEARCHED_MAX: usize = 64;
}

/// The end of the warning for a direct write under a policy with stages.
const SKIPPED_STAGES: &str = "has stages, and this direct write has skipped them. Propose a change to use them";

/// The entries of a write. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Written {
    keys: BTreeMap<Namespace, Vec<Key>>,
    /// A schema could be used to guess other secrets.
    rights: Arc<Grants>,
}

impl Written {
    /// `None` if the operation writes no entries.
    pub fn by(op: &Op, rights: &Arc<Grants>) -> Option<Written> {
        let mut written = Written { keys: BTreeMap::new(), rights: rights.clone() };
        match op {
            Op::Set { namespace, key, .. } | Op::Delete { namespace, key } | Op::Rollback { namespace, key, .. } => {
                written.keys.insert(namespace.clone(), vec![key.clone()]);
            }
            Op::Txn(txn) => written.add(txn),
            // Its outcome has the entries.
            _ if op.written_change().is_some() => {}
            _ => return None,
        }
        Some(written)
    }

    fn add(&mut self, txn: &Txn) {
        txn.ops().iter().for_each(|op| self.keys.entry(op.name().0.clone()).or_default().push(op.name().1.clone()));
    }

    /// The warnings that need no schema, and the values for the advisory schemas of descendants.
    fn read(&self, view: &StateView) -> Result<(Vec<String>, Subject), StoreError> {
        let (mut warnings, mut subject) = (Vec::new(), Subject::default());
        let has_policies = view.may_have::<Policy>();
        for (namespace, keys) in &self.keys {
            let (state, Some(mut ancestors)) = (model_view(view), view.lineage(namespace, None)?) else { continue };
            ancestors.namespaces.remove(0);
            let advisory = if has_policies { HeirRules::of(&state, namespace)?.advisory } else { BTreeMap::new() };
            for key in keys.iter().filter(|_| !ancestors.namespaces.is_empty() || !advisory.is_empty()) {
                let inherited = view.read_effective_entry(&ancestors, key)?;
                let Some(Entry { content, .. }) = view.read_entry(namespace, key)? else {
                    let policy = advisory.get(&Rule::Required(key.clone())).filter(|_| inherited.is_none());
                    warnings.extend(
                        policy.map(|it| unbound(Violation::required(namespace.clone(), key.clone(), it.clone()))),
                    );
                    continue;
                };
                if let Some(secret) = inherited.filter(|it| it.content.is_sealed && !content.is_sealed) {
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
        if has_policies && view.level() >= Level::EVIDENCE {
            let staged = self.optional_stages(&model_view(view))?;
            warnings.extend(staged.map(|prefix| format!("the policy of {prefix} {SKIPPED_STAGES}")));
        }
        Ok((warnings, subject))
    }

    /// The prefix of a policy with stages that it does not require, above these namespaces or their descendants.
    fn optional_stages<V: View>(&self, state: &V) -> Result<Option<Namespace>, V::Error> {
        let mut reached = Vec::from_iter(self.keys.keys().cloned());
        let reached_max = reached.len() + DESCENDANTS_SEARCHED_MAX.get();
        let mut next = 0;
        while let Some(parent) = reached.get(next) {
            reached.extend(Inheritance::children_of(state, parent, reached_max - reached.len())?);
            next += 1;
        }
        let mut policies = Policies::above(state, &reached)?.0.into_iter();
        Ok(policies.find(|(_, (_, policy))| policy.has_stages() && !policy.requires_stages()).map(|(prefix, _)| prefix))
    }
}

pub(crate) fn plain_over_secret(heir: &Namespace, Entry { namespace, key, .. }: &Entry) -> String {
    format!("{heir}/-/{key} is plain, and overrides a secret of {namespace}: all readers of {heir} can see it")
}

fn unbound(Violation { namespace, key, policy, message, .. }: Violation) -> String {
    format!("{policy} inherits {namespace}/-/{key}, and its policy refuses this: {message}")
}

/// Finds the warnings of a write.
pub(crate) struct Warnings {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Warnings {
    pub(in crate::api) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Warnings> {
        Arc::new(Warnings { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// Empty also if they cannot be read in time.
    pub(crate) async fn warnings(&self, mut written: Written, Applied { revision, outcome }: &Applied) -> Vec<String> {
        match outcome {
            Outcome::Set { .. } | Outcome::Deleted | Outcome::Txn { .. } => {}
            Outcome::Reviewed { change, .. } if !ChangeState::is_pending(change.change.state) => {
                written.add(&change.change.draft.txn)
            }
            _ => return Vec::new(),
        }
        let (group, host) = (revision.group(), self.groups.host());
        let read = async {
            match self.groups.local(group) {
                Some(replica) => warnings_in(&self.groups, &replica, written).await,
                None if self.groups.main().level() < Level::TEAMS => Ok(Vec::new()),
                None => Box::pin(self.gateway.ask(group, &Wanted::default(), written)).await,
            }
        };
        let found = host.until(host.clock.now().after(WARNINGS_WAIT.get()), read).await;
        let mut warnings = found.and_then(Result::ok).unwrap_or_default();
        // The request to a replica does not say whether the write was direct.
        if matches!(outcome, Outcome::Reviewed { .. }) {
            warnings.retain(|warning| !warning.ends_with(SKIPPED_STAGES));
        }
        warnings
    }
}

async fn warnings_in(groups: &Locator, replica: &ApiHandle, written: Written) -> Result<Vec<String>, ReadError> {
    let (mut warnings, subject) = replica.look(&replica.view()?, move |view| Ok(written.read(view)?)).await?;
    let violations = replica.shared.advice.violations(groups.host(), groups.main().vault(), subject).await;
    warnings.extend(violations.unwrap_or_default().into_iter().map(unbound));
    Ok(warnings)
}

impl Rpc for Written {
    const KIND: RpcKind = RpcKind::Warnings;
    type Response = Vec<String>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&warnings_in(on.groups, on.replica, self).await?))
    }
}
