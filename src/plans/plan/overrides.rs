//! What a step takes from the entry that it replaces or overrides: its type, and that it is a secret.
//!
//! A node applies the same rules to a write that does not say these things. A plan says them, so it shows the result.

use super::family::Family;
use super::state::State;
use super::{Plan, Step, Wanted, goals, kind};

/// Gives each value without a type that of its entry. A value that does not fit is a problem.
pub(super) fn with_kept_types(state: &State, mut wanted: Wanted) -> Wanted {
    let untyped = wanted.steps.iter().filter(|step| step.new.as_ref().is_some_and(|new| new.keeps_type));
    let enclosed = state.enclosed(untyped.map(|step| (step.namespace.as_str(), step.key.as_str())));
    let mut members = (0..).map(|n| enclosed.get(&n)?.member.filter(|member| !member.is_null));
    wanted.steps.retain_mut(|step| {
        let Some(new) = step.new.as_mut().filter(|new| new.keeps_type) else { return true };
        new.keeps_type = false;
        let of_member = members.next().flatten().map(|member| member.value_type);
        let of_entry = state.effective(&step.namespace, &step.key).map(|entry| entry.value_type);
        let Some(kept) = of_entry.or(of_member) else { return true };
        new.value_type = kept;
        if goals::check_new(new).is_ok() {
            return true;
        }
        let name = kept.as_str();
        let why =
            format!("the entry has the type {name}, and the value is not valid {name}. To change the type, name it");
        wanted.notes.problems.push(step.note(kind::INVALID, why));
        false
    });
    wanted
}

impl Plan {
    /// Makes each new override of an inherited secret a secret, unless its step or its file says that it is plain.
    pub(super) fn with_secret_overrides(mut self) -> Plan {
        // A node sees these parents when the entries are written.
        let mut meanwhile = self.state.family.clone();
        let [early, _] = self.settings_in_order();
        early.into_iter().for_each(|(namespace, settings)| meanwhile.set(&namespace, settings.parents));
        for n in 0..self.steps.len() {
            let step = &self.steps[n];
            let is_undecided = step.new.as_ref().is_some_and(|new| new.secret.is_none());
            let is_plain = self.notes.with_plain_values.contains(&step.namespace);
            let families = [&self.state.family, &meanwhile, &self.family];
            if is_undecided
                && self.replaced(step).is_none()
                && (families.iter().any(|family| self.inherits_secret(step, family))
                    || self.is_within_secret(step)
                    || !self.covered_secrets(step).is_empty())
                && let Some(new) = &mut self.steps[n].new
            {
                new.secret = Some(!is_plain);
            }
        }
        self
    }

    /// A secret that the plan sets in an ancestor counts.
    fn inherits_secret(&self, Step { namespace, key, .. }: &Step, family: &Family) -> bool {
        let is_secret_in = |source: &str| {
            let new = self.step(source, key).and_then(|step| step.new.as_ref());
            let becomes_secret = new.is_some_and(|new| new.secret == Some(true));
            becomes_secret.then_some(true).or_else(|| Some(self.state.own(source, key)?.secret))
        };
        !family.parents(namespace).is_empty()
            && family.lineage(namespace).into_iter().skip(1).find_map(is_secret_in) == Some(true)
    }

    pub(super) fn is_within_secret(&self, step: &Step) -> bool {
        self.state.enclosing(&step.namespace, &step.key).is_some_and(|outer| outer.secret)
    }
}
