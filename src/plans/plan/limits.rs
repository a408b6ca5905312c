//! The checks that a dry run cannot make: it needs the right to write, sees one transaction only, and knows neither new
//! parents nor the quotas of a draft.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::wire::Quota;

use super::{Plan, Route, is_within};

/// What encryption adds to a value before base64: a header, a salt and a tag.
const SEAL_BYTES: usize = 53;

impl Plan {
    /// The quotas that the plan exceeds after any of its transactions.
    pub fn exceeded(&self, quotas: &[Quota], route: &Route) -> Vec<String> {
        let mut problems = Vec::new();
        for quota in quotas {
            let batches = route.batches().chain([&route.draft[..]]);
            let growths = Vec::from_iter(batches.map(|batch| self.growth(&quota.path, batch)));
            let limits = [("entries", quota.entries, quota.max_entries), ("bytes", quota.bytes, quota.max_bytes)];
            for (n, (unit, mut used, limit)) in limits.into_iter().enumerate() {
                let peak = growths.iter().filter_map(|growth| {
                    used = used.saturating_add_signed(growth[n]);
                    (growth[n] > 0).then_some(used)
                });
                if let Some((peak, limit)) = peak.max().zip(limit).filter(|(peak, limit)| peak > limit) {
                    problems
                        .push(format!("the quota of {} allows {limit} {unit}, and the plan needs {peak}", quota.path));
                }
            }
        }
        problems
    }

    /// The entries and bytes that a transaction adds below a prefix.
    fn growth(&self, prefix: &str, batch: &[usize]) -> [i64; 2] {
        let stored = |value: &str, is_secret| if is_secret { ((value.len() + SEAL_BYTES) * 4).div_ceil(3) } else { value.len() } as i64;
        let steps = batch.iter().map(|n| &self.steps[*n]).filter(|step| is_within(&step.namespace, prefix));
        steps.fold([0; 2], |[entries, bytes], step| {
            let (old, new) =
                (self.replaced(step), step.new.as_ref().map(|it| stored(&it.value, it.secret == Some(true))));
            // A masked secret counts as being as long as what replaces it.
            let old = old.map(|old| new.filter(|_| old.masked).unwrap_or(stored(&old.value, old.secret)));
            [entries + i64::from(new.is_some()) - i64::from(old.is_some()), bytes + new.unwrap_or(0) - old.unwrap_or(0)]
        })
    }

    /// The prefixes whose policies apply to its steps, each with the written namespaces that it has or inherits from.
    pub fn policy_prefixes(&self) -> BTreeMap<&str, BTreeSet<&str>> {
        let mut prefixes = BTreeMap::<&str, BTreeSet<&str>>::new();
        for written in self.by_key.keys() {
            for namespace in self.descendants[written].iter().chain([written]) {
                for end in namespace.match_indices('/').map(|(at, _)| at).chain([namespace.len()]) {
                    prefixes.entry(&namespace[..end]).or_default().insert(written);
                }
            }
        }
        prefixes
    }

    /// The values that a schema refuses, also the schema of a namespace that inherits them.
    #[cfg(feature = "node")]
    pub fn violations(&self, policies: &[confman_core::wire::Policy]) -> Vec<confman_core::wire::PlanNote> {
        use crate::schema::{Budget, Schemas};

        /// Each value can have a hundred, so the search ends after this many.
        const VIOLATIONS_MAX: usize = 10_000;

        let mut problems = Vec::new();
        let prefixes = self.policy_prefixes();
        for policy in policies.iter().filter(|it| !it.schemas.is_empty()) {
            let Some(namespaces) = prefixes.get(policy.prefix.as_str()) else { continue };
            let texts = policy.schemas.iter().map(|(pattern, schema)| (pattern.clone(), schema.to_string())).collect();
            // A newer cluster may know more of JSON Schema. Its dry run decides then.
            let Ok(schemas) = Schemas::compile(&texts) else { continue };
            for namespace in namespaces {
                for step in self.steps_of(namespace).filter(|step| schemas.applies_to(&step.key)) {
                    let Some(new) = step.new.as_ref().filter(|new| new.secret != Some(true)) else { continue };
                    let content = confman_core::model::Content::new(new.value.as_str(), new.value_type.into());
                    for (pointer, message) in schemas.check_content(&step.key, &content, &mut Budget::of_write()) {
                        let at = if pointer.is_empty() { pointer } else { format!("at {pointer}: ") };
                        let why = format!("{at}{message} (schema of the policy {})", policy.prefix);
                        problems.push(step.note(super::kind::INVALID, why));
                    }
                    if problems.len() >= VIOLATIONS_MAX {
                        return problems;
                    }
                }
            }
        }
        problems
    }
}
