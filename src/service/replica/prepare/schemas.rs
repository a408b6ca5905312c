//! Checks values against the schemas of their policies, before the leader proposes them.
//!
//! The `Clearance` of the write gets the result, with the revisions of the policies that it is for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use confman_core::base::LogId;
use confman_core::base::limits::limits;
use confman_core::host::{Host, StoreError, Work};
use confman_core::model::{
    Checked, Content, Denial, Key, Namespace, NewChecks, NewValues, Policies, Policy, Resource, SchemaPolicies,
    SchemaSet, View, Violation, Write,
};
use confman_plans::schema::{Budget, Schemas};
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

use super::sealing::Unsealed;
use crate::replica::ReadError;
use crate::replica::vault::{Keys, Vault};

limits! {
    /// The number of compiled schemas that are kept, and an upper estimate of their memory.
    COMPILED_MAX: usize = 8192;
    COMPILED_BYTES_MAX: usize = 512 << 20;
    /// The number of violations that a refused write reports.
    VIOLATIONS_MAX: usize = 100;
    /// The policies of a larger write are read on another thread.
    SMALL_WRITE_BYTES: usize = 4 << 10;
    /// After more changes during the check of a new policy or new parents, it begins again.
    CHANGES_SINCE_CHECK_MAX: usize = 500_000;
}

/// Compiled schemas, or why this version cannot compile them.
type Compiled = Arc<Result<Schemas, String>>;
/// The prefix of a policy, and a pattern.
type SchemaName = (Namespace, String);

/// The checks of one replica.
#[derive(Default)]
pub(crate) struct SchemaChecks {
    /// Whether apply has asked for a check. Until then, writes pay nothing for schemas.
    is_needed: AtomicBool,
    /// With the revision of the policy. All writes share this cache.
    compiled: Mutex<BTreeMap<SchemaName, (LogId, Compiled)>>,
}

/// Values, and the schemas that match their keys.
#[derive(Default)]
pub(crate) struct Subject {
    values: Vec<(Namespace, Key, Content)>,
    /// For each value.
    matching: Vec<Vec<SchemaName>>,
    policies: BTreeMap<Namespace, (LogId, SchemaSet)>,
}

impl Subject {
    pub fn add<V: View>(
        &mut self,
        view: &V,
        value: (Namespace, Key, Content),
        matching: Vec<SchemaName>,
    ) -> Result<(), V::Error> {
        for (prefix, _) in &matching {
            if !self.policies.contains_key(prefix) {
                let found =
                    view.resource(Policy::KIND.byte, prefix.as_str())?.expect("a rule is of a policy that exists");
                self.policies.insert(prefix.clone(), (found.revision, SchemaSet::of(&found)));
            }
        }
        if !matching.is_empty() {
            self.values.push(value);
            self.matching.push(matching);
        }
        Ok(())
    }

    /// `None` if `compiled` lacks a schema.
    fn violations(
        &self,
        compiled: impl Fn(&SchemaName, &(LogId, SchemaSet)) -> Option<Compiled>,
        keys: &Keys,
        budget: &mut Budget,
    ) -> Option<Vec<Violation>> {
        let mut all = Vec::new();
        for (value, names) in self.values.iter().zip(&self.matching) {
            let schemas = names.iter().map(|name| Some((name.0.clone(), compiled(name, &self.policies[&name.0])?)));
            all.extend(violations(&schemas.collect::<Option<Vec<_>>>()?, value, keys, budget));
            if all.len() >= VIOLATIONS_MAX.get() || budget.is_spent() {
                break;
            }
        }
        all.truncate(VIOLATIONS_MAX.get());
        Some(all)
    }
}

impl SchemaChecks {
    pub fn set_needed(&self) {
        self.is_needed.store(true, Ordering::Relaxed);
    }

