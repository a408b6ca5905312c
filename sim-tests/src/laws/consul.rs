//! The laws of Consul's KV API. The model checks the effects of its writes.
//!
//! Source: Consul's documentation, "Blocking Queries" and "KV Store HTTP API".

use std::time::Duration;

use serde_json::Value;

/// Of two reads that are not stale, the later one has at least the index of the earlier one. It has a greater one if
/// its entries differ, or if a write was between them. Otherwise the next blocking query would miss a change.
pub const INDEX: &str = "the index of a Consul query grows with each change";
/// Without faults, a query responds soon after a change, also if it began during the faults.
pub const WAKES: &str = "no blocking query of Consul sleeps through a change";
/// Without faults, exactly one wins. The model checks that at most one does during faults.
pub const CAS: &str = "of two writes of Consul with one cas, one wins";

/// The time from the response to a write until the response to a query.
pub const WITHIN: Duration = Duration::from_secs(2);

/// A read that has got a response.
#[derive(Clone, Debug, Default)]
pub struct Query {
    /// A key, or the prefix of a tree.
    pub name: &'static str,
    pub node: u64,
    pub is_stale: bool,
    /// For a blocking query, when its client got the index that it names.
    pub known_since: Option<Duration>,
    pub began: Duration,
    pub ended: Duration,
    pub index: u64,
    pub entries: Value,
}

/// An acknowledged write that has changed its key.
#[derive(Clone, Debug)]
pub struct Change {
    pub name: &'static str,
    pub began: Duration,
    pub ended: Duration,
}

/// Checks [`INDEX`] for a new response. Concurrent reads may see the groups of a tree at different times.
pub fn check_index(query: &Query, others: &[Query], changes: &[Change]) -> Result<(), String> {
    let is_earlier = |it: &&Query| it.name == query.name && it.ended < query.began && !it.is_stale && !query.is_stale;
    for earlier in others.iter().rev().filter(is_earlier).filter(|earlier| earlier.index >= query.index) {
        let is_between =
            |it: &&Change| it.name.starts_with(query.name) && earlier.ended < it.began && it.ended < query.began;
        let what = match changes.iter().find(is_between) {
            _ if query.index < earlier.index => "the index went back".to_owned(),
            _ if query.entries != earlier.entries => "one index has different entries".to_owned(),
            Some(change) => format!("the index is the same after {change:?}"),
            None => continue,
        };
        return Err(format!("{what}\n  first {earlier:?}\n  then {query:?}"));
    }
    Ok(())
}

/// Checks [`WAKES`] for a change without faults.
pub fn check_woken(query: &Query, change: &Change) -> Result<(), String> {
    let is_news = change.name.starts_with(query.name) && query.known_since.is_some_and(|since| since < change.began);
    if is_news && query.ended > query.began.max(change.ended) + WITHIN {
        return Err(format!("a query has responded late to {change:?}: {query:?}"));
    }
    Ok(())
}

/// Checks [`CAS`]. `None` is any response other than `true` and `false`.
pub fn check_race(name: &str, cas: u64, told: [Option<bool>; 2]) -> Result<(), String> {
    match told {
        [Some(one), Some(other)] if one != other => Ok(()),
        _ => Err(format!("two writes of {name} with cas={cas} were told {told:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(began: u64, ended: u64, index: u64, value: &str) -> Query {
        let [began, ended] = [began, ended].map(Duration::from_secs);
        Query { name: "kv/", began, ended, index, entries: value.into(), ..Query::default() }
    }

    fn change(name: &'static str) -> Change {
        Change { name, began: Duration::from_secs(3), ended: Duration::from_secs(4) }
    }

    #[test]
    fn an_index_that_hides_a_change_is_seen() {
        let check = |later: Query, changes: &[Change]| check_index(&later, &[query(1, 2, 7, "a")], changes);
        check(query(5, 6, 7, "a"), &[change("other/k")]).unwrap();
        check(query(5, 6, 8, "b"), &[change("kv/k")]).unwrap();
        check(query(1, 6, 6, "b"), &[]).unwrap();
        assert!(check(query(5, 6, 6, "a"), &[]).is_err());
        assert!(check(query(5, 6, 7, "b"), &[]).is_err());
        assert!(check(query(5, 6, 7, "a"), &[change("kv/k")]).is_err());
    }

    #[test]
    fn a_late_query_is_seen() {
        let until = |ended| Query { known_since: Some(Duration::ZERO), ..query(1, ended, 7, "a") };
        check_woken(&until(5), &change("kv/k")).unwrap();
        check_woken(&until(9), &change("other/k")).unwrap();
        assert!(check_woken(&until(9), &change("kv/k")).is_err());
    }

    #[test]
    fn two_winners_or_none_are_seen() {
        check_race("k", 1, [Some(false), Some(true)]).unwrap();
        for told in [[Some(true); 2], [Some(false); 2], [Some(true), None]] {
            assert!(check_race("k", 1, told).is_err());
        }
    }
}
