//! Members whose addresses change.
//!
//! The membership contains the addresses of each member. A node with new addresses reports them in each handshake with
//! another node, after it has proven that it knows the cluster secret and has the member's data directory. A copy of
//! that directory can prove the same. Before a caller with a new address is admitted, this node therefore probes the
//! member at its known address. If the member responds there, the caller is the copy. It is told so and is never
//! admitted again, because the original node has continued without it.
//!
//! From then on this node calls the member at its new address. The leader also records the address in the membership,
//! for clients and for nodes that start later. Two nodes may have moved without knowing of each other. Members that do
//! not respond are therefore searched at the addresses that other nodes use, and at those in the configuration.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_consensus::peer::{Addresses, PeerError, PeerHandle, Refusal, RefusalCode};
use confman_consensus::raft::{
    Member, MemberChange, MembershipRequest, ProbeError, RaftHandle, RaftStatus, Standing, probe, probe_at,
};
use confman_core::base::limits::limits;
use confman_core::base::{AlarmName, LocalAlarm, LogId, Monotonic, NodeId, Raised, RaisedAlarms};
use confman_core::config::MemberConfig;
use confman_core::host::{Clock, Host};
use futures_util::future::join_all;
use tokio::sync::mpsc;

use super::identity;

limits! {
    /// How often a node compares the addresses of the members with the membership.
    CHECK_INTERVAL: Duration = Duration::from_secs(1);
    /// After this pause, a caller that was a copy or was not reachable is probed again.
    PROBE_PAUSE: Duration = Duration::from_secs(5);
    UPDATE_TIMEOUT: Duration = Duration::from_secs(10);
    /// How often a node searches for members that do not respond, if it leads or disagrees with the membership.
    SEARCH_INTERVAL: Duration = Duration::from_secs(5);
}

/// What this node knows about members whose addresses differ from the membership.
pub(super) struct AddressBook {
    /// This node's addresses, from its configuration.
    pub own: Addresses,
    clock: Arc<dyn Clock>,
    /// Handshakes read it and cannot wait for a message, so it has a lock.
    known: Mutex<Known>,
    /// Signals that a caller waits to be admitted. One signal is enough for all of them, so the capacity is 1.
    wake: mpsc::Sender<()>,
}

#[derive(Default)]
struct Known {
    /// The current addresses of members for which the membership is or was wrong.
    reached: BTreeMap<NodeId, Addresses>,
    /// Callers that report a new address.
    claims: BTreeMap<NodeId, Claim>,
    /// The addresses in the last membership that was evaluated.
    recorded: BTreeMap<NodeId, Addresses>,
}

impl Known {
    /// Records the URL that a member reports, unless it also reports another peer address, which must be probed first.
    fn update_url(&mut self, node: NodeId, member: &Member, reported: &Addresses) {
        let (peer, url) = self.reached.get(&node).map_or((&member.peer, &member.url), |at| (&at.peer, &at.url));
        if reported.peer == *peer && reported.url != *url {
            self.reached.insert(node, reported.clone());
        }
    }
}

struct Claim {
    addresses: Addresses,
    /// It has called again since it was probed.
    is_due: bool,
    found: Option<(ProbeResult, Monotonic)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProbeResult {
    /// It responds at the new address.
    Moved,
    /// The member responds at its old address.
    Copy,
    /// The member responds neither at its old address nor at the new one. The caller is refused: it may be an old copy,
    /// while the member is down.
    Unreachable,
}

impl AddressBook {
    /// Also returns the receiver of the signals.
    pub fn new(clock: Arc<dyn Clock>, own: Addresses) -> (Arc<AddressBook>, mpsc::Receiver<()>) {
        let (wake, wakeups) = mpsc::channel(1);
        (Arc::new(AddressBook { own, clock, known: Mutex::default(), wake }), wakeups)
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().expect("nothing panics while it holds this lock")
    }

    /// Where to call a member, if not at the address in the membership.
    pub fn moved_to(&self, node: NodeId) -> Option<String> {
        self.lock().reached.get(&node).map(|addresses| addresses.peer.clone())
    }

    /// Where this node reaches the members.
    pub fn members(&self) -> BTreeMap<NodeId, Addresses> {
        let known = self.lock();
        let reached =
            |(node, recorded): (&NodeId, &Addresses)| (*node, known.reached.get(node).unwrap_or(recorded).clone());
        known.recorded.iter().map(reached).collect()
    }

