use confman_core::base::LogId;

/// A read index covers every write that was acknowledged before the request, and every state that a read returned
/// before. The node that returns it has applied it.
///
/// Source: linearizable reads without the log, Ongaro's thesis, section 6.4.
pub fn check(node: u64, floor: Option<LogId>, told: LogId, applied: Option<LogId>) -> Result<(), String> {
    match (floor, applied) {
        (Some(floor), _) if told < floor => {
            Err(format!("node {node} gives the read index {told}, though {floor} was known before it was asked"))
        }
        (_, None) => Err(format!("node {node} gives the read index {told}, and has applied nothing")),
        (_, Some(applied)) if applied < told => {
            Err(format!("node {node} gives the read index {told}, and has applied no more than {applied}"))
        }
        _ => Ok(()),
    }
}

/// A leader gives a read index only after a majority has confirmed it. `are_linked` says whether two nodes can have
/// exchanged a frame during the request.
pub fn check_confirmed(node: u64, voters: &[u64], are_linked: impl Fn(u64, u64) -> bool) -> Result<(), String> {
    let has_majority = |leader| 2 * voters.iter().filter(|voter| are_linked(leader, **voter)).count() > voters.len();
    if voters.iter().any(|leader| are_linked(node, *leader) && has_majority(*leader)) {
        return Ok(());
    }
    Err(format!("node {node} has a read index, although it reaches no voter that reaches a majority"))
}

pub const NAME: &str = "a read index covers all acknowledged writes";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stale_index_and_one_that_is_not_applied_are_seen() {
        let id = |text: &str| text.parse::<LogId>().unwrap();
        check(1, None, id("1:5"), Some(id("1:5"))).unwrap();
        check(1, Some(id("1:5")), id("1:5"), Some(id("1:7"))).unwrap();
        check(1, Some(id("1:9")), id("2:5"), Some(id("2:5"))).unwrap();
        assert!(check(1, Some(id("1:6")), id("1:5"), Some(id("1:7"))).is_err());
        assert!(check(1, Some(id("2:6")), id("1:9"), Some(id("2:9"))).is_err());
        assert!(check(1, None, id("1:5"), Some(id("1:4"))).is_err());
        assert!(check(1, None, id("1:5"), None).is_err());
    }
}
