use std::sync::Arc;
use std::time::Duration;

use super::Faults;
use crate::coverage::FaultSpan;
use crate::host::files::{DiskFault, How};
use crate::host::flights::Flight;
use crate::runtime::cause::unprompted;
use crate::runtime::sleep;
use crate::schedule::{Damaged, Fault, What, When};
use crate::seed::stream;
use crate::strikes::Strike;
use crate::trace::Member;
use crate::world::Stop;

/// How often a fault that damages a file checks for one, while none exists.
const LOOK_AGAIN: Duration = Duration::from_millis(200);

impl Faults {
    /// Starts a fault, possibly during a call of the node `there` for a request. Longer parts run in tasks of their own.
    pub(super) fn strike(&self, fault: &Fault, there: Option<u64>, flight: Option<Arc<Flight>>) {
        unprompted(|| {
            let struck = self.struck(&fault.who, there);
            self.announce(fault, &struck, flight.as_deref());
            let mut played = self.0.played.lock().expect("no panic under this lock");
            played.faults.insert(fault.id);
            played.spans.push(FaultSpan::from_now(fault));
            drop(played);
            self.state().armed.remove(&fault.id);
            self.state().struck.insert(fault.id, struck.clone());
            for node in &struck {
                self.begin_on(fault, *node);
            }
            self.begin_between(fault, &struck);
            if let (What::Rare(rare), Some(there), Some(flight)) = (&fault.what, there, flight) {
                self.begin_rare(fault, *rare, there, flight);
            } else if !self.begin_script(fault, &struck)
                && !fault.what.is_instant()
                && let Some(for_ms) = fault.for_ms
            {
                let (faults, id) = (self.clone(), fault.id);
                self.run(id, async move {
                    sleep(Duration::from_millis(for_ms)).await;
                    faults.end(id);
                });
            }
        });
    }

    fn announce(&self, fault: &Fault, struck: &[u64], flight: Option<&Flight>) {
        let trace = &self.world().trace;
        let what = &fault.what;
        let is_brief = what.is_instant() || what.is_request() || matches!(what, What::Rare(_));
        let length = if is_brief { Some(Duration::ZERO) } else { fault.for_ms.map(Duration::from_millis) };
        trace.note_strike(Strike::new(fault.id, what.name(), what, struck, length));
        trace.count(what.name());
        let mut members = vec![
            ("fault", Member::Number(fault.id)),
            ("what", Member::Text(fault.what.name())),
            ("nodes", Member::Places(struck)),
        ];
        members.extend(fault.for_ms.map(|for_ms| ("forMs", Member::Number(for_ms))));
        if let When::At(at) = &fault.when {
            trace.count("faults at a point");
            members.push(("at", Member::Text(at.point.name())));
        }
        let aim = flight.map(|it| format!(", at the {} {} of node {}", it.class.name(), it.id, it.node));
        trace.of_run("fault", &members, format_args!("{:?}{}", fault.what, aim.unwrap_or_default()));
    }

    /// Applies the effect of a fault to a single node.
    fn begin_on(&self, fault: &Fault, node: u64) {
        let (id, world) = (fault.id, self.world());
        match fault.what {
            What::Crash | What::RestartStorm { .. } | What::Outage { .. } => self.take_down(id, node, Stop::Crash),
            What::Move => {
                self.take_down(id, node, Stop::Crash);
                self.0.cluster.move_node(node);
            }
            What::NewUrl => {
                self.take_down(id, node, Stop::Crash);
                self.0.cluster.change_url(node);
            }
            What::Upgrade | What::PutBack => {
                self.0.cluster.install(node, fault.what == What::Upgrade);
                self.take_down(id, node, Stop::Crash);
            }
            What::PowerLoss => self.take_down(id, node, Stop::PowerLoss),
            What::StoreLoss { how } => {
                world.shelf(node).lose_next(how);
                self.take_down(id, node, Stop::PowerLoss);
            }
            What::Pause | What::LeftBehind { paused: true, .. } => world.pause(node, id),
            What::Reset => world.net.reset(&[node]),
            What::FailedSync => world.disk(node).disturb(id, DiskFault::FailSync),
            What::ReadError => world.disk(node).disturb(id, DiskFault::FailRead),
            What::HungCall { ms } => world.disk(node).disturb(id, DiskFault::Hang(ms)),
            What::FullDisk { bytes } => world.disk(node).disturb(id, DiskFault::Free(bytes)),
            What::SlowSyncs { factor } => world.disk(node).disturb(id, DiskFault::SlowSyncs(factor)),
            What::SlowIo { factor } => world.disk(node).disturb(id, DiskFault::SlowIo(factor)),
            What::FlippedBit { file } => self.damage(id, node, file, How::FlippedBit),
            What::MisdirectedWrite { file } => self.damage(id, node, file, How::MisdirectedWrite),
            What::ClockStep { ms } => world.clock(node).step(id, ms),
            What::ClockDrift { ppm } => world.clock(node).drift(id, ppm),
            What::ReplaceMember { lost: true, .. } => self.0.cluster.lose(node),
            // These faults have scripts, or affect the network.
            What::AddMember | What::RemoveMember | What::ReplaceMember { lost: false, .. } => {}
            What::TransferLeader | What::Restore { .. } | What::Rare(_) => {}
            What::RollingRestart { .. } | What::SlowNode { .. } | What::VoterPowerLoss | What::Swizzle { .. } => {}
            What::Cut { .. } | What::CutOutward { .. } | What::CutInward { .. } | What::Bridge { .. } => {}
            What::LeftBehind { paused: false, .. } => {}
            What::Loss { .. } | What::Delay { .. } | What::LinkDelay { .. } => {}
            What::Duplication { .. } | What::Reordering { .. } => {}
        }
    }

    /// Damages a file now, or as soon as one exists.
    fn damage(&self, fault: u64, node: u64, file: Damaged, how: How) {
        let mut rng = stream(self.0.seed, &format!("fault/{fault}/{node}"));
        let faults = self.clone();
        let mut strike = move || {
            let world = faults.world();
            let damage = world.disk(node).damage(file, how, world.incarnation(node), &mut rng);
            if let Some(damage) = &damage {
                faults.0.laws.disk_damaged(node);
                let members = [("fault", Member::Number(fault)), ("nodes", Member::Places(&[node]))];
                let detail = format_args!("{} at {}: {how:?}", damage.path, damage.offset);
                world.trace.of_run("damage", &members, detail);
            }
            damage.is_some()
        };
        if !strike() {
            self.run(fault, async move {
                while !strike() {
                    sleep(LOOK_AGAIN).await;
                }
            });
        }
    }
}