    /// `None` if no schema applies.
    pub async fn check(
        self: &Arc<Self>,
        host: &Host,
        vault: &Vault,
        view: StateView,
        write: &Arc<Write>,
    ) -> Result<Option<Checked>, Unsealed> {
        if let Some(checked) = write.checked().and_then(|checked| checked.source) {
            return Ok(Box::pin(check_unseen(host, vault, view, write.clone(), checked)).await?);
        }
        if !self.is_needed.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let (checked, subject) = read_for(host, view, write, subject).await.map_err(ReadError::from)?;
        if checked.policies.is_empty() {
            return Ok(None);
        }
        Ok(Some(Checked { violations: self.violations(host, vault, subject).await?, ..checked }))
    }

    /// Only a check that takes less time than a change of threads runs on this one.
    pub async fn violations(
        self: &Arc<Self>,
        host: &Host,
        vault: &Vault,
        subject: Subject,
    ) -> Result<Vec<Violation>, Unsealed> {
        let has_secrets = subject.values.iter().any(|(.., content)| content.is_sealed);
        let keys = if has_secrets { vault.keys_for(&subject.values).await? } else { Keys::Unused };
        if let Keys::Locked(master_key) = keys {
            return Err(Unsealed::Denied(Denial::Locked(master_key)));
        }
        let mut small = Budget::small();
        let quick =
            (!has_secrets).then(|| subject.violations(|name, policy| self.known(name, policy.0), &keys, &mut small));
        if let Some(violations) = quick.flatten().filter(|_| !small.is_spent()) {
            return Ok(violations);
        }
        let this = self.clone();
        let check =
            move || subject.violations(|name, policy| Some(this.compile(name, policy)), &keys, &mut Budget::of_write());
        Ok(host.offload(Work::Compute, check).await.expect("it compiles all schemas"))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SchemaName, (LogId, Compiled)>> {
        self.compiled.lock().expect("no holder of this lock can panic")
    }

    fn known(&self, name: &SchemaName, revision: LogId) -> Option<Compiled> {
        self.lock().get(name).filter(|(at, _)| *at == revision).map(|(_, schema)| schema.clone())
    }

    fn compile(&self, name: &SchemaName, (revision, all): &(LogId, SchemaSet)) -> Compiled {
        if let Some(known) = self.known(name, *revision) {
            return known;
        }
        let schema = compile(&SchemaSet { texts: [(name.1.clone(), all.texts[&name.1].clone())].into(), ..*all });
        let weight = |schema: &Compiled| Result::as_ref(schema).map_or(0, Schemas::weight);
        // Those that go are freed after the lock.
        let mut evicted = Vec::new();
        let mut kept = self.lock();
        let mut bytes = weight(&schema) + kept.values().map(|(_, schema)| weight(schema)).sum::<usize>();
        // A write goes through its schemas in order. If they do not all fit, the last ones stay for the next write.
        while (kept.len() >= COMPILED_MAX.get() || bytes > COMPILED_BYTES_MAX.get())
            && let Some((_, (_, first))) = kept.pop_first()
        {
            bytes -= weight(&first);
            evicted.push(first);
        }
        kept.insert(name.clone(), (*revision, schema.clone()));
        schema
    }
}

pub(crate) fn compile(schemas: &SchemaSet) -> Compiled {
    Arc::new(Schemas::compile_with(&schemas.texts, schemas.checks_formats))
}

/// For a new policy or new parents, checks the entries that have changed after the state that its node has checked.
async fn check_unseen(
    host: &Host,
    vault: &Vault,
    view: StateView,
    write: Arc<Write>,
    checked: LogId,
) -> Result<Option<Checked>, ReadError> {
    let source = view.applied();
    let read = move || {
        let checks = NewChecks::of(&model_view(&view), &write.op)?;
        Ok::<_, StoreError>((checks.unseen(&model_view(&view), checked, CHANGES_SINCE_CHECK_MAX.get())?, checks))
    };
    let (Some(unseen), checks) = host.offload(Work::Read, read).await? else { return Ok(None) };
    let values: Vec<_> = unseen.into_iter().map(|entry| (entry.namespace, entry.key, entry.content)).collect();
    let keys = vault.keys_for(&values).await?;
    let check = move || {
        checks.schemas.iter().filter(|_| !values.is_empty()).find_map(|(prefix, schemas)| {
            let schemas = [(prefix.clone(), compile(schemas))];
            let mut own = values.iter().filter(|(namespace, ..)| checks.applies(prefix, namespace));
            own.find_map(|value| violations(&schemas, value, &keys, &mut Budget::of_write()).pop())
        })
    };
    let violations = Vec::from_iter(host.offload(Work::Compute, check).await);
    Ok(Some(Checked { source, violations, ..Checked::default() }))
}

/// Reads what a write depends on: at once if the write is small and all is in memory, and otherwise on another thread.
pub(in crate::replica) async fn read_for<T: Send + 'static>(
    host: &Host,
    view: StateView,
    write: &Arc<Write>,
    read: fn(&StateView, &Write) -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let is_small = write.op.value_bytes() <= SMALL_WRITE_BYTES.get();
    if let Some(found) = is_small.then(|| view.read_in_memory(|view| read(view, write))).flatten() {
        return found;
    }
    let write = write.clone();
    host.offload(Work::Read, move || read(&view, &write)).await
}

