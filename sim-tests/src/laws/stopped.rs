use confman_server::inspect::Report;
use serde_json::{Value, json};

use super::reports::check_has;
use crate::observation::{Observation, PANICKED};

/// The data directory of a stopped node has all that the node has reported. `confman inspect` shows it, and a backup can
/// be made from it. If a file is missing or changed, the node starts with all of it, or refuses and says where the damage
/// is. `confman inspect` then finds that damage too.
///
/// Source: "Restore from a data directory" in the guide on backups, and "Damaged data" in the one on failures.
pub const NAME: &str = "the data of a stopped node is whole, or is refused";

/// Besides the last one with purged entries, a segment may wait until the purge is on disk.
const OLD_SEGMENTS_MAX: usize = 2;
/// The size of the record with a committed id.
const COMMITTED_BYTES: u64 = 57;

/// Whether the committed id may be missing in a log. It is not written to a full segment, and does not begin a new one.
pub fn has_full_segment(report: &Report) -> bool {
    let segments = report.directory.iter().flat_map(|directory| &directory.log).flat_map(|log| &log.segments);
    segments.rev().find(|segment| segment.records > 0).is_some_and(|last| last.end + COMMITTED_BYTES > last.bytes)
}

/// Checks the inspection of a node that was stopped gracefully. It takes a snapshot after `log_bytes` at the earliest.
pub fn check_inspection(node: u64, seen: &Observation, log_bytes: u64, report: &Report) -> Result<(), String> {
    let [last, committed] = [seen.last_log, seen.committed].map(|id| id.map(|id| id.to_string()));
    let log = json!({ "last": last, "committed": committed, "vote": { "term": seen.term } });
    let store = json!({ "state": state_of(seen) });
    let directory = json!({ "identity": { "node": node }, "log": log, "store": store });
    check_has(&json!({ "damage": [], "directory": directory }), &json!(report))?;
    let directory = report.directory.as_ref().ok_or("there is no directory")?;
    let log = directory.log.as_ref().ok_or("there is no log")?;

    let is_old = |highest: u64| log.purged.is_some_and(|purged| highest <= purged.index.0);
    if log.segments.iter().take_while(|segment| segment.highest_index.is_some_and(is_old)).count() > OLD_SEGMENTS_MAX {
        return Err(format!("the log is purged up to {:?}, and has {:?}", log.purged, log.segments));
    }
    let snapshot = directory.snapshots.iter().max_by_key(|snapshot| snapshot.last);
    let bytes_max = log_bytes.max(snapshot.map_or(0, |snapshot| snapshot.bytes));
    if log.purged == snapshot.map(|snapshot| snapshot.last) && log.payload_bytes >= bytes_max {
        return Err(format!("the log has {} bytes, and a snapshot is due at {bytes_max}", log.payload_bytes));
    }
    Ok(())
}

/// Checks the backup that was made from the directory of a node.
pub fn check_backup(seen: &Observation, report: &Report) -> Result<(), String> {
    check_has(&json!({ "damage": [], "snapshot": { "state": state_of(seen) } }), &json!(report))
}

fn state_of(seen: &Observation) -> Value {
    json!({ "revision": seen.applied.map(|id| id.to_string()), "stateHash": format!("{:032x}", seen.state_hash) })
}

/// Checks the start of a node that has lost nothing, unless `is_whole` is false. A refusal must have these words.
pub fn check_start(
    before: &Observation,
    started: Result<Observation, String>,
    is_whole: bool,
    words: &str,
) -> Result<(), String> {
    let essence = |seen: &Observation| (seen.term, seen.last_log, seen.applied, seen.state_hash);
    match started {
        Ok(now) if essence(&now) == essence(before) => Ok(()),
        Ok(now) => Err(format!("it starts with {:?} instead of {:?}", essence(&now), essence(before))),
        Err(why) if is_whole => Err(format!("the inspection finds nothing, but it does not start: {why}")),
        Err(why) if why.starts_with(PANICKED) || !why.contains(words) => {
            Err(format!("it does not say {words:?}: {why}"))
        }
        Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    #[test]
    fn a_loss_and_a_refusal_without_its_reason_are_seen() {
        let at = |index| Observation { last_log: Some(LogId::new(1, index)), ..Observation::default() };
        let refusal = |why: &str| Err(why.to_owned());
        check_start(&at(5), Ok(at(5)), false, "log").unwrap();
        check_start(&at(5), refusal("log/1 is damaged"), false, "log").unwrap();
        assert!(check_start(&at(5), Ok(at(4)), false, "log").is_err());
        assert!(check_start(&at(5), refusal("log/1 is damaged"), true, "log").is_err());
        assert!(check_start(&at(5), refusal("not found"), false, "log").is_err());
    }

    #[test]
    fn an_empty_report_is_seen() {
        let (seen, report) = (Observation::default(), Report::default());
        assert!(check_inspection(1, &seen, 0, &report).is_err() && check_backup(&seen, &report).is_err());
    }
}
