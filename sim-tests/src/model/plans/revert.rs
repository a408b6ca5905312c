//! The plan of a revert.
//!
//! Source: the guide on incidents.

use std::collections::BTreeSet;

use confman_core::base::LogId;
use serde_json::{Value, json};

use super::{in_transactions, items, warnings_of};
use crate::model::audit::Audit;
use crate::model::conceal::Known;
use crate::model::environments::is_secret;
use crate::model::layouts::JOINED;
use crate::model::parse::content;
use crate::model::reads::Reading;
use crate::model::request::{Role, is_within};
use crate::model::state::{Change, Id, revision, text};
use crate::model::writes::content_of;

#[derive(Clone, Debug, PartialEq)]
pub struct Revert {
    pub revision: LogId,
    pub includes_secrets: bool,
    pub wants_only_events: bool,
    /// Only with `wants_only_events`: the model plans no revert of several revisions.
    pub wants_series: bool,
}

/// What a revert does with one entry.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Verdict<'a> {
    Unchanged,
    Step,
    /// With the kind of the note.
    Skipped(&'a str),
    Problem(&'a str),
}

/// One way in which a plan can have read an entry.
struct Sight<'a> {
    now: Option<&'a Value>,
    /// Whether its value before the revision has read as a secret, because it was one then.
    is_concealed: bool,
    /// The same for its value after the revision.
    is_concealed_after: bool,
    erasure: Erasure,
}

/// When an erasure during the request came. A plan reads the value before the revision first, and then the one after it.
#[derive(Clone, Copy)]
enum Erasure {
    First,
    Between,
    Last,
}

impl Revert {
    pub fn parse(revert: &Value) -> Option<Revert> {
        Some(Revert {
            revision: text(&revert["revision"]).parse().ok()?,
            includes_secrets: revert["secrets"] == true,
            wants_only_events: revert["eventsOnly"] == true,
            wants_series: revert["series"] == true,
        })
    }
}

fn is_of_entry(write: &Change) -> bool {
    ["config.set", "config.delete"].contains(&write.action)
}

fn is_about(item: &Value, write: &Change) -> bool {
    write.id == Id::Entry((text(&item["namespace"]).to_owned(), text(&item["key"]).to_owned()))
}

fn is_latest(write: &Change, now: Option<&Value>) -> bool {
    now.and_then(revision) == write.after.as_deref().and_then(revision)
}

