use std::collections::BTreeMap;

use confman_consensus::raft::Member;
use confman_core::base::NodeId;

/// The cluster records the addresses of its members, also after they have changed: that for other nodes, and the URL
/// that clients are redirected to.
///
/// Source: "Move a node to another address" in the guide on operation.
pub const NAME: &str = "the addresses of the members are recorded";

/// Checks the addresses that a node knows. `now` has the current ones of running members: peer address and URL.
pub fn check(node: u64, known: &BTreeMap<NodeId, Member>, now: &BTreeMap<u64, (String, String)>) -> Result<(), String> {
    for (id, (peer, url)) in now {
        if let Some(member) = known.get(&NodeId(*id))
            && (&member.peer, &member.url) != (peer, url)
        {
            return Err(format!(
                "node {node} has {} and {} for node {id}, which is at {peer} and {url}",
                member.peer, member.url
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_address_and_an_old_url_are_seen() {
        let member = |peer: &str, url: &str| Member { peer: peer.to_owned(), url: url.to_owned(), ..Member::default() };
        let known = BTreeMap::from([(NodeId(2), member("peer", "url"))]);
        let holds = |id, peer: &str, url: &str| {
            let now = BTreeMap::from([(id, (peer.to_owned(), url.to_owned()))]);
            check(1, &known, &now).is_ok()
        };
        assert!(holds(2, "peer", "url") && holds(3, "unknown", "unknown"));
        assert!(!holds(2, "peer", "new") && !holds(2, "new", "url"));
    }
}
