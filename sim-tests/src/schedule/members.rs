//! The operators of a run: they change and move the members, transfer the leadership, and restore backups.

use confman_core::base::Level;
use rand::RngExt;
use rand::rngs::StdRng;

use super::generate::pick;
use super::{At, Fault, Point, What, When, Where, Who, Whose, draw};
use crate::seed::stream;

/// Longer than any run, so that an operator has to finish the upgrade.
const NOT_YET_MS: u64 = 86_400_000;
/// How long an operator tries.
const FOR_MS: [u64; 3] = [5_000, 15_000, 30_000];

/// The spare machines and faults that were drawn for a seed.
pub(super) struct Plan {
    pub spares: u64,
    pub faults: Vec<Fault>,
}

/// The changes of the members.
pub(super) fn changes(seed: u64, nodes: u64, disturbed_ms: u64) -> Plan {
    let mut rng = stream(seed, "schedule/members");
    let mut plan = Plan { spares: 0, faults: Vec::new() };
    let mut draw = Draw { rng: &mut rng, plan: &mut plan, nodes, disturbed_ms };
    match draw.rng.random_range(0..if nodes > 3 { 15 } else { 13 }) {
        0 => draw.add(2),
        1..4 => {
            draw.add(1);
            draw.remove();
        }
        4..7 => draw.replace(false),
        7..11 => draw.replace(true),
        11 => draw.replace_all(),
        // With more than three voters, the others can elect a leader while the one that removes a node is cut off.
        _ => draw.remove(),
    }
    draw.interrupt();
    plan
}

/// The leadership transfers, restored backups and moved nodes of a seed, and the nodes with a new URL.
pub(super) fn others(seed: u64, nodes: u64, disturbed_ms: u64) -> Vec<Fault> {
    let mut rng = stream(seed, "schedule/operator");
    let mut faults = Vec::new();
    if rng.random_ratio(1, 7) {
        for _ in 0..*pick(&mut rng, &[1, 1, 2, 4]) {
            let who = Who::Nodes(vec![rng.random_range(1..=nodes)]);
            faults.push(fault(&mut rng, disturbed_ms, who, What::TransferLeader));
        }
    }
    if rng.random_ratio(1, 8) {
        let who = Who::Nodes(vec![rng.random_range(1..=nodes)]);
        let power_losses = *pick(&mut rng, &[0, 1, 3]);
        faults.push(fault(&mut rng, disturbed_ms, who, What::Restore { power_losses, across_switch: false }));
    }
    let mut rng = stream(seed, "schedule/moves");
    if rng.random_ratio(1, 12) {
        for _ in 0..rng.random_range(1..=3) {
            let who = draw::some_or_all(&mut rng, nodes);
            let when = When::AtMs(rng.random_range(2_000..disturbed_ms));
            faults.push(Fault { id: 0, when, for_ms: Some(draw::outage(&mut rng)), who, what: What::Move });
        }
    }
    let mut rng = stream(seed, "schedule/urls");
    if rng.random_ratio(1, 12) {
        let who = draw::some_or_all(&mut rng, nodes);
        let when = When::AtMs(rng.random_range(2_000..disturbed_ms));
        faults.push(Fault { id: 0, when, for_ms: Some(draw::outage(&mut rng)), who, what: What::NewUrl });
    }
    faults
}

/// The cluster starts with the old version, and its nodes are upgraded during the run. Either the new formats are
/// used immediately, or some nodes return to the old version first.
pub(super) fn upgrades(seed: u64, nodes: u64, disturbed_ms: u64, faults: &mut Vec<Fault>) -> u64 {
    let mut rng = stream(seed, "schedule/upgrade");
    let goes_back = rng.random_bool(0.5);
    let mut push = |rng: &mut StdRng, node: u64, what: What, from_ms: u64| {
        let when = When::AtMs(rng.random_range(from_ms..disturbed_ms));
        faults.push(Fault { id: 0, when, for_ms: Some(draw::outage(rng)), who: Who::Nodes(vec![node]), what });
    };
    for node in 1..=nodes {
        push(&mut rng, node, What::Upgrade, 1_000);
        if goes_back && rng.random_bool(0.5) {
            push(&mut rng, node, What::PutBack, 1_000);
            push(&mut rng, node, What::Upgrade, disturbed_ms / 2);
        }
    }
    // A long time shows whether the upgrade waits for the last node.
    if goes_back { NOT_YET_MS } else { *pick(&mut rng, &[0, 0, 2_000, 8_000]) }
}