    /// Whether to admit a caller that has the member's data directory and reports these addresses. `as_of` is the last
    /// committed log id.
    pub fn admit(
        &self,
        node: NodeId,
        member: &Member,
        claimed: &Addresses,
        as_of: Option<LogId>,
    ) -> Result<(), Refusal> {
        let mut known = self.lock();
        let known_address = known.reached.get(&node).map_or(&member.peer, |reached| &reached.peer).clone();
        if claimed.peer == known_address {
            known.claims.remove(&node);
            known.update_url(node, member, claimed);
            return Ok(());
        }
        let now = self.clock.now();
        let claim = match known.claims.get_mut(&node) {
            Some(claim) if claim.addresses == *claimed => claim,
            _ => {
                let claim = Claim { addresses: claimed.clone(), is_due: true, found: None };
                known.claims.insert(node, claim);
                known.claims.get_mut(&node).expect("inserted above")
            }
        };
        // This applies to an earlier caller. The original node may move to the same address later, so the copy is told
        // only once, and soon.
        if let Some((_, at)) = claim.found.take_if(|(found, _)| *found == ProbeResult::Copy)
            && now.since(at) < PROBE_PAUSE.get()
        {
            let message = format!(
                "node {node} runs at {known_address}, and the node at {} has a copy of its data directory: stop one of \
                 them. To move a node, stop it first",
                claimed.peer
            );
            return Err(Refusal { as_of, ..Refusal::new(RefusalCode::DuplicateNode, message) });
        }
        claim.is_due |= claim.found.is_none_or(|(_, at)| now.since(at) >= PROBE_PAUSE.get());
        if claim.is_due {
            // If the channel is full, a signal is already waiting.
            let _ = self.wake.try_send(());
        }
        match claim.found {
            Some((ProbeResult::Unreachable, _)) => {
                let message = format!(
                    "node {node} responds neither at {known_address} nor at its new address {}: correct its \
                     peer.address, or open its firewall",
                    claimed.peer
                );
                Err(Refusal::new(RefusalCode::NotAdmitted, message))
            }
            Some(_) => Ok(()),
            None => {
                let message = format!(
                    "node {node} was at {known_address} and reports the new address {}: it is admitted when no node \
                     responds at the old address",
                    claimed.peer
                );
                Err(Refusal::new(RefusalCode::NotAdmitted, message))
            }
        }
    }

    /// The callers to probe: those that wait, and those that could not be reached and may be reachable now.
    fn take_due(&self) -> Vec<(NodeId, Addresses)> {
        let now = self.clock.now();
        let is_due = |claim: &mut Claim| {
            let was_unreachable = claim
                .found
                .is_some_and(|(found, at)| found == ProbeResult::Unreachable && now.since(at) >= PROBE_PAUSE.get());
            std::mem::take(&mut claim.is_due) || was_unreachable
        };
        let mut known = self.lock();
        let due = known.claims.iter_mut().filter_map(|(node, claim)| is_due(claim).then_some((node, claim)));
        due.map(|(node, claim)| (*node, claim.addresses.clone())).collect()
    }

    fn set_result(&self, node: NodeId, claimed: &Addresses, found: Option<ProbeResult>) {
        let mut known = self.lock();
        if found == Some(ProbeResult::Moved) {
            known.reached.insert(node, claimed.clone());
        }
        if let Some(claim) = known.claims.get_mut(&node).filter(|claim| claim.addresses == *claimed) {
            claim.found = found.map(|found| (found, self.clock.now()));
        }
    }

    /// Handles a changed membership: members with a new address are called there from now on. Existing links would
    /// otherwise continue to use the old address.
    fn membership_changed(&self, members: &BTreeMap<NodeId, Member>) {
        let mut known = self.lock();
        let Known { reached, claims, recorded } = &mut *known;
        reached.retain(|node, _| members.contains_key(node));
        claims.retain(|node, _| members.contains_key(node));
        let addresses = |member: &Member| Addresses { peer: member.peer.clone(), url: member.url.clone() };
        for (node, member) in members {
            let now = addresses(member);
            let Some(before) = recorded.get(node).filter(|before| **before != now) else { continue };
            let reached = reached.entry(*node).or_insert_with(|| before.clone());
            // An address found since then is newer.
            if reached.peer == before.peer {
                reached.peer = now.peer;
            }
            if reached.url == before.url {
                reached.url = now.url;
            }
        }
        *recorded = members.iter().map(|(node, member)| (*node, addresses(member))).collect();
    }

