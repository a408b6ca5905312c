//! The response to `POST /plans`.
//!
//! Source: the guide on plans.
//!
//! | file | purpose |
//! |---|---|
//! | `wishes.rs` | what a request asks for, and what that means for one key |
//! | `items.rs`, `file.rs` | the items of a file, and the entries that they become |
//! | `reads.rs` | the states that a plan can have read |
//! | `steps.rs` | what a plan says about one key |
//! | `revert.rs` | the plan of a revert |
//! | `checks.rs` | the warnings of a transaction or a draft |
//! | `reach.rs` | the warnings that only a node can find |
//! | `warnings.rs` | the warnings of steps |

mod checks;
mod file;
mod items;
mod reach;
mod reads;
mod revert;
mod steps;
mod warnings;
mod wishes;

use std::collections::BTreeSet;

use serde_json::Value;

use self::reads::{Family, Snapshots};
use self::steps::Outcome;
pub use self::wishes::Wish;
use self::wishes::{Decision, Goal};
use super::reads::Reading;
use super::reviews::items;
use super::state::{Cut, Id, text};

/// A plan has one transaction, unless it has more steps or a larger response than these.
const TRANSACTION_STEPS_MAX: usize = 512;
const TRANSACTION_BYTES_MAX: usize = 5 << 20;

fn in_transactions<'a>(plan: &'a Value, member: &'a str) -> impl Iterator<Item = &'a Value> {
    items(&plan["transactions"]).iter().flat_map(move |txn| items(&txn[member]))
}

/// `reach.rs` checks those that only a node can find.
fn warnings_of<'a>(plan: &'a Value, kind: &'a str) -> impl Iterator<Item = &'a Value> {
    items(&plan["warnings"]).iter().filter(move |warning| warning["kind"] == kind && !reach::is_of_node(warning))
}

