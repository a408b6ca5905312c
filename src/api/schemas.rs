//! Checks values against the schemas of their policies: new ones before the leader proposes them, and current ones on
//! request.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;

use super::{ApiHandle, ReadError};
use crate::apply::model_view;
use crate::base::LogId;
use crate::base::limits::{WATCH_BYTES, limits};
use crate::host::{Host, StoreError, Work};
use crate::keys::{StateView, Steps, config};
use crate::model::{Checked, Content, Key, Namespace, NewValues, Policies, Policy, Violation, Write};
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
pub(super) struct SchemaChecks {
    /// Whether apply has asked for a check. Until then, writes pay nothing for schemas.
    is_needed: AtomicBool,
    /// By prefix, with the revision of the policy and the length of its texts.
    compiled: Mutex<BTreeMap<Namespace, (LogId, usize, Compiled)>>,
}

impl SchemaChecks {
    pub fn is_needed(&self) -> bool {
        self.is_needed.load(Ordering::Relaxed)
    }

    pub fn set_needed(&self) {
        self.is_needed.store(true, Ordering::Relaxed);
    }

    /// `None` if no schema applies. Only a check that takes less time than a change of threads runs on this one.
    pub async fn check(
        self: &Arc<Self>,
        host: &Host,
        view: StateView,
        write: &Arc<Write>,
    ) -> Result<Option<Checked>, StoreError> {
        let is_small = write.op.value_bytes() <= SMALL_WRITE_BYTES.get();
        let (values, policies) = match is_small.then(|| view.read_in_memory(|view| subject(view, write))).flatten() {
            Some(found) => found?,
            None => {
                let write = write.clone();
                host.offload(Work::Read, move || subject(&view, &write)).await?
            }
        };
        let named = policies.with_schemas();
        if named.is_empty() {
            return Ok(None);
        }
        let known = named.iter().map(|(prefix, revision)| Some((prefix.clone(), self.known(prefix, *revision)?)));
        let (source, mut small) = (values.source, Budget::small());
        let quick = known.collect::<Option<Vec<_>>>().map(|schemas| violations(&schemas, &values.values, &mut small));
        let violations = match quick.filter(|_| !small.is_spent()) {
            Some(violations) => violations,
            None => {
                let this = self.clone();
                let check = move || {
                    let with_schemas = policies.0.into_iter().filter(|(_, (_, policy))| !policy.schemas.is_empty());
                    let compile = |(prefix, (revision, policy))| this.compile(prefix, revision, &policy);
                    violations(&Vec::from_iter(with_schemas.map(compile)), &values.values, &mut Budget::of_write())
                };
                host.offload(Work::Compute, check).await
            }
        };
        Ok(Some(Checked { policies: named, source, violations }))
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

/// The values of a write, and their policies.
fn subject(view: &StateView, write: &Write) -> Result<(NewValues, Policies), StoreError> {
    let view = model_view(view);
    let values = NewValues::of(&view, &write.op)?;
    let policies = Policies::above(&view, values.values.iter().map(|(namespace, ..)| namespace))?;
    Ok((values, policies))
}

fn violations(
    schemas: &[(Namespace, Compiled)],
    values: &[(Namespace, Key, Content)],
    budget: &mut Budget,
) -> Vec<Violation> {
    let mut all = Vec::new();
    for (namespace, key, content) in values {
        for (policy, schemas) in schemas.iter().filter(|(prefix, _)| namespace.is_within(prefix)) {
            let found = match &**schemas {
                Ok(schemas) => schemas.check(key.as_str(), content, budget),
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

impl ApiHandle {
    /// Checks some current entries below a prefix, from a row on. Also returns the row to continue with.
    pub(super) async fn check_entries(
        &self,
        prefix: Namespace,
        texts: BTreeMap<String, String>,
        from: Bytes,
    ) -> Result<(Vec<Violation>, Option<Bytes>), ReadError> {
        let (view, host, top) = (self.view()?, &self.shared.host, prefix.clone());
        let (values, next) = host.offload(Work::Read, move || entries_from(&view, &top, from)).await?;
        let check = move || {
            let schemas = [(prefix, Arc::new(Schemas::compile(&texts)))];
            Vec::from_iter(values.chunks(1).flat_map(|one| violations(&schemas, one, &mut Budget::of_write())))
        };
        Ok((host.offload(Work::Compute, check).await, next))
    }
}

type Entries = (Vec<(Namespace, Key, Content)>, Option<Bytes>);

fn entries_from(view: &StateView, prefix: &Namespace, from: Bytes) -> Result<Entries, StoreError> {
    let (mut values, mut bytes) = (Vec::new(), 0);
    for mut range in config::ranges_with_below(view.group(), prefix) {
        range.start = range.start.max(from.clone());
        let mut steps = Steps::new(range);
        while !steps.is_done() {
            for (row_key, row) in steps.next(view.raw(), usize::MAX)? {
                if bytes > WATCH_BYTES.get() {
                    return Ok((values, Some(row_key)));
                }
                bytes += row_key.len() + row.len();
                let state =
                    config::decode_key(view.group(), &row_key).and_then(|(of, key)| config::decode(of, key, &row));
                let entry = state.map_err(|error| error.in_store(view.store_name()))?.live();
                values.extend(entry.map(|entry| (entry.namespace, entry.key, entry.content)));
            }
        }
    }
    Ok((values, None))
}
