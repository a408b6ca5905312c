use confman_storage::log::LogError;
use confman_storage::log::survey::LogContent;

use crate::runtime::Panicked;

/// After a power loss at any time, a node opens its log. The recovery repairs what was torn, and changes nothing else:
/// the next start finds the same log.
///
/// Source: ARCHITECTURE.md, "Two kinds of storage", rule 5: only synced data can be damaged.
pub const NAME: &str = "a log opens after any power loss";

/// Checks what an inspection has found in a log before its recovery and after it.
pub fn check(found: Result<Result<[LogContent; 2], LogError>, Panicked>) -> Result<(), String> {
    let [before, after] = match found {
        Ok(Ok(found)) => found,
        Ok(Err(error)) => return Err(error.to_string()),
        Err(Panicked(what)) => return Err(format!("the recovery panicked: {what}")),
    };
    if !after.torn.is_empty() || !after.leftovers.is_empty() {
        return Err(format!("the recovery has left {:?} and {:?}", after.torn, after.leftovers));
    }
    let summary = |log: &LogContent| (log.vote.clone(), log.purged, log.last, log.entries);
    if summary(&before) != summary(&after) {
        return Err(format!("the recovery has made {:?} of {:?}", summary(&after), summary(&before)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use confman_core::base::LogId;

    use super::*;

    fn log(last: u64, torn: &[&str]) -> LogContent {
        LogContent {
            segments: Vec::new(),
            vote: None,
            committed: None,
            purged: None,
            last: Some(LogId::new(1, last)),
            entries: last + 1,
            payload_bytes: 0,
            torn: torn.iter().map(|file| ((*file).to_owned(), 64)).collect(),
            leftovers: Vec::new(),
        }
    }

    #[test]
    fn a_recovery_that_fails_loses_or_leaves_something_is_seen() {
        check(Ok(Ok([log(5, &["log/1"]), log(5, &[])]))).unwrap();
        assert!(check(Ok(Ok([log(5, &[]), log(4, &[])]))).is_err());
        assert!(check(Ok(Ok([log(5, &["log/1"]), log(5, &["log/1"])]))).is_err());
        let damaged = LogError::Damaged { file: "log/1".to_owned(), offset: 64, what: "a record".to_owned() };
        assert!(check(Ok(Err(damaged))).unwrap_err().contains("log/1"));
        assert!(check(Err(Panicked("no reason".to_owned()))).is_err());
    }
}
