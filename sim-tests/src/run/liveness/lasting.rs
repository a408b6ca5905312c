//! Begins and ends the faults of liveness mode.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::GroupId;
use tokio::sync::oneshot;

use crate::cluster::Cluster;
use crate::cluster::leaders::claims;
use crate::host::files::DiskFault;
use crate::host::net::{Disturbance, Effect, Net};
use crate::runtime::cause::{spawn, unprompted};
use crate::runtime::within;
use crate::schedule::{Lasting, Trouble, Way};
use crate::strikes::Strike;
use crate::trace::Member;
use crate::world::Stop;

/// Above the ids of all temporary faults.
const FIRST_ID: u64 = 1_000_000;

/// Which node has which seat. See [`Liveness`](crate::schedule::Liveness).
#[derive(Clone, Copy)]
pub(super) struct Seats {
    first: u64,
}

impl Seats {
    /// A learner of group 0 keeps its seat, also if it leads another group.
    pub fn around_leader(cluster: &Cluster, group: GroupId, voters: u64) -> Seats {
        Seats { first: claims(cluster, group).map(|(_, node)| node).filter(|node| *node <= voters).unwrap_or(1) }
    }

    /// The node of a seat, and also the seat of a node.
    pub fn node(self, seat: u64) -> u64 {
        match seat {
            1 => self.first,
            _ if seat == self.first => 1,
            _ => seat,
        }
    }
}

/// Faults that end together.
pub(super) struct Troubles<'a> {
    cluster: &'a Cluster,
    /// The id of each fault, and its node.
    faults: Vec<(u64, u64)>,
    disturbances: Vec<u64>,
    /// A link flaps until its sender is dropped.
    flapping: Vec<oneshot::Sender<()>>,
}

impl<'a> Troubles<'a> {
    pub fn new(cluster: &'a Cluster) -> Troubles<'a> {
        Troubles { cluster, faults: Vec::new(), disturbances: Vec::new(), flapping: Vec::new() }
    }

    /// Cuts a node off from all others. Returns the id of the fault.
    pub fn isolate(&mut self, node: u64) -> u64 {
        self.strike(node, Trouble::Cut)
    }

    /// Begins a fault of a whole node, and returns its id.
    pub fn strike(&mut self, node: u64, what: Trouble) -> u64 {
        self.strike_links(node, what, None)
    }

    /// The same for a fault that may affect only one direction of its links.
    pub fn strike_links(&mut self, node: u64, what: Trouble, only: Option<Way>) -> u64 {
        self.begin(&Lasting { seat: node, what, except: Vec::new(), only }, Seats { first: 1 });
        self.faults[self.faults.len() - 1].0
    }

    pub fn begin(&mut self, fault: &Lasting, seats: Seats) {
        let (world, node, name) = (self.cluster.world(), seats.node(fault.seat), fault.what.name());
        let id = FIRST_ID + world.net.number();
        self.faults.push((id, node));
        let is_affected = |other: &u64| *other != node && !fault.except.contains(&seats.node(*other));
        let others = BTreeSet::from_iter(world.nodes().into_iter().filter(is_affected));
        let members = [("fault", Member::Number(id)), ("what", Member::Text(name)), ("nodes", Member::Places(&[node]))];
        unprompted(|| world.trace.of_run("fault", &members, format_args!("{fault:?}")));
        world.trace.note_strike(Strike::new(id, name, &fault.what, &[node], None));
        world.trace.count(name);
        let links = |effect| {
            let inward = Disturbance { from: others.clone(), to: [node].into(), effect };
            let outward = Disturbance { from: [node].into(), to: others.clone(), effect };
            match fault.only {
                None => vec![inward, outward],
                Some(Way::Inward) => vec![inward],
                Some(Way::Outward) => vec![outward],
            }
        };
        let effect = match fault.what {
            Trouble::Cut => Effect::Cut { holds: true },
            Trouble::Slow { ms } => Effect::Latency(ms * 1_000),
            Trouble::Thin { kbit_per_s } => Effect::Thin { kbit_per_s },
            Trouble::Stall => Effect::Stall,
            Trouble::Flap { down_ms, up_ms } => {
                let (times, cuts) = ([down_ms, up_ms].map(Duration::from_millis), links(Effect::Cut { holds: true }));
                return self.flapping.push(flap(world.net.clone(), cuts, times));
            }
            Trouble::SlowDisk { factor } => return world.disk(node).disturb(id, DiskFault::SlowSyncs(factor)),
            Trouble::FullDisk => return world.disk(node).disturb(id, DiskFault::Free(0)),
            Trouble::StuckDisk => return world.disk(node).disturb(id, DiskFault::StuckSyncs),
            Trouble::HungStore => return world.disk(node).disturb(id, DiskFault::HungStores),
            Trouble::WrongClock { days } => return world.clock(node).step(id, days * 86_400_000),
            Trouble::Dead { has_power } => {
                self.cluster.begin_outage(node, id);
                self.cluster.stop(node, if has_power { Stop::Crash } else { Stop::PowerLoss });
                return;
            }
        };
        self.disturbances.extend(links(effect).into_iter().map(|link| world.net.disturb(link)));
    }

    /// Also resets the connections of the affected nodes, so that no old frame arrives.
    pub fn end(self) {
        let world = self.cluster.world();
        for (id, node) in self.faults {
            world.net.reset(&[node]);
            world.disk(node).mend(id);
            world.clock(node).mend(id);
            self.cluster.end_outage(node, id);
            world.trace.end_fault(id);
        }
        self.disturbances.into_iter().for_each(|number| world.net.calm(number));
    }
}

fn flap(net: Net, cuts: Vec<Disturbance>, [down, up]: [Duration; 2]) -> oneshot::Sender<()> {
    let (keep, mut ended) = oneshot::channel();
    spawn(async move {
        loop {
            let numbers = Vec::from_iter(cuts.iter().map(|cut| net.disturb(cut.clone())));
            let has_ended = within(down, &mut ended).await.is_some();
            numbers.into_iter().for_each(|number| net.calm(number));
            if has_ended || within(up, &mut ended).await.is_some() {
                return;
            }
        }
    });
    keep
}
