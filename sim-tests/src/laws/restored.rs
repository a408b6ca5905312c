use std::collections::BTreeSet;

use confman_core::base::LogId;

/// A restored cluster has the state of the old cluster at the revision of the backup: the same audit events up to
/// there, and the entries that result from them. Its writes get version tokens that are greater than all tokens of the
/// old cluster.
///
/// A read with the version token of an old write is served if the backup contains that write. Otherwise, it fails
/// immediately.
///
/// Confman's own law, from "Backup" in the API docs. A version token never has two meanings.
pub const NAME: &str = "a restored cluster has the state of its backup, and new tokens";

/// Checks the revision of a write on the restored cluster.
pub fn check_token(newest_of_old: Option<LogId>, written: LogId) -> Result<(), String> {
    match newest_of_old.filter(|newest| newest.term >= written.term) {
        Some(newest) => Err(format!("a write on it is {written}, and the old cluster has written {newest}")),
        None => Ok(()),
    }
}

/// The last write in the backup, the first write that is missing in it, and the last write of all.
pub fn tokens_to_try(acknowledged: &[LogId], revision: LogId) -> BTreeSet<LogId> {
    let written = || acknowledged.iter().copied();
    let kept = written().filter(|token| token.index <= revision.index).max();
    let lost = written().filter(|token| token.index > revision.index).min();
    [kept, lost, written().max()].into_iter().flatten().collect()
}

/// Checks a read with the version token of an old write. It is served, or fails immediately with an unknown version.
pub fn check_old_token(token: LogId, revision: LogId, served: bool, unknown: bool) -> Result<(), String> {
    let is_kept = token.index <= revision.index;
    match (is_kept, served, unknown) {
        (true, true, _) | (false, _, true) => Ok(()),
        (true, ..) => {
            Err(format!("a read that has to see {token}, which is in the backup of {revision}, is not served"))
        }
        (false, ..) => {
            Err(format!("a read that has to see {token}, lost with a backup of {revision}, does not hear it"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_that_is_not_told_of_is_seen() {
        let id = |text: &str| text.parse::<LogId>().unwrap();
        let written = ["1:5", "1:6", "2:8", "2:9"].map(id);
        assert_eq!(tokens_to_try(&written, id("2:7")), [id("1:6"), id("2:8"), id("2:9")].into());
        check_old_token(id("1:6"), id("2:7"), true, false).unwrap();
        check_old_token(id("2:8"), id("2:7"), false, true).unwrap();
        assert!(check_old_token(id("1:6"), id("2:7"), false, true).is_err());
        assert!(check_old_token(id("2:8"), id("2:7"), true, false).is_err());
        assert!(check_old_token(id("2:8"), id("2:7"), false, false).is_err());
    }

    #[test]
    fn a_token_of_the_old_cluster_is_seen() {
        let id = |text: &str| text.parse::<LogId>().unwrap();
        check_token(Some(id("4:9")), id("5:3")).unwrap();
        check_token(None, id("1:1")).unwrap();
        assert!(check_token(Some(id("4:9")), id("4:10")).is_err());
    }
}
