use confman::base::LogId;

use super::history::Broken;
use super::lists::pages_may_end_early;
use super::model::{Change, Model, State};
use crate::clients::{Became, Differs, Last, Moment, Name, Outcome, PageEnd, Record, Request, Shown};

/// Responses about the past are correct. The history of an entry has all its changes in the log, newest first. A diff
/// is the difference between the two states. A rollback reports that there is nothing to restore only if that is true.
/// The replay checks the result of a rollback.
///
/// Confman's own law, from the REST contract. Multiversion reads as in Bernstein and Goodman, 1983.
pub fn check(records: &[Record], model: &Model<'_>, floor: Option<LogId>) -> Result<(), Broken> {
    for record in records {
        judge(record, model, floor)
            .map_err(|what| Broken::by(record, format!("{} on node {}: {what}", record.request_id, record.node)))?;
    }
    Ok(())
}

fn judge(record: &Record, model: &Model<'_>, floor: Option<LogId>) -> Result<(), String> {
    match (&record.request, &record.outcome) {
        (Request::History { name, .. }, Outcome::Absent { revision }) => {
            let changes = model.changes(name);
            let known = &changes[..changes.partition_point(|change| change.at.index <= revision.index)];
            match known.iter().enumerate().find(|(n, _)| !may_be_gone(known, *n, floor)) {
                Some((_, kept)) => Err(format!("it never was, as of {revision}; it was set or deleted at {}", kept.at)),
                None => Ok(()),
            }
        }
        (Request::History { name, limit, after }, Outcome::Remembered { states, applied, next }) => {
            let last = after.as_ref().map_or(applied.index.0 + 1, |after| before(after).index.0);
            let changes = model.changes(name);
            let earlier = &changes[..changes.partition_point(|change| change.at.index.0 < last)];
            // Compaction removes the oldest changes first.
            let gone = (0..earlier.len()).take_while(|n| may_be_gone(changes, *n, floor)).count();
            let shown = states.len().max(earlier.len() - gone).min(earlier.len());
            let expected = if next.is_some() { earlier } else { &earlier[earlier.len() - shown..] };
            page(states, expected.iter().rev(), same_change, *limit, next.is_some())
        }
        (Request::RollBack { name, to, .. }, Outcome::Absent { revision }) => {
            let was = model.changes(name).iter().find(|change| change.at == *to && to.index < revision.index);
            match was {
                Some(Change { to: None, .. }) if model.entry_before(name, *revision).is_none() => Ok(()),
                Some(_) => Err(format!("it has nothing to go back to at {to}; it was there")),
                None => Ok(()),
            }
        }
        (Request::Diff { namespace, from, to, limit, after }, Outcome::Compared { .. }) => {
            let Outcome::Compared { items, from: since, to: until, applied, next } = &record.outcome else {
                return Ok(());
            };
            compared(model, (*from, *since), (*to, *until), after.as_ref(), *applied)?;
            let to = until.or(to.map(|to| model.at(to))).unwrap_or(*applied);
            let moments = (since.unwrap_or_else(|| model.at(*from)), to);
            if moments.0.index.max(moments.1.index) > applied.index {
                return Err(format!("it compares {moments:?}, and had applied {applied}"));
            }
            let after = after.as_ref().and_then(PageEnd::key);
            page(items, model.diff(namespace, moments, after), same_difference, *limit, next.is_some())
        }
        _ => Ok(()),
    }
}

/// Checks that the compared revisions, if the response names them, are the requested ones.
fn compared(
    model: &Model<'_>,
    (from, since): (Moment, Option<LogId>),
    (to, until): (Option<Moment>, Option<LogId>),
    after: Option<&PageEnd>,
    applied: LogId,
) -> Result<(), String> {
    let (Some(since), Some(until)) = (since, until) else { return Ok(()) };
    let right = match after {
        Some(after) => after.from == Some(since) && after.revision == until,
        None => model.is(from, since) && to.map_or(until == applied, |to| model.is(to, until)),
    };
    if right { Ok(()) } else { Err(format!("it compares {since} and {until}, asked for {from} and {to:?}")) }
}