impl Reading<'_> {
    pub(super) fn check_plan(&self, wish: &Wish) -> Result<(), String> {
        if let Goal::Revert(revert) = &wish.goal {
            return self.check_revert(revert, &wish.namespace);
        }
        if let Goal::Check(ops) = &wish.goal {
            self.check_status(200)?;
            return self.check_warnings(ops, &self.during(&wish.namespace), false);
        }
        let group = self.logs.owner(&wish.namespace);
        let index = wish.moment().map(|moment| self.index_of(group, moment));
        let index = index.map(|it| it.ok_or("it must be refused, because it names a revision of another group"));
        let then = index.transpose()?.map(|index| self.logs.cut(group, index));
        if self.lacks_namespace(wish, then.as_ref())? {
            return Ok(());
        }
        self.check_status(200)?;
        if let Some(index) = then.as_ref().map(|cut| cut.index(group)) {
            let first = self.during(&wish.namespace).first().map_or(0, |cut| cut.index(group));
            if index < self.logs.floor(group, first) {
                return Err(format!("index {index} is no longer kept"));
            }
        }
        check_transactions(&self.told.body)?;
        let only_deletes = self.was_empty(wish, then.as_ref()) && !items(&self.told.body["steps"]).is_empty();
        if only_deletes != warnings_of(&self.told.body, "no-entries").next().is_some() {
            return Err("it must warn exactly if it returns to a state without entries".to_owned());
        }
        if let Some(warning) = warnings_of(&self.told.body, "unknown-heirs").next() {
            return Err(format!("it must check all descendants, and has {warning}"));
        }
        let families = self.families(wish);
        let checks = families.iter().map(|family| self.check_readings(wish, family, then.as_ref()));
        checks.reduce(Result::or).expect("a namespace has some state during each request")
    }

    fn was_empty(&self, wish: &Wish, then: Option<&Cut>) -> bool {
        then.is_some_and(|cut| self.state.entries(&wish.namespace, cut).all(|(name, _)| name.0 != wish.namespace))
    }

    /// Whether the response is the 404 for a namespace that a wish needs. Fails if it must be, and is not.
    fn lacks_namespace(&self, wish: &Wish, then: Option<&Cut>) -> Result<bool, String> {
        let Some(needed) = wish.origin().or(self.was_empty(wish, then).then_some(&wish.namespace)) else {
            return Ok(false);
        };
        let is_reported = self.told.status == 404 && self.told.slug() == "not-found";
        let is_absent = |cut: &Cut| self.state.row(&Id::Namespace(needed.to_owned()), cut).is_none();
        match self.during(needed).iter().any(|cut| is_absent(cut) == is_reported) {
            true => Ok(is_reported),
            false if is_reported => Err(format!("{needed} exists")),
            false => Err(format!("it must be 404, because {needed} does not exist")),
        }
    }

    /// The plan of a file must fit one of the ways to divide it into entries.
    fn check_readings(&self, wish: &Wish, family: &Family, then: Option<&Cut>) -> Result<(), String> {
        let Goal::File(file) = &wish.goal else { return self.check_steps(wish, family, then) };
        let readings = file.readings(&wish.namespace, &Snapshots::new(self, wish, family, then));
        let checks = readings.into_iter().map(|file| {
            file.check_warnings(&self.told.body)?;
            let file = file.limited_by_problems(&self.told.body);
            self.check_steps(&Wish { namespace: wish.namespace.clone(), goal: Goal::File(file) }, family, then)
        });
        checks.reduce(Result::or).expect("a file has a reading in each state")
    }

    /// Checks a plan against one state of the parents. Each key must fit some state of its entries.
    fn check_steps(&self, wish: &Wish, family: &Family, then: Option<&Cut>) -> Result<(), String> {
        let plan = &self.told.body;
        let snapshots = Snapshots::new(self, wish, family, then);
        let keys = snapshots.keys();
        self.check_names(wish, family, &keys)?;

        let choices = Vec::from_iter(keys.into_iter().map(|key| (key, snapshots.choices(key))));
        let mut unchanged = 0..=0;
        let mut of_keys = Vec::new();
        for (key, choices) in &choices {
            let outcomes = choices.states().map(|state| {
                let decision = wish.decide(key, &state, self.caller);
                Outcome::new(wish, key, state, decision)
            });
            let mut fitting = Vec::new();
            let mut differences = BTreeSet::new();
            for outcome in outcomes {
                match outcome.check(plan) {
                    Ok(()) => fitting.push(outcome),
                    Err(what) => _ = differences.insert(what),
                }
            }
            if fitting.is_empty() {
                return Err(Vec::from_iter(differences).join("; or "));
            }
            let is_unchanged = |outcome: &Outcome<'_>| matches!(outcome.decision, Decision::Unchanged);
            let least = unchanged.start() + u64::from(fitting.iter().all(is_unchanged));
            let most = unchanged.end() + u64::from(fitting.iter().any(is_unchanged));
            unchanged = least..=most;
            of_keys.push(fitting);
        }
        if !plan["unchanged"].as_u64().is_some_and(|count| unchanged.contains(&count)) {
            return Err(format!("unchanged must be in {unchanged:?}"));
        }
        warnings::check(wish, family, &of_keys, plan)
    }

    /// Checks that a plan names only keys that exist or are asked for, and tells of a parent that it may not read.
    fn check_names(&self, wish: &Wish, family: &Family, keys: &BTreeSet<&str>) -> Result<(), String> {
        let plan = &self.told.body;
        let mut named = ["steps", "problems", "skipped"].into_iter().flat_map(|member| items(&plan[member]));
        if let Some(unknown) = named.find(|item| !keys.contains(text(&item["key"]))) {
            return Err(format!("it must not have {unknown}"));
        }
        let deletes = items(&plan["steps"]).iter().any(|step| step["deletes"] == true);
        let has_hidden_parent = family.sources[&wish.namespace].iter().any(|source| !self.caller.reads(source));
        match (warnings_of(plan, "unknown-parent").next(), deletes && has_hidden_parent) {
            (None, true) => Err("it must warn that a delete may uncover an entry of a hidden parent".to_owned()),
            (Some(warning), false) => Err(format!("it must not have {warning}")),
            _ => Ok(()),
        }
    }
}

/// Checks that the transactions have the steps in their order, the sets first, and are as few as they can be.
fn check_transactions(plan: &Value) -> Result<(), String> {
    let steps = items(&plan["steps"]);
    let transactions = items(&plan["transactions"]);
    let keys = in_transactions(plan, "ops").map(|op| &op.get("set").unwrap_or(&op["delete"])["key"]);
    if !keys.eq(steps.iter().map(|step| &step["key"])) || !steps.is_sorted_by_key(|step| step["deletes"] == true) {
        return Err("its steps and its operations must have one order, with the deletes last".to_owned());
    }
    if transactions.len() > 1 && steps.len() <= TRANSACTION_STEPS_MAX && plan.to_string().len() < TRANSACTION_BYTES_MAX
    {
        return Err("it must have one transaction".to_owned());
    }
    Ok(())
}