impl Reading<'_> {
    /// `within` is empty if the request names no namespace.
    pub(super) fn check_revert(&self, revert: &Revert, within: &str) -> Result<(), String> {
        let at = revert.revision;
        let all = Vec::from_iter(self.state.changes.iter().filter(|it| it.stamp.at == at));
        let is_selected =
            |it: &&Change| self.may_read_event(it) && (within.is_empty() || is_within(&it.namespace, within));
        let (selected, others): (Vec<&Change>, Vec<&Change>) = all.iter().copied().partition(is_selected);
        if revert.wants_only_events {
            self.check_events_of(at, &all)?;
            return self
                .check_listed_series(selected.iter().find_map(|it| it.series()).filter(|_| revert.wants_series));
        }
        if selected.is_empty() {
            return self.check_status(404);
        }
        self.check_status(200)?;

        let plan = &self.told.body;
        let writes = Vec::from_iter(selected.iter().copied().filter(|it| is_of_entry(it)));
        let is_partial = others.into_iter().any(is_of_entry);
        let is_forbidden = is_partial && within.is_empty();
        let wrote_no_entry = writes.is_empty() && !is_forbidden;
        let has = |member: &str, kind: &str| items(&plan[member]).iter().any(|note| note["kind"] == kind);
        let is_unpaired = (has("skipped", "secret") || has("skipped", "erased")) && !items(&plan["steps"]).is_empty();
        let stops = warnings_of(plan, "unpaired-secret").any(|warning| warning["stops"] == true);
        let facts = [
            ("it would pair old entries with a new secret", stops, is_unpaired),
            ("a part is unreadable", has("problems", "forbidden"), is_forbidden),
            ("a part is outside of the namespace", has("skipped", "outside"), is_partial && !within.is_empty()),
            ("it wrote no entry", has("problems", "irreversible") || has("problems", "settings"), wrote_no_entry),
        ];
        if let Some((fact, _, is_true)) = facts.iter().find(|(_, is_told, is_true)| is_told != is_true) {
            return Err(format!("it is {is_true} that {fact}"));
        }
        self.check_partial_series(at, selected.iter().find_map(|it| it.series()))?;
        let steps = items(&plan["steps"]);
        if !steps.is_empty() && !items(&plan["problems"]).is_empty() {
            return Err("with a problem, it must have no steps".to_owned());
        }
        if let Some(foreign) = steps.iter().find(|step| !writes.iter().any(|write| is_about(step, write))) {
            return Err(format!("{at} has not written {foreign}"));
        }
        let operations = if plan["change"].is_null() { steps.len() } else { 0 };
        if in_transactions(plan, "ops").count() != operations {
            return Err(format!("it must have {operations} operations"));
        }
        self.check_reverted_change(at, &all, &writes)?;

        let lacks_history =
            |it: &&Change| at.index.0 <= self.logs.floor_by(self.logs.owner(&it.namespace), self.exchange.ended());
        let is_unshown = plan["change"].is_string() && warnings_of(plan, "unchecked").next().is_some();
        if is_unshown && writes.iter().any(lacks_history) {
            return Ok(());
        }
        writes.iter().try_for_each(|write| self.check_reverted_entry(revert, write))
    }

    fn check_listed_series(&self, series: Option<&Value>) -> Result<(), String> {
        let [least, most] = series.map(|series| self.revisions_of(series)).unwrap_or_default();
        let listed: BTreeSet<LogId> =
            items(&self.told.body["written"]["series"]).iter().flat_map(|it| text(it).parse()).collect();
        if least.is_subset(&listed) && listed.is_subset(&most) {
            Ok(())
        } else {
            Err(format!("the series must have {least:?}, and at most {most:?}"))
        }
    }

    /// The revert of a part of a series stops. So does one whose other parts cannot be read.
    fn check_partial_series(&self, at: LogId, series: Option<&Value>) -> Result<(), String> {
        let [least, most] = series.map(|series| self.revisions_of(series)).unwrap_or_default();
        let has_others = |revisions: &BTreeSet<LogId>| revisions.iter().any(|other| *other != at);
        let is_right = match warnings_of(&self.told.body, "partial-series").next() {
            Some(warning) if text(&warning["message"]).ends_with("cannot be read") => series.is_some(),
            Some(warning) => warning["stops"] == true && has_others(&most),
            None => !has_others(&least),
        };
        if is_right { Ok(()) } else { Err(format!("its series has {least:?}, and at most {most:?}")) }
    }

    fn may_read_event(&self, event: &Change) -> bool {
        self.caller.reads(&event.namespace) && (!event.namespace.is_empty() || self.caller.has(Role::Admin, None))
    }

    fn check_events_of(&self, at: LogId, all: &[&Change]) -> Result<(), String> {
        self.check_status(200)?;
        let applied = self.applied();
        let audit = Audit { state: self.state, logs: self.logs, version: None, own_floor: 0, applied: &applied };
        let outline = |it: &Value| json!([it["id"], it["action"], it["namespace"], it["change"]]);
        let numbered = self.state.changes.iter().enumerate();
        let readable = numbered.filter(|(_, it)| it.stamp.at == at && self.may_read_event(it));
        let expected = Vec::from_iter(readable.map(|(number, _)| outline(&audit.event(number))));
        let is_incomplete = !expected.is_empty() && all.iter().any(|it| is_of_entry(it) && !self.may_read_event(it));

        let written = &self.told.body["written"];
        let events = items(&written["events"]);
        if Vec::from_iter(events.iter().map(outline)) != expected || written["incomplete"] != is_incomplete {
            return Err(format!("the events must be {expected:?}, and incomplete {is_incomplete}"));
        }
        match events.iter().find(|it| it["oldValue"].is_string() || it["newValue"].is_string()) {
            Some(event) => Err(format!("{} must have no values", event["id"])),
            None => Ok(()),
        }
    }

    /// The states of an entry during the request.
    fn current_forms(&self, write: &Change) -> Vec<Option<&Value>> {
        let mut rows = Vec::from_iter(self.during(&write.namespace).iter().map(|cut| self.state.row(&write.id, cut)));
        rows.dedup();
        rows
    }

    /// A plan names the change that the revision has published, if the revert of that does the same.
    fn check_reverted_change(&self, at: LogId, all: &[&Change], writes: &[&Change]) -> Result<(), String> {
        let plan = &self.told.body;
        let publishes = |row: &Value| row["publishedRevision"] == at.to_string();
        let is_whole = items(&plan["skipped"]).is_empty() && items(&plan["problems"]).is_empty();
        let Some(publication) = all.iter().find(|it| is_whole && it.after.as_deref().is_some_and(publishes)) else {
            return if plan["change"].is_null() { Ok(()) } else { Err("it must name no change".to_owned()) };
        };
        let can_be =
            |write: &Change, latest| self.current_forms(write).iter().any(|it| is_latest(write, *it) == latest);
        if plan["change"].is_string() {
            let is_right = plan["change"] == publication.id.to_string() && writes.iter().all(|it| can_be(it, true));
            return if is_right { Ok(()) } else { Err(format!("{} cannot revert {at}", plan["change"])) };
        }
        let stays_live = self.state.latest(&publication.id).is_some_and(|change| change["state"] != "reverted");
        let floor = self.logs.floor_by(self.logs.owner(&publication.namespace), self.exchange.ended());
        if stays_live && floor < at.index.0 && self.caller.reads("") && !writes.iter().any(|it| can_be(it, false)) {
            return Err(format!("it must name the change {}", publication.id));
        }
        Ok(())
    }

    fn check_reverted_entry(&self, revert: &Revert, write: &Change) -> Result<(), String> {
        let plan = &self.told.body;
        let own = |member: &str| items(&plan[member]).iter().find(|item| is_about(item, write));
        let told = match (own("problems"), own("skipped"), own("steps")) {
            (Some(note), None, None) => Verdict::Problem(text(&note["kind"])),
            (None, Some(note), None) => Verdict::Skipped(text(&note["kind"])),
            (None, None, Some(_)) => Verdict::Step,
            (None, None, None) => Verdict::Unchanged,
            _ => return Err(format!("it names {} twice", write.id)),
        };
        let forms = self.current_forms(write);
        let conceals = BTreeSet::from_iter(forms.iter().map(|it| it.is_some_and(is_secret)));
        let mut difference = String::new();
        let conceals_of = |entry: Option<&Value>| match entry.map_or(Known::No, |entry| self.is_concealed(entry)) {
            Known::No => conceals.clone(),
            Known::Maybe => &conceals | &[true].into(),
            Known::Yes => [true].into(),
        };
        let of_after = conceals_of(write.after.as_deref());
        let of_before = conceals_of(write.before.as_deref());
        let conceals: Vec<_> =
            of_before.iter().flat_map(|before| of_after.iter().map(|after| (*before, *after))).collect();
        for &now in &forms {
            let erasures = [Erasure::First, Erasure::Between, Erasure::Last];
            for ((is_concealed, is_concealed_after), erasure) in
                conceals.iter().flat_map(|it| erasures.map(|when| (*it, when)))
            {
                let sight = Sight { now, is_concealed, is_concealed_after, erasure };
                let expected = match self.verdict_on(revert, write, &sight) {
                    Verdict::Step if !items(&plan["problems"]).is_empty() => Verdict::Unchanged,
                    verdict => verdict,
                };
                if told != expected {
                    difference = format!("{} must be {expected:?}, and is {told:?}", write.id);
                } else if told != Verdict::Step
                    || plan["change"].is_string()
                    || self.restores_in_some_state(write, now, is_concealed)
                {
                    return Ok(());
                } else {
                    difference = format!("it must compare {}, and write {:?}", write.id, write.before);
                }
            }
        }
        Err(difference)
    }

    /// A deleted entry returns as a secret if its namespace inherits one for it.
    fn restores_in_some_state(&self, write: &Change, now: Option<&Value>, is_concealed: bool) -> bool {
        let Id::Entry(name) = &write.id else { return false };
        let cuts = self.during(&write.namespace);
        // The plan may restore the secret in an ancestor too.
        let sets = in_transactions(&self.told.body, "ops").map(|op| &op["set"]);
        let sealed: Vec<_> =
            sets.filter(|set| set["secret"] == true).map(crate::model::reviews::changes::name).collect();
        let overrides_secret = |cut: &_| now.is_none() && self.state.inherits_secret(name, &sealed, cut);
        cuts.iter().any(|cut| restores(&self.told.body, write, now, is_concealed || overrides_secret(cut)))
    }

    fn verdict_on(&self, revert: &Revert, write: &Change, sight: &Sight<'_>) -> Verdict<'static> {
        let (before, now) = (write.before.as_deref(), sight.now);
        let is_latest = is_latest(write, now);
        let after = write.after.as_deref().filter(|_| !is_latest && now.is_some());
        let sees_erasure = |old: &Value| match sight.erasure {
            Erasure::First => true,
            Erasure::Between => Some(old) != before,
            Erasure::Last => false,
        };
        let is_erased = |old: &Value| self.is_erased(old, || sees_erasure(old));
        let is_concealed =
            |old: &Value| if Some(old) == before { sight.is_concealed } else { sight.is_concealed_after };
        let is_masked = |old: &Value| is_concealed(old) || is_secret(old) || is_erased(old);
        let is_secret_now = now.is_some_and(is_secret);
        if !revert.includes_secrets && (is_secret_now || before.is_some_and(is_masked)) {
            return Verdict::Skipped(if is_latest && now.is_some() && !is_secret_now { "erased" } else { "secret" });
        }

        // The revert of a change reads no secret.
        let reads_secrets = self.told.body["change"].is_null();
        let may_reveal = self.caller.may_see(&json!({ "namespace": write.namespace, "secret": true }));
        let compared = now.filter(|_| is_secret_now && !is_latest);
        for needed in [before, after, compared].into_iter().flatten().filter(|it| reads_secrets && is_masked(it)) {
            if is_erased(needed) {
                return Verdict::Problem("erased");
            }
            if !may_reveal {
                return Verdict::Problem("secret");
            }
        }
        let is_current = |old: &Value| {
            let is_comparable = is_masked(old) == is_secret_now && (reads_secrets || !is_secret_now);
            is_comparable && now.is_some_and(|now| ["value", "type", "labels"].iter().all(|it| now[it] == old[it]))
        };
        if before.map_or(now.is_none(), is_current) {
            Verdict::Unchanged
        } else if is_latest || after.is_some_and(is_current) {
            Verdict::Step
        } else {
            Verdict::Problem("changed")
        }
    }
}

/// Whether the transactions replace this state of an entry with the one before a write.
fn restores(plan: &Value, write: &Change, now: Option<&Value>, is_concealed: bool) -> bool {
    let compared = in_transactions(plan, "compare").find(|it| is_about(it, write));
    if compared.map(revision) != Some(now.and_then(revision)) {
        return false;
    }
    let Some(before) = write.before.as_deref() else {
        return in_transactions(plan, "ops").any(|op| is_about(&op["delete"], write));
    };
    let Some(op) = in_transactions(plan, "ops").find(|op| is_about(&op["set"], write)) else { return false };
    let mut new = content(&op["set"]);
    let mut labels = new.labels.take().or_else(|| content_of(now?).labels).unwrap_or_default();
    labels.retain(|name, value| name != JOINED || !value.is_empty());
    new.labels = Some(labels);
    let mut expected = content_of(before);
    if is_concealed || now.is_some_and(is_secret) {
        expected.secret = Some(true);
    }
    new == expected
}