    /// Whether a member is called elsewhere than the membership says. Either address can be the older one.
    fn disagrees(&self) -> bool {
        let known = self.lock();
        known.reached.iter().any(|(node, reached)| known.recorded.get(node) != Some(reached))
    }

    fn reached(&self, node: NodeId) -> Option<Addresses> {
        self.lock().reached.get(&node).cloned()
    }
}

/// Finds members that have moved, and updates the membership.
pub(super) struct AddressUpdater {
    pub host: Host,
    pub node: NodeId,
    pub configured: Vec<MemberConfig>,
    pub peers: PeerHandle,
    pub raft: RaftHandle,
    pub address_book: Arc<AddressBook>,
    pub wakeups: mpsc::Receiver<()>,
    pub alarms: RaisedAlarms,
}

impl AddressUpdater {
    pub async fn run(mut self) {
        let mut searched = self.host.clock.now();
        let mut alarm = None;
        loop {
            let look_at = self.host.clock.now().after(CHECK_INTERVAL.get());
            self.host.until(look_at, self.wakeups.recv()).await;
            let status = self.raft.status();
            self.address_book.membership_changed(&status.members);
            for (node, claimed) in self.address_book.take_due() {
                if let Some(member) = status.members.get(&node) {
                    let found = self.locate(node, member, &claimed).await;
                    if let Some(found) = found {
                        log_result(node, member, &claimed, found);
                    }
                    self.address_book.set_result(node, &claimed, found);
                }
            }
            if status.standing == Standing::Copied {
                return self.end_as_copy().await;
            }
            let leads = status.leader == Some(self.node);
            let is_due = self.host.clock.now().since(searched) >= SEARCH_INTERVAL.get();
            if status.leader.is_none() || (is_due && (leads || self.address_book.disagrees())) {
                self.search(&status).await;
                searched = self.host.clock.now();
            }
            let mut wrong = None;
            match status.leader {
                Some(_) if leads => wrong = self.update_membership(&status).await,
                Some(leader) => self.report_to_leader(&status, leader).await,
                None => {}
            }
            alarm = wrong.map(|address| alarm.take().unwrap_or_else(|| self.raise_wrong_address(&address)));
        }
    }

    /// The data of the copy is older than writes that the original node has acknowledged since. It must never be
    /// admitted, even if the original node is gone.
    async fn end_as_copy(&self) {
        tracing::error!(
            "this node runs on a copy of a data directory, and the original node has continued without it: this node \
             serves no more requests and will not start again"
        );
        while let Err(error) = identity::mark_as_copy(&self.host).await {
            tracing::error!(%error, "cannot mark the data directory as a copy");
            self.host.sleep(PROBE_PAUSE.get()).await;
        }
    }

    /// Finds out where a member is, after a caller has reported a new address. `None` if that must be tried again.
    async fn locate(&self, node: NodeId, member: &Member, claimed: &Addresses) -> Option<ProbeResult> {
        let known_address = self.address_book.moved_to(node).unwrap_or_else(|| member.peer.clone());
        let mut at_known_address = probe(&self.host, &self.peers, node, &known_address).await;
        // The usual link can fail for a cause that is over, such as an attempt to connect during a partition.
        if matches!(&at_known_address, Err(ProbeError::Call(error)) if !matches!(error, PeerError::Refused(_))) {
            at_known_address = probe_at(&self.host, &self.peers, node, &known_address).await;
        }
        match at_known_address {
            // Some nodes have several addresses, so the caller itself may respond at both.
            Ok(response) if response.storage == member.storage && response.peer != claimed.peer => {
                return Some(ProbeResult::Copy);
            }
            Err(ProbeError::Call(PeerError::Refused(refusal))) if !is_from_another_node(refusal.code) => return None,
            Ok(_) | Err(_) => {}
        }
        let is_there = match probe_at(&self.host, &self.peers, node, &claimed.peer).await {
            Ok(response) => response.storage == member.storage,
            // If this node has moved too, each of the two waits for its probe of the other.
            Err(ProbeError::Call(PeerError::Refused(refusal))) => refusal.code == RefusalCode::NotAdmitted,
            Err(_) => false,
        };
        Some(if is_there { ProbeResult::Moved } else { ProbeResult::Unreachable })
    }

