//! Checks current entries against schemas: those below a prefix, and those that namespaces inherit.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::base::limits::{WATCH_BYTES, limits};
use confman_core::host::{StoreError, Work};
use confman_core::model::{Content, Grants, Key, Namespace, NewChecks, Role, SchemaSet, Violation};
use confman_plans::schema::Budget;
use confman_storage::apply::model_view;
use confman_storage::keys::{StateView, Steps, config};
use serde::{Deserialize, Serialize};

use super::Wanted;
use super::gateway::Gateway;
use super::locator::Locator;
use super::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::replica::prepare::schemas::{compile, violations};
use crate::replica::{ApiHandle, ReadError};

limits! {
    /// A check of current entries ends when it has found so many violations.
    VIOLATIONS_MAX: usize = 1000;
}

/// The schemas of a policy, and the entries to check against them. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Check {
    prefix: Namespace,
    #[serde(with = "super::codec")]
    schemas: SchemaSet,
    /// One namespace. By default, the prefix and all below it.
    ancestor: Option<Namespace>,
    /// Whoever sets a schema learns something about the secrets that it checks.
    skips_secrets: bool,
}

/// Asks which inherited entries schemas apply to. It is sent between nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Descendants {
    /// For these schemas on the namespaces below a prefix.
    Below(Namespace, #[serde(with = "super::codec")] SchemaSet),
    /// For a namespace that gets these parents.
    With(Namespace, Vec<Namespace>),
}

impl Descendants {
    fn checks(self, view: &StateView) -> Result<Vec<Check>, StoreError> {
        let view = &model_view(view);
        let NewChecks { ancestors, schemas: policies, .. } = match self {
            Descendants::Below(prefix, schemas) => NewChecks::of_policy(view, &prefix, schemas)?,
            Descendants::With(namespace, parents) => NewChecks::of_parents(view, &namespace, &parents)?,
        };
        let checks = policies.iter().flat_map(|(prefix, schemas)| {
            ancestors.iter().filter(|ancestor| !ancestor.is_within(prefix)).map(|ancestor| Check {
                prefix: prefix.clone(),
                schemas: schemas.clone(),
                ancestor: Some(ancestor.clone()),
                skips_secrets: true,
            })
        });
        Ok(checks.collect())
    }
}

/// Finds the entries that break a policy.
pub struct Violations {
    groups: Arc<Locator>,
    gateway: Arc<Gateway>,
}

impl Violations {
    pub(crate) fn new(groups: &Arc<Locator>, gateway: &Arc<Gateway>) -> Arc<Violations> {
        Arc::new(Violations { groups: groups.clone(), gateway: gateway.clone() })
    }

    /// Adds the namespaces below a prefix that neither have nor inherit one of these keys. Returns whether there may be more.
    pub(crate) async fn add_lacking(
        &self,
        prefix: &Namespace,
        keys: &BTreeSet<Key>,
        found: &mut Vec<Violation>,
        wanted: &Wanted,
    ) -> Result<bool, ReadError> {
        let newest = wanted.newest();
        let ask = || {
            self.gateway.ask(
                self.groups.group_of(prefix),
                &newest,
                LackingKeys { prefix: prefix.clone(), keys: keys.clone() },
            )
        };
        found.extend(self.groups.between_splits(ask).await?);
        found.truncate(VIOLATIONS_MAX.get());
        Ok(found.len() == VIOLATIONS_MAX.get())
    }

    /// The current entries below a prefix that these schemas refuse, and whether there may be more.
    pub async fn violations(
        &self,
        prefix: &Namespace,
        schemas: &SchemaSet,
        wanted: &Wanted,
    ) -> Result<(Vec<Violation>, bool), ReadError> {
        let check = Check { prefix: prefix.clone(), schemas: schemas.clone(), ancestor: None, skips_secrets: false };
        self.run_checks(if schemas.texts.is_empty() { Vec::new() } else { vec![check] }, wanted).await
    }

    /// The same for what these namespaces inherit from others, overridden or not.
    pub async fn inherited_violations(
        &self,
        (prefix, schemas): (&Namespace, &SchemaSet),
        rights: &Grants,
        wanted: &Wanted,
    ) -> Result<(Vec<Violation>, bool), ReadError> {
        let checks = self.checks(prefix, Descendants::Below(prefix.clone(), schemas.clone()), rights, wanted).await?;
        self.run_checks(checks, wanted).await
    }

    /// The same for what a namespace would inherit from new parents, against its schemas and those of its descendants.
    pub async fn violations_of_parents(
        &self,
        (namespace, parents): (&Namespace, &[Namespace]),
        rights: &Grants,
        wanted: &Wanted,
    ) -> Result<Vec<Violation>, ReadError> {
        let mut checks =
            self.checks(namespace, Descendants::With(namespace.clone(), parents.to_vec()), rights, wanted).await?;
        // Apply refuses such parents.
        checks.retain(|check| check.ancestor.iter().all(|ancestor| rights.allow(Role::Reader, ancestor)));
        Ok(self.run_checks(checks, wanted).await?.0)
    }

    async fn checks(
        &self,
        of: &Namespace,
        descendants: Descendants,
        rights: &Grants,
        wanted: &Wanted,
    ) -> Result<Vec<Check>, ReadError> {
        let newest = wanted.newest();
        let ask = || self.gateway.ask(self.groups.group_of(of), &newest, descendants.clone());
        let mut checks = self.groups.between_splits(ask).await?;
        for check in &mut checks {
            check.skips_secrets = !check.ancestor.iter().all(|ancestor| rights.allow(Role::Secrets, ancestor));
        }
        Ok(checks)
    }

