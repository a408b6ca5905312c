use std::collections::BTreeMap;

use serde_json::Value;

use crate::observation::Observation;

/// A node without requests keeps nothing that it no longer needs: snapshots and stores that it has replaced or not
/// completed, log entries that a snapshot has, watches, and tasks. Otherwise its disk or its memory fills up.
///
/// Confman's own law.
pub const NAME: &str = "a node removes what it no longer needs";

/// Besides the current one, some may have been in use when they were replaced. They go with the next one.
const SNAPSHOTS_MAX: usize = 3;
/// Of each name. A node has some for each connection, and for each group.
const TASKS_PER_NODE_MAX: usize = 8;
/// The tasks that a replica starts once.
const TASKS_OF_A_REPLICA: [&str; 13] = [
    "api",
    "apply",
    "audit",
    "hooks",
    "journal",
    "log-flusher",
    "log-time",
    "placement",
    "raft",
    "raft-disk",
    "retention",
    "scrub",
    "timers",
];

/// `names` are those of the files and stores of a node. It keeps what is damaged, as evidence.
pub fn check_files(names: &[String]) -> Result<(), String> {
    let mut kinds: BTreeMap<(String, usize), Vec<&String>> = BTreeMap::new();
    for name in names.iter().filter(|name| !name.ends_with(".bad")) {
        // `snapshot/{group}-...` and `state-{group}-...`
        let (parts, most) = match name.split(['/', '-']).next() {
            Some("state") => (2, 1),
            Some("snapshot") => (1, SNAPSHOTS_MAX),
            Some("restore") => (1, 0),
            _ => continue,
        };
        kinds.entry((Vec::from_iter(name.split('-').take(parts)).join("-"), most)).or_default().push(name);
    }
    kinds.iter().find(|((_, most), all)| all.len() > *most).map_or(Ok(()), |(_, all)| Err(format!("it has {all:?}")))
}

/// The log has at most `kept` of the entries in the snapshot.
pub fn check_log(seen: &Observation, kept: u64) -> Result<(), String> {
    let [snapshot, purged] = [seen.snapshot, seen.purged].map(|id| id.map_or(0, |id| id.index.0 + 1));
    if seen.must_purge && snapshot > purged + kept {
        return Err(format!(
            "it has a snapshot at {:?}, and has purged its log up to {:?}",
            seen.snapshot, seen.purged
        ));
    }
    Ok(())
}

/// `tasks` are the numbers of the running tasks by their names, in a cluster with this many nodes.
pub fn check_memory(metrics: &Value, tasks: &[(&str, usize)], nodes: usize) -> Result<(), String> {
    if metrics["confman_watchers"] != 0 {
        return Err(format!("it has {} watches without a client", metrics["confman_watchers"]));
    }
    match tasks.iter().find(|(_, count)| *count > TASKS_PER_NODE_MAX * nodes) {
        Some((name, count)) => Err(format!("it runs {count} tasks {name}")),
        None => Ok(()),
    }
}

/// A replica that has moved away, or was given up, leaves no tasks.
pub fn check_replicas(tasks: &[(&str, usize)], replicas: usize) -> Result<(), String> {
    match tasks.iter().find(|(name, count)| TASKS_OF_A_REPLICA.contains(name) && *count > replicas) {
        Some((name, count)) => Err(format!("it has {replicas} replicas, and runs {count} tasks {name}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;
    use serde_json::json;

    use super::*;

    #[test]
    fn each_group_has_few_snapshots_and_one_store() {
        let files = |count, name: fn(usize) -> String| check_files(&Vec::from_iter((0..count).map(name)));
        assert!(files(4, |n| format!("snapshot/0-1-{n}.snap")).is_err());
        assert!(files(2, |n| format!("state-2-{n}")).is_err());
        assert!(files(1, |_| "restore/backup".to_owned()).is_err());
        files(4, |n| format!("snapshot/{n}-1-5.snap")).unwrap();
        files(4, |n| format!("log/0-{n}.seg")).unwrap();
    }

    #[test]
    fn old_entries_watches_and_tasks_are_seen() {
        let (snapshot, purged) = (Some(LogId::new(1, 20)), Some(LogId::new(1, 10)));
        let seen = Observation { snapshot, purged, must_purge: true, ..Observation::default() };
        assert!(check_log(&seen, 10).is_ok() && check_log(&seen, 9).is_err());
        let memory = |watchers, tasks| check_memory(&json!({ "confman_watchers": watchers }), &[("any", tasks)], 3);
        assert!(memory(0, 24).is_ok() && memory(1, 24).is_err() && memory(0, 25).is_err());
        assert!(check_replicas(&[("scrub", 2), ("any", 9)], 2).is_ok() && check_replicas(&[("scrub", 2)], 1).is_err());
    }
}
