//! Checks values against the schemas of their policies, before the leader proposes them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::api::ReadError;
use crate::api::replica::vault::{Keys, Vault};
use crate::apply::model_view;
use crate::base::LogId;
use crate::base::limits::limits;
use crate::host::{Host, StoreError, Work};
use crate::keys::StateView;
use crate::model::{Checked, Content, Key, Namespace, NewValues, Policies, Policy, SchemaPolicies, Violation, Write};
use crate::schema::{Budget, Schemas};

limits! {
    /// The number of policies whose compiled schemas are kept, and the length of their texts.
    COMPILED_MAX: usize = 2048;
    COMPILED_TEXT_BYTES_MAX: usize = 2 << 20;
    /// The number of violations that a refused write reports.
    VIOLATIONS_MAX: usize = 100;
    /// The policies of a larger write are read on another thread.
    SMALL_WRITE_BYTES: usize = 4 << 10;
}

/// The compiled schemas of a policy, or why this version cannot compile them.
type Compiled = Arc<Result<Schemas, String>>;

/// The checks of one replica.
#[derive(Default)]
pub(in crate::api) struct SchemaChecks {
    /// Whether apply has asked for a check. Until then, writes pay nothing for schemas.
    is_needed: AtomicBool,
    /// By prefix, with the revision of the policy and the length of its texts.
    compiled: Mutex<BTreeMap<Namespace, (LogId, usize, Compiled)>>,
}

impl SchemaChecks {
    pub fn set_needed(&self) {
        self.is_needed.store(true, Ordering::Relaxed);
    }

    /// `None` if no schema applies. Only a check that takes less time than a change of threads runs on this one.
    pub async fn check(
        self: &Arc<Self>,
        host: &Host,
        vault: &Vault,
        view: StateView,
        write: &Arc<Write>,
    ) -> Result<Option<Checked>, ReadError> {
        if !self.is_needed.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let (values, mut policies) = read_for(host, view, write, subject).await?;
        let (named, heirs) = (policies.policies.with_schemas(), policies.heirs);
        if named.is_empty() {
            return Ok(None);
        }
        let has_secrets = values.values.iter().any(|(.., content)| content.is_sealed);
        let keys = if has_secrets { vault.keys_for(&values.values).await? } else { Keys::Unused };
        let known = named.iter().map(|(prefix, revision)| Some((prefix.clone(), self.known(prefix, *revision)?)));
        let (source, mut small) = (values.source, Budget::small());
        let quick = known.collect::<Option<Vec<_>>>().filter(|_| !has_secrets).map(|schemas| {
            violations(&schemas, |prefix, to| policies.applies(prefix, to), (&values.values, &keys), &mut small)
        });
        let violations = match quick.filter(|_| !small.is_spent()) {
            Some(violations) => violations,
            None => {
                let this = self.clone();
                let check = move || {
                    let compile = |(prefix, (revision, policy))| this.compile(prefix, revision, &policy);
                    let schemas = Vec::from_iter(std::mem::take(&mut policies.policies.0).into_iter().map(compile));
                    let applies = |prefix: &Namespace, to: &Namespace| policies.applies(prefix, to);
                    violations(&schemas, applies, (&values.values, &keys), &mut Budget::of_write())
                };
                host.offload(Work::Compute, check).await
            }
        };
        Ok(Some(Checked { policies: named, source, violations, heirs }))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Namespace, (LogId, usize, Compiled)>> {
        self.compiled.lock().expect("no holder of this lock can panic")
    }

    fn known(&self, prefix: &Namespace, revision: LogId) -> Option<Compiled> {
        self.lock().get(prefix).filter(|(at, ..)| *at == revision).map(|(.., schemas)| schemas.clone())
    }

    fn compile(&self, prefix: Namespace, revision: LogId, policy: &Policy) -> (Namespace, Compiled) {
        if let Some(known) = self.known(&prefix, revision) {
            return (prefix, known);
        }
        let (schemas, bytes) =
            (Arc::new(Schemas::compile(&policy.schemas)), policy.schemas.values().map(String::len).sum());
        let mut all = self.lock();
        let kept: usize = all.values().map(|(_, bytes, _)| bytes).sum();
        let is_full = all.len() >= COMPILED_MAX.get() || kept + bytes > COMPILED_TEXT_BYTES_MAX.get();
        // They are freed after the lock.
        let evicted = is_full.then(|| std::mem::take(&mut *all));
        all.insert(prefix.clone(), (revision, bytes, schemas.clone()));
        drop((all, evicted));
        (prefix, schemas)
    }
}

/// Reads what a write depends on: at once if the write is small and all is in memory, and otherwise on another thread.
pub(super) async fn read_for<T: Send + 'static>(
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

/// The values of a write, and their policies.
fn subject(view: &StateView, write: &Write) -> Result<(NewValues, SchemaPolicies), StoreError> {
    let view = model_view(view);
    let values = NewValues::of(&view, &write.op)?;
    let namespaces = BTreeSet::from_iter(values.values.iter().map(|(namespace, ..)| namespace));
    let policies = SchemaPolicies::new(&view, Policies::above(&view, namespaces.iter().copied())?, namespaces)?;
    Ok((values, policies))
}

/// `applies` says whether the policy of a prefix covers a namespace.
pub(in crate::api) fn violations(
    schemas: &[(Namespace, Compiled)],
    applies: impl Fn(&Namespace, &Namespace) -> bool,
    (values, keys): (&[(Namespace, Key, Content)], &Keys),
    budget: &mut Budget,
) -> Vec<Violation> {
    let mut all = Vec::new();
    for (namespace, key, content) in values {
        let opened = match keys {
            Keys::Open(keys) if content.is_sealed => keys.open((namespace, key), &content.value).ok(),
            _ => None,
        };
        let opened = opened.map(|value| Content { value, labels: None, ..*content });
        for (policy, schemas) in schemas.iter().filter(|(prefix, _)| applies(prefix, namespace)) {
            let found = match &**schemas {
                Ok(schemas) if content.is_sealed && opened.is_none() && schemas.applies_to(key.as_str()) => {
                    vec![(String::new(), "the secret cannot be checked, because the node lacks its key".to_owned())]
                }
                Ok(schemas) => schemas.check(key.as_str(), opened.as_ref().unwrap_or(content), budget),
                Err(why) => vec![(String::new(), format!("the policy must be set again: {why}"))],
            };
            all.extend(found.into_iter().map(|(pointer, message)| Violation {
                namespace: namespace.clone(),
                key: key.clone(),
                policy: policy.clone(),
                pointer,
                message,
            }));
            if all.len() >= VIOLATIONS_MAX.get() || budget.is_spent() {
                all.truncate(VIOLATIONS_MAX.get());
                return all;
            }
        }
    }
    all
}
