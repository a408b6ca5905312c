use serde_json::{Value, json};

use crate::observation::Observation;

/// The report of a node names a log entry, and the hash of the state at exactly this entry. An alarm about different
/// states is raised only if they are different.
///
/// Source: the REST contract, `GET /cluster`, and "Alarms" in the docs about failures.
pub const NAME: &str = "a node reports the hash of the state that it names";

/// Without faults, there are no alarms, and what an operator sees of the members and groups is true.
///
/// Source: the same.
pub const CALM: &str = "without faults, the reports are true and have no alarm";

/// The only alarm that may remain after the faults: a clock that was too fast or too slow keeps the difference.
const OF_CLOCKS: &str = "clocks-differ";

/// `known` are states of group 0 shortly before the report, and `report` is the response of `GET /cluster`. All nodes
/// with the same revision have the same state: another law checks that.
pub fn check(node: u64, known: &[Observation], report: &Value) -> Result<(), String> {
    if let Some(alarm) = items(&report["alarms"]).find(|alarm| alarm["kind"] == "state-hash-mismatch") {
        return Err(format!("node {node} raises an alarm, and all states are equal: {alarm}"));
    }
    for group in
        items(&report["nodes"]).filter(|member| member["node"] == node).filter_map(|own| items(&own["groups"]).next())
    {
        let is_named =
            |seen: &&Observation| seen.applied.is_some_and(|applied| group["applied"] == applied.to_string());
        let Some(seen) = known.iter().find(is_named) else { continue };
        let hash = format!("{:032x}", seen.state_hash);
        if group["stateHash"] != hash {
            return Err(format!("node {node} had the state {hash} there, and reports {group}"));
        }
    }
    Ok(())
}

/// Checks the response of `GET /cluster` after the faults.
pub fn check_calm(node: u64, report: &Value) -> Result<(), String> {
    if let Some(alarm) = items(&report["alarms"]).find(|alarm| alarm["kind"] != OF_CLOCKS) {
        return Err(format!("node {node} raises an alarm: {alarm}"));
    }
    match items(&report["nodes"]).find(|member| member["reachable"] != true) {
        Some(member) => Err(format!("node {node} cannot reach a member: {member}")),
        None => Ok(()),
    }
}

/// What `GET /cluster` shows of a replica of group 0 that has all entries.
pub fn of_replica(seen: &Observation) -> Value {
    let [committed, applied, snapshot, purged] =
        [seen.committed, seen.applied, seen.snapshot, seen.purged].map(|id| id.map(|id| id.to_string()));
    json!({
        "group": 0, "role": seen.role, "leader": seen.leader, "term": seen.term, "committed": committed,
        "applied": applied, "snapshot": snapshot, "purged": purged, "lastLogIndex": seen.last_log.map(|id| id.index.0),
        "stateHash": format!("{:032x}", seen.state_hash), "lag": 0, "caughtUp": true,
    })
}

/// The samples of metrics in their text form, by their names with their labels. They are whole numbers, and
/// ratios are in percent.
pub fn samples(text: &str) -> Value {
    let sample = |line: &str| {
        let (name, value) = line.rsplit_once(' ').filter(|_| !line.starts_with('#'))?;
        let scale = if name.ends_with("_ratio") { 100.0 } else { 1.0 };
        Some((name.to_owned(), (value.parse::<f64>().ok()? * scale) as u64))
    };
    text.lines().filter_map(sample).collect()
}

/// Checks that a report has all that is expected. It may have more members.
pub fn check_has(expected: &Value, report: &Value) -> Result<(), String> {
    match expected {
        Value::Object(members) => members
            .iter()
            .try_for_each(|(name, member)| check_has(member, &report[name]).map_err(|what| format!(".{name}{what}"))),
        Value::Array(all) if items(report).count() == all.len() => {
            (0..all.len()).try_for_each(|n| check_has(&all[n], &report[n]).map_err(|what| format!("[{n}]{what}")))
        }
        _ if expected == report => Ok(()),
        _ => Err(format!(" must be {expected}, and is {report}")),
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    #[test]
    fn a_hash_of_another_entry_and_a_false_alarm_are_seen() {
        let seen = |index, state_hash| Observation {
            applied: Some(LogId::new(1, index)),
            state_hash,
            ..Observation::default()
        };
        let known = [seen(5, 10), seen(6, 11)];
        let report = |applied: &str, hash: u128, alarms: Value| {
            let group = json!({ "applied": applied, "stateHash": format!("{hash:032x}") });
            json!({ "nodes": [{ "node": 2, "reachable": true, "groups": [group] }], "alarms": alarms })
        };
        for (applied, hash) in [("1:5", 10), ("1:6", 11), ("1:7", 12)] {
            check(2, &known, &report(applied, hash, json!([]))).unwrap();
        }
        assert!(check(2, &known, &report("1:5", 11, json!([]))).is_err());
        let alarm = |kind: &str| report("1:5", 10, json!([{ "kind": kind }]));
        assert!(check(2, &known, &alarm("state-hash-mismatch")).is_err());
        check(2, &known, &alarm("clocks-differ")).unwrap();
        check_calm(2, &alarm("clocks-differ")).unwrap();
        assert!(check_calm(2, &alarm("history-differs")).is_err());
        assert!(check_calm(2, &json!({ "nodes": [{ "node": 3, "reachable": false }], "alarms": [] })).is_err());
    }

    #[test]
    fn a_report_may_have_more_members_but_not_more_items() {
        let expected = json!({ "nodes": [{ "node": 1, "leader": null }] });
        check_has(&expected, &json!({ "nodes": [{ "node": 1, "url": "" }] })).unwrap();
        assert_eq!(
            check_has(&expected, &json!({ "nodes": [{ "node": 2 }] })).unwrap_err(),
            ".nodes[0].node must be 1, and is 2"
        );
        assert!(check_has(&expected, &json!({ "nodes": [{ "node": 1 }, { "node": 2 }] })).is_err());
    }
}