/// Two in five upgrades start from data that is older than the previous release.
pub(super) fn data_level(seed: u64) -> Option<Level> {
    let mut rng = stream(seed, "schedule/old-data");
    rng.random_ratio(2, 5).then(|| Level(rng.random_range(Level::FIRST.0..Level::OLDEST_SERVED.0)))
}

fn fault(rng: &mut StdRng, disturbed_ms: u64, who: Who, what: What) -> Fault {
    let when = When::AtMs(rng.random_range(2_000..disturbed_ms));
    Fault { id: 0, when, for_ms: Some(*pick(rng, &FOR_MS)), who, what }
}

struct Draw<'a> {
    rng: &'a mut StdRng,
    plan: &'a mut Plan,
    nodes: u64,
    disturbed_ms: u64,
}

impl Draw<'_> {
    fn spare(&mut self) -> u64 {
        self.plan.spares += 1;
        self.nodes + self.plan.spares
    }

    fn push(&mut self, who: Who, what: What) {
        let fault = fault(self.rng, self.disturbed_ms, who, what);
        self.plan.faults.push(fault);
    }

    fn add(&mut self, count: u64) {
        for _ in 0..count {
            let who = Who::Nodes(vec![self.spare()]);
            self.push(who, What::AddMember);
        }
    }

    /// Removes one node, or sometimes two.
    fn remove(&mut self) {
        let count = *pick(self.rng, &[1, 1, 2]);
        for node in 1..=count.min(self.nodes - 1) {
            let who = if self.rng.random_bool(0.4) { Who::Leader } else { Who::Nodes(vec![node]) };
            self.push(who, What::RemoveMember);
        }
    }

    fn replace(&mut self, lost: bool) {
        let with = self.spare();
        let node = self.rng.random_range(1..=self.nodes);
        let who = if self.rng.random_bool(0.4) { Who::Leader } else { Who::Nodes(vec![node]) };
        self.push(who, What::ReplaceMember { with, lost });
    }

    /// Lets the leader fail during most of the changes, usually between their two steps. It often keeps running, and
    /// then has to tell the operator what became of the change.
    fn interrupt(&mut self) {
        let begins = |fault: &Fault| if let When::AtMs(at_ms) = fault.when { at_ms } else { 0 };
        let all: Vec<u64> = self.plan.faults.iter().map(begins).collect();
        for from_ms in all {
            if !self.rng.random_bool(0.7) {
                continue;
            }
            let point = if self.rng.random_bool(0.8) { Point::JointSent } else { Point::MembersSent };
            let nth = *pick(self.rng, &[1, 2, 2, 3]);
            let what = match self.rng.random_range(0..6) {
                0 => What::Crash,
                1 => What::PowerLoss,
                2 => What::Pause,
                _ => What::Cut { holds: self.rng.random_bool(0.3), clients: false },
            };
            let when = When::At(At { point, node: Where::One(Whose::Any), nth, from_ms, during: None });
            let for_ms = Some(*pick(self.rng, &[1_500, 4_000, 8_000]));
            self.plan.faults.push(Fault { id: 0, when, for_ms, who: Who::There, what });
        }
    }

    /// Replaces every machine, one after the other, as in an upgrade.
    fn replace_all(&mut self) {
        let step = self.disturbed_ms / (self.nodes + 1);
        for node in 1..=self.nodes {
            let with = self.spare();
            let what = What::ReplaceMember { with, lost: false };
            let when = When::AtMs(step * node);
            self.plan.faults.push(Fault { id: 0, when, for_ms: Some(30_000), who: Who::Nodes(vec![node]), what });
        }
    }
}