    /// Searches for members that do not respond. They may have moved while the nodes that know it were not reachable.
    async fn search(&self, status: &RaftStatus) {
        let others = || status.members.iter().filter(|(node, _)| **node != self.node);
        let asked = others().map(|(node, member)| async {
            let known_address = self.address_book.moved_to(*node).unwrap_or_else(|| member.peer.clone());
            probe(&self.host, &self.peers, *node, &known_address).await
        });
        let responses = join_all(asked).await;
        // A handshake has the addresses too, but this node may not have known the member at that time.
        for ((node, member), response) in others().zip(&responses) {
            if let Some(response) = response.as_ref().ok().filter(|response| response.storage == member.storage) {
                let reported = Addresses { peer: response.peer.clone(), url: response.url.clone() };
                self.address_book.lock().update_url(*node, member, &reported);
            }
        }
        let mut said: Vec<(NodeId, Addresses)> =
            responses.iter().flatten().flat_map(|response| response.members.clone()).collect();
        let configured =
            |member: &MemberConfig| (member.id, Addresses { peer: member.peer.clone(), url: member.url.clone() });
        said.extend(self.configured.iter().map(configured));
        let silent = others().zip(&responses).filter(|(_, response)| response.is_err()).map(|(other, _)| other);
        join_all(silent.map(async |(node, member)| {
            let known_address = self.address_book.moved_to(*node).unwrap_or_else(|| member.peer.clone());
            let places: BTreeMap<&String, &Addresses> = said
                .iter()
                .filter(|(of, at)| of == node && at.peer != known_address)
                .map(|(_, at)| (&at.peer, at))
                .collect();
            for addresses in places.into_values() {
                // As in `locate`, only a new connection shows that the member has left its known address.
                if self.is_at(*node, member, &addresses.peer).await && !self.is_at(*node, member, &known_address).await
                {
                    log_result(*node, member, addresses, ProbeResult::Moved);
                    self.address_book.set_result(*node, addresses, Some(ProbeResult::Moved));
                }
            }
        }))
        .await;
    }

    async fn is_at(&self, node: NodeId, member: &Member, address: &str) -> bool {
        let response = probe_at(&self.host, &self.peers, node, address).await;
        response.is_ok_and(|response| response.storage == member.storage)
    }

    /// On the leader: updates the addresses in the membership. Returns its own address if that does not work.
    async fn update_membership(&self, status: &RaftStatus) -> Option<String> {
        let mut wrong = None;
        for (node, member) in status.members.iter() {
            let reached =
                if *node == self.node { Some(self.address_book.own.clone()) } else { self.address_book.reached(*node) };
            let Some(Addresses { peer, url }) = reached else { continue };
            if (&peer, &url) == (&member.peer, &member.url) {
                continue;
            }
            // The other members were probed at their address.
            if *node == self.node && peer != member.peer && !self.is_reachable_at(&peer).await {
                wrong = Some(peer);
                continue;
            }
            let change = MemberChange::Move { node: *node, peer, url };
            let deadline = self.host.clock.now().after(UPDATE_TIMEOUT.get());
            // This is repeated until both are the same.
            if let Err(why) = self.raft.change_membership(MembershipRequest { change, force: false }, deadline).await {
                tracing::debug!(member = node.0, %why, "cannot update the address of a member yet");
            }
        }
        wrong
    }

    fn raise_wrong_address(&self, address: &str) -> Raised {
        tracing::warn!(address, "this node cannot be reached at its peer.address: correct the setting");
        let detail =
            format!("cannot be reached at its new peer.address {address}. Correct the setting, and restart it");
        self.alarms.raise(LocalAlarm::new(AlarmName::AddressWrong, detail))
    }

    async fn is_reachable_at(&self, address: &str) -> bool {
        let until = self.host.clock.now().after(CHECK_INTERVAL.get());
        matches!(self.host.until(until, self.host.peers.connect(address)).await, Some(Ok(_)))
    }