/// What the check of a write is about, for apply and for the leader.
fn subject(view: &StateView, write: &Write) -> Result<(Checked, Subject), StoreError> {
    let view = model_view(view);
    let mut subject = Subject::default();
    let NewValues { values, source } = NewValues::of(&view, &write.op)?;
    let names: Vec<_> = values.iter().map(|(namespace, key, _)| (namespace, key)).collect();
    let above = Policies::above(&view, names.iter().map(|name| name.0).collect::<BTreeSet<_>>())?;
    let policies = SchemaPolicies::of_entries(&view, above, &names)?;
    // Apply refuses an erased value.
    for mut value in values.into_iter().filter(|(.., content)| !content.is_erased()) {
        // A violation must not quote an earlier value of a secret.
        if write.op.restores_concealed_value(&view)? {
            value.2.conceal();
        }
        let matching = policies.matching(&value.0, &value.1).map(|(prefix, pattern)| (prefix.clone(), pattern.clone()));
        let matching = Vec::from_iter(BTreeSet::from_iter(matching));
        subject.add(&view, value, matching)?;
    }
    let named = policies.policies.with_schemas();
    let descendants = policies.descendants;
    Ok((Checked { policies: named, source, violations: Vec::new(), descendants }, subject))
}

/// What these schemas, each with the prefix of its policy, say about one value.
pub(crate) fn violations(
    schemas: &[(Namespace, Compiled)],
    (namespace, key, content): &(Namespace, Key, Content),
    keys: &Keys,
    budget: &mut Budget,
) -> Vec<Violation> {
    let violation = |(n, pointer, message): (usize, String, String)| Violation {
        namespace: namespace.clone(),
        key: key.clone(),
        policy: schemas[n].0.clone(),
        pointer,
        message,
    };
    let opened = match keys {
        _ if let Some(plain) = content.unconcealed() => Some(plain.to_owned()),
        Keys::Open(keys) if content.is_sealed => keys.open((namespace, key), &content.value).ok(),
        _ => None,
    };
    let opened = opened.map(|value| Content { is_sealed: true, ..Content::new(value, content.value_type) });
    let mut all = Vec::new();
    for (n, (_, compiled)) in schemas.iter().enumerate() {
        let why = match &**compiled {
            Ok(schemas) if content.is_sealed && opened.is_none() && schemas.applies_to(key.as_str()) => {
                "the secret cannot be checked, because the node lacks its key".to_owned()
            }
            Ok(schemas) => {
                all.push(schemas);
                continue;
            }
            Err(why) => format!("the policy must be set again: {why}"),
        };
        return vec![violation((n, String::new(), why))];
    }
    Schemas::check_all(&all, key.as_str(), opened.as_ref().unwrap_or(content), budget)
        .into_iter()
        .map(violation)
        .collect()
}