    async fn run_checks(&self, checks: Vec<Check>, wanted: &Wanted) -> Result<(Vec<Violation>, bool), ReadError> {
        let mut all = Vec::new();
        for check in checks {
            let before = all.len();
            let mut from = Some(Bytes::new());
            let mut group = GroupId::MAIN;
            let mut wanted = wanted.newest();
            while all.len() < VIOLATIONS_MAX.get() {
                // After a split, the check begins again.
                let owner = self.groups.group_of(check.ancestor.as_ref().unwrap_or(&check.prefix));
                if std::mem::replace(&mut group, owner) != owner {
                    all.truncate(before);
                    (from, wanted.linearizable) = (Some(Bytes::new()), true);
                }
                let Some(start) = from else { break };
                let ViolationPage { found, next } =
                    self.gateway.ask(group, &wanted, CheckEntries { check: check.clone(), from: start }).await?;
                all.extend(found);
                (from, wanted.linearizable) = (next, false);
            }
        }
        let more = all.len() >= VIOLATIONS_MAX.get();
        all.truncate(VIOLATIONS_MAX.get());
        Ok((all, more))
    }
}

type Entries = (Vec<(Namespace, Key, Content)>, Option<Bytes>);

impl Check {
    fn entries_from(&self, view: &StateView, from: Bytes) -> Result<Entries, StoreError> {
        let mut values = Vec::new();
        let mut bytes = 0;
        let ranges = match &self.ancestor {
            Some(ancestor) => vec![config::range(view.group(), ancestor, "", None)],
            None => config::ranges_with_below(view.group(), &self.prefix).into(),
        };
        for mut range in ranges {
            range.start = range.start.max(from.clone());
            let mut steps = Steps::new(range);
            while !steps.is_done() {
                for (row_key, row) in steps.next(view.raw(), usize::MAX)? {
                    if bytes > WATCH_BYTES.get() {
                        return Ok((values, Some(row_key)));
                    }
                    bytes += row_key.len() + row.len();
                    let state = config::decode_key(view.group(), &row_key)
                        .and_then(|(of, key)| config::decode_state(of, key, &row));
                    let entry = state.map_err(|error| error.in_store(view.store_name()))?.live();
                    let entry = entry.filter(|entry| !(self.skips_secrets && entry.content.is_sealed));
                    values.extend(entry.map(|entry| (entry.namespace, entry.key, entry.content)));
                }
            }
        }
        Ok((values, None))
    }
}

/// If no namespace exists yet, the prefix itself lacks the keys.
async fn lacking(replica: &ApiHandle, prefix: Namespace, keys: BTreeSet<Key>) -> Result<Vec<Violation>, ReadError> {
    let view = replica.view()?;
    let read = move || {
        let mut existing = Vec::new();
        let mut all = Vec::new();
        for namespace in view.namespaces_within(&prefix)? {
            existing.extend(view.namespace(&namespace)?.map(|_| namespace));
        }
        existing.extend(existing.is_empty().then(|| prefix.clone()));
        for namespace in existing {
            let Some(lineage) = view.lineage(&namespace, None)? else { continue };
            for key in &keys {
                if all.len() < VIOLATIONS_MAX.get() && view.read_effective_entry(&lineage, key)?.is_none() {
                    let violation = Violation::required(namespace.clone(), key.clone(), prefix.clone());
                    all.push(Violation { message: violation.message + ", and is missing", ..violation });
                }
            }
        }
        Ok(all)
    };
    replica.shared.host.offload(Work::Read, read).await
}

/// Requests the violations of the namespaces below a prefix that lack one of these keys.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct LackingKeys {
    prefix: Namespace,
    keys: BTreeSet<Key>,
}

impl Rpc for LackingKeys {
    const KIND: RpcKind = RpcKind::Lacking;
    type Response = Vec<Violation>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        Ok(Encoded::new(&lacking(on.replica, self.prefix, self.keys).await?))
    }
}

impl Rpc for Descendants {
    const KIND: RpcKind = RpcKind::Checks;
    type Response = Vec<Check>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let view = on.replica.view()?;
        Ok(Encoded::new(&on.groups.host().offload(Work::Read, move || self.checks(&view)).await?))
    }
}

/// Checks some entries of a replica, from a row on.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct CheckEntries {
    check: Check,
    from: Bytes,
}

/// The violations in some entries, and the row to continue with.
#[derive(Serialize, Deserialize)]
pub(crate) struct ViolationPage {
    found: Vec<Violation>,
    next: Option<Bytes>,
}

impl Rpc for CheckEntries {
    const KIND: RpcKind = RpcKind::Violations;
    type Response = ViolationPage;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let CheckEntries { check, from } = self;
        let host = on.groups.host();
        let view = on.replica.view()?;
        let read = check.clone();
        let (values, next) = host.offload(Work::Read, move || read.entries_from(&view, from)).await?;
        let keys = host.until(on.replica.read_deadline(), on.groups.main().vault().keys_for(&values)).await;
        let keys = keys.ok_or(ReadError::Overloaded)??;
        let run = move || {
            let schemas = [(check.prefix, compile(&check.schemas))];
            values.iter().flat_map(|one| violations(&schemas, one, &keys, &mut Budget::of_write())).collect::<Vec<_>>()
        };
        let found = host.offload(Work::Compute, run).await;
        Ok(Encoded::new(&ViolationPage { found, next }))
    }
}