    /// On a follower: tells the leader the addresses of this node.
    async fn report_to_leader(&self, status: &RaftStatus, leader: NodeId) {
        let Some(own) = status.members.get(&self.node) else { return };
        let Some(member) = status.members.get(&leader) else { return };
        let configured = &self.address_book.own;
        if (&own.peer, &own.url) != (&configured.peer, &configured.url)
            && let Err(why) = probe(&self.host, &self.peers, leader, &member.peer).await
        {
            tracing::debug!(leader = leader.0, %why, "cannot report the address of this node to the leader yet");
        }
    }
}

fn log_result(node: NodeId, member: &Member, claimed: &Addresses, found: ProbeResult) {
    let (node, was_at, now_at) = (node.0, &member.peer, &claimed.peer);
    match found {
        // The membership already contains the address.
        ProbeResult::Moved if was_at == now_at => {}
        ProbeResult::Moved => tracing::info!(member = node, was_at, now_at, "a member has moved"),
        ProbeResult::Copy => tracing::error!(
            member = node,
            at = was_at,
            copy_at = now_at,
            "a node with a copy of a member's data directory is running and is not admitted: stop one of the two nodes"
        ),
        ProbeResult::Unreachable => tracing::warn!(
            member = node,
            was_at,
            reported = now_at,
            "a member cannot be reached at the address that it reports, and is refused: check its peer.address and its firewall"
        ),
    }
}

/// Whether the refusal is not from the member, but from another node that now has its address.
fn is_from_another_node(code: RefusalCode) -> bool {
    matches!(
        code,
        RefusalCode::WrongNode
            | RefusalCode::SelfConnection
            | RefusalCode::OtherDirectory
            | RefusalCode::WrongCluster
            | RefusalCode::Malformed
    )
}

#[cfg(test)]
mod tests {
    use confman_core::base::StorageId;
    use confman_core::host::fake;

    use super::*;

    #[test]
    fn a_member_that_moves_twice_is_known_at_its_last_addresses() {
        let (node, at) = (NodeId(2), |peer: &str, url: &str| Addresses { peer: peer.to_owned(), url: url.to_owned() });
        let (book, _wakeups) = AddressBook::new(fake::host().host.clock, at("own", "own"));
        let record = |addresses: &Addresses| {
            let Addresses { peer, url } = addresses.clone();
            book.membership_changed(&BTreeMap::from([(node, Member { peer, url, storage: StorageId(1) })]));
        };
        for now in [at("a:1", "u:1"), at("a:1", "u:2"), at("a:1", "u:3"), at("b:1", "u:3"), at("c:1", "u:4")] {
            record(&now);
            assert_eq!(book.members(), BTreeMap::from([(node, now)]));
            assert!(!book.disagrees());
        }
        book.set_result(node, &at("d:1", "u:5"), Some(ProbeResult::Moved));
        record(&at("d:1", "u:4"));
        assert_eq!(book.members(), BTreeMap::from([(node, at("d:1", "u:5"))]), "the URL was found since then");
        assert!(book.disagrees());
    }

    /// An operator starts a copy too early, and later moves the original node to the address of the copy.
    #[tokio::test(start_paused = true)]
    async fn the_original_node_may_move_to_the_address_of_its_copy() {
        let at = |peer: &str| Addresses { peer: peer.to_owned(), url: String::new() };
        let (address_book, _wakeups) = AddressBook::new(fake::host().host.clock, at("own"));
        let member = Member { peer: "old".to_owned(), url: String::new(), storage: StorageId(1) };
        let admit = || {
            address_book.admit(NodeId(3), &member, &at("new"), Some(LogId::new(1, 7))).map_err(|refusal| refusal.code)
        };
        assert_eq!(admit(), Err(RefusalCode::NotAdmitted));
        address_book.set_result(NodeId(3), &at("new"), Some(ProbeResult::Copy));
        assert_eq!([admit(), admit()], [Err(RefusalCode::DuplicateNode), Err(RefusalCode::NotAdmitted)]);
        address_book.set_result(NodeId(3), &at("new"), Some(ProbeResult::Copy));
        tokio::time::sleep(PROBE_PAUSE.get()).await;
        assert_eq!(admit(), Err(RefusalCode::NotAdmitted), "the copy was found long ago");
        address_book.set_result(NodeId(3), &at("new"), Some(ProbeResult::Unreachable));
        assert_eq!(admit(), Err(RefusalCode::NotAdmitted), "it responds at neither address");
        address_book.set_result(NodeId(3), &at("new"), Some(ProbeResult::Moved));
        assert_eq!(admit(), Ok(()));
    }
}