/// Whether the history may lack a state: it was replaced at or below the floor, or it is a delete at or below the
/// floor.
fn may_be_gone(changes: &[Change<'_>], n: usize, floor: Option<LogId>) -> bool {
    let Some(floor) = floor else { return false };
    let next = changes.get(n + 1);
    next.is_some_and(|next| next.at.index <= floor.index)
        || (changes[n].to.is_none() && changes[n].at.index <= floor.index)
}

fn before(after: &PageEnd) -> LogId {
    match after.last {
        Last::Revision(revision) => revision,
        Last::Key(_) => after.revision,
    }
}

/// Checks that a page is the beginning of `expected`, and states correctly whether more items follow.
fn page<T: std::fmt::Debug, E: std::fmt::Debug>(
    shown: &[T],
    mut expected: impl Iterator<Item = E>,
    same: impl Fn(&T, &E) -> bool,
    limit: u64,
    more: bool,
) -> Result<(), String> {
    if shown.len() as u64 > limit {
        return Err(format!("{} items, asked for {limit}", shown.len()));
    }
    for (n, shown) in shown.iter().enumerate() {
        let expected = expected.next();
        if !expected.as_ref().is_some_and(|expected| same(shown, expected)) {
            return Err(format!("item {n} is {}, and should be {}", brief(shown), brief(&expected)));
        }
    }
    match (expected.next(), more) {
        (Some(next), false) => Err(format!("it ends before {}", brief(&next))),
        _ if pages_may_end_early() => Ok(()),
        (None, true) => Err("it says that more follow, and none do".to_owned()),
        (Some(_), true) if shown.is_empty() => Err("it shows nothing, and more follow".to_owned()),
        _ => Ok(()),
    }
}

/// Limits the length, because values may be long.
fn brief(what: &impl std::fmt::Debug) -> String {
    format!("{what:?}").chars().take(300).collect()
}

fn same_change(became: &Became, change: &&Change<'_>) -> bool {
    became.revision == change.at && same(became.to.as_ref(), change.to)
}

fn same_difference(differs: &Differs, (name, before, after): &(&Name, Option<State<'_>>, Option<State<'_>>)) -> bool {
    differs.key == name.key && same(differs.before.as_ref(), *before) && same(differs.after.as_ref(), *after)
}

fn same(shown: Option<&Shown>, state: Option<State<'_>>) -> bool {
    match (shown, state) {
        (Some(shown), Some(state)) => state.shows(shown),
        (shown, state) => shown.is_none() && state.is_none(),
    }
}

pub const NAME: &str = "history matches the log";

#[cfg(test)]
mod tests {
    use confman::base::WallTime;

    use super::super::testing::{delete, diff, event, get, history, list, revision, roll_back, scan, set, shown};
    use super::super::{entries, lists};
    use super::*;
    use crate::clients::Was;

    /// `k` is set at 1:5 and 1:7, deleted at 1:9, and rolled back at 1:11 to its value of 1:5. `l` is set at 1:8.
    fn holds_above(answer_floor: Option<&str>, answer: Record) -> bool {
        let records = [
            set("a", "k", 0, 1).unknown(),
            set("b", "k", 0, 1).unknown(),
            set("m", "l", 0, 1).unknown(),
            delete("d", "k", 0, 1).unknown(),
            roll_back("r", "k", "1:5", Was::Set("a".to_owned())).unknown(),
            answer,
        ];
        let scan = scan(&[]).with(&[
            event("r", "config.set", "k", "1:11"),
            event("d", "config.delete", "k", "1:9"),
            event("m", "config.set", "l", "1:8"),
            event("b", "config.set", "k", "1:7"),
            event("a", "config.set", "k", "1:5"),
        ]);
        let model = Model::replay(&records, &scan.audit).unwrap();
        let floor = answer_floor.map(revision);
        let checks = [entries::check, lists::check];
        check(&records, &model, floor).is_ok() && checks.into_iter().all(|check| check(&records, &model).is_ok())
    }

    fn holds(answer: Record) -> bool {
        holds_above(None, answer)
    }

    fn state(at: &str) -> Became {
        let entry = |value, version| Some(shown("k", value, version, at));
        let to = match at {
            "1:5" => entry("a", 1),
            "1:7" => entry("b", 2),
            "1:11" => entry("a", 1),
            _ => None,
        };
        Became { revision: revision(at), to }
    }

    #[test]
    fn a_history_is_whole_and_newest_first() {
        let page = |limit, after, revisions: &[&str], applied, more: bool| {
            let states = revisions.iter().map(|at| state(at)).collect();
            let next = more.then(String::new);
            history("k", limit, after).with(Outcome::Remembered { states, applied: revision(applied), next })
        };
        assert!(holds(page(9, None, &["1:11", "1:9", "1:7", "1:5"], "1:12", false)));
        assert!(holds(page(9, None, &["1:7", "1:5"], "1:8", false)));
        assert!(holds(page(2, None, &["1:11", "1:9"], "1:12", true)));
        assert!(holds(page(2, Some("1:9"), &["1:7", "1:5"], "1:12", false)));
        assert!(!holds(page(9, None, &["1:11", "1:7", "1:5"], "1:12", false)), "a gap");
        assert!(!holds(page(9, None, &["1:9", "1:7", "1:5"], "1:12", false)), "the newest is missing");
        assert!(!holds(page(9, None, &["1:11", "1:9", "1:7"], "1:12", false)), "the oldest is missing");
        assert!(!holds(page(9, None, &["1:9", "1:7", "1:5"], "1:8", false)), "the future");
        assert!(!holds(page(1, None, &["1:11", "1:9"], "1:12", true)), "over the limit");
        assert!(!holds(page(2, Some("1:9"), &["1:9", "1:7"], "1:12", true)), "one twice");
        let left = |revisions| page(9, None, revisions, "1:12", false);
        assert!(holds_above(Some("1:7"), left(&["1:11", "1:9", "1:7"])), "the oldest was superseded up to the floor");
        assert!(holds_above(Some("1:7"), left(&["1:11", "1:9", "1:7", "1:5"])), "not everything goes at once");
        assert!(!holds_above(Some("1:7"), left(&["1:11", "1:9"])), "what was there at the floor is kept");
        assert!(!holds(history("k", 9, None).absent_as_of("1:5")));
        assert!(holds(history("k", 9, None).absent_as_of("1:4")));
    }

    #[test]
    fn a_difference_is_that_of_the_two_states() {
        let (at, time) = (|at| Moment::Revision(revision(at)), |ms| Moment::Time(WallTime(ms)));
        let answer = |asked: Record, (from, to): (&str, &str), items: Vec<Differs>| {
            let (from, to) = (Some(revision(from)), Some(revision(to)));
            asked.with(Outcome::Compared { items, from, to, applied: revision("1:12"), next: None })
        };
        let k = |before: &str, after: &str| Differs {
            key: "k".to_owned(),
            before: state(before).to,
            after: state(after).to,
        };
        let l = || Differs { key: "l".to_owned(), before: None, after: Some(shown("l", "m", 1, "1:8")) };
        let asked = |from, to| diff(from, Some(to), 9);
        assert!(holds(answer(asked(at("1:5"), at("1:8")), ("1:5", "1:8"), vec![k("1:5", "1:7"), l()])));
        assert!(holds(answer(asked(at("1:5"), at("1:12")), ("1:5", "1:12"), vec![l()])), "it is again what it was");
        assert!(holds(answer(
            asked(at("1:8"), at("1:5")),
            ("1:8", "1:5"),
            vec![k("1:7", "1:5"), Differs { key: "l".to_owned(), before: l().after, after: None },]
        )));
        assert!(holds(answer(asked(time(6), time(8)), ("1:6", "1:8"), vec![k("1:5", "1:7"), l()])));
        assert!(holds(answer(diff(at("1:9"), None, 9), ("1:9", "1:12"), vec![k("1:9", "1:11")])));
        assert!(!holds(answer(asked(at("1:5"), at("1:8")), ("1:5", "1:8"), vec![l()])), "one is missing");
        assert!(!holds(answer(asked(at("1:5"), at("1:8")), ("1:5", "1:9"), vec![l()])), "another moment");
        assert!(!holds(answer(asked(time(6), time(8)), ("1:7", "1:8"), vec![l()])), "a later time");
        assert!(!holds(answer(diff(at("1:9"), None, 9), ("1:9", "1:11"), vec![k("1:9", "1:11")])), "not up to now");
    }

    #[test]
    fn a_read_of_the_past_shows_that_moment() {
        let at = |at| Moment::Revision(revision(at));
        let read = |of, value, version, revision| {
            get("x", "k", 2, 3).found(value, revision).version(version).as_of("1:12").of(of)
        };
        assert!(holds(read(at("1:6"), "a", 1, "1:5")));
        assert!(holds(read(Moment::Time(WallTime(8)), "b", 2, "1:7")));
        assert!(!holds(read(at("1:6"), "b", 2, "1:7")));
        assert!(!holds(read(Moment::Time(WallTime(6)), "b", 2, "1:7")));
        assert!(holds(get("x", "k", 2, 3).absent_as_of("1:12").of(at("1:10"))));
        assert!(!holds(get("x", "k", 2, 3).absent_as_of("1:12").of(at("1:8"))));
        assert!(!holds(get("x", "k", 2, 3).absent_as_of("1:9").of(at("1:10"))), "it had not come so far");
        let all = |of, revision| {
            list("", 9, None).listed(&[("k", "b", 2, "1:7"), ("l", "m", 1, "1:8")], revision, "1:12", false).of(of)
        };
        assert!(holds(all(at("1:8"), "1:8")));
        assert!(holds(all(Moment::Time(WallTime(8)), "1:8")));
        assert!(!holds(all(at("1:7"), "1:7")));
        assert!(!holds(all(at("1:8"), "1:9")));
    }

    #[test]
    fn a_rollback_finds_what_was() {
        let refused = |to, was, at| roll_back("x", "k", to, was).with(Outcome::Absent { revision: revision(at) });
        assert!(holds(refused("1:1", Was::Nothing, "1:12")));
        assert!(holds(refused("1:9", Was::Deleted, "1:10")));
        assert!(!holds(refused("1:9", Was::Deleted, "1:12")), "there is something to delete");
        assert!(!holds(refused("1:5", Was::Set("a".to_owned()), "1:12")), "it was there");
    }
}
