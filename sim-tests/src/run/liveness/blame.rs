//! Compares the report of `confman status` with the lasting faults.

use std::time::Duration;

use confman_client::Client;
use confman_core::base::GroupId;
use confman_core::wire::Warning;
use serde_json::json;

use super::lasting::Seats;
use super::requests::{PAUSE, Requests};
use crate::clients::status_client;
use crate::cluster::leaders::{applied, claimants};
use crate::host::net::{FIRST_CLIENT, Place};
use crate::laws::liveness::blame::{Culprit, Faulty};
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Lasting, Liveness, Schedule, Trouble};
use crate::seed::stream;

const PLACE: Place = FIRST_CLIENT + 799;
/// A link flaps several times in this time, and the nodes forget the temporary faults.
const WITHIN: Duration = Duration::from_secs(70);
/// A link that is down for less only delays a response.
const DOWN_MS_MIN: u64 = 1_500;
/// The mean time of a sync that must count as slow.
const SLOW_SYNC_US: u64 = 400_000;

pub(super) struct Blame<'a> {
    pub requests: &'a Requests<'a>,
    pub schedule: &'a Schedule,
    pub plan: &'a Liveness,
    pub seats: Seats,
}

impl Blame<'_> {
    /// Reads reports until they have named each culprit, and the last one names no healthy node.
    pub async fn check(&self) -> Result<(), String> {
        let cluster = self.requests.cluster;
        let client = status_client(cluster, PLACE, &mut stream(self.schedule.seed, "blame"));
        let mut faulty = Faulty::default();
        for fault in &self.plan.lasting {
            faulty.nodes.insert(self.seats.node(fault.seat));
            faulty.links.extend(self.links(fault));
        }
        let give_up_at = elapsed() + WITHIN;
        let mut seen = Vec::new();
        loop {
            let report = alarms(&client).await;
            seen.extend(report.iter().flatten().cloned());
            let leaders = claimants(cluster);
            let mut culprits = self.plan.lasting.iter().flat_map(|fault| self.culprits(fault));
            let judged = match (&report, culprits.find(|it| !seen.iter().any(|alarm| it.is_named_by(alarm)))) {
                (Err(why), _) => Err(why.clone()),
                (_, Some(culprit)) => Err(format!("no report names {culprit:?}")),
                (Ok(alarms), None) => alarms.iter().try_for_each(|alarm| faulty.check(alarm, &leaders)),
            };
            if judged.is_ok() || elapsed() > give_up_at {
                return judged.map_err(|what| format!("{what}\n  {faulty:?}; leaders: {leaders:?}\n  {report:?}"));
            }
            sleep(PAUSE).await;
        }
    }

    fn links(&self, fault: &Lasting) -> Vec<[u64; 2]> {
        let node = self.seats.node(fault.seat);
        let mut others = if fault.what.is_of_links() { self.requests.cluster.members() } else { Vec::new() };
        others.retain(|other| *other != node && !fault.except.contains(&self.seats.node(*other)));
        others.into_iter().map(|other| [node, other]).collect()
    }

    fn culprits(&self, fault: &Lasting) -> Vec<Culprit> {
        let node = self.seats.node(fault.seat);
        // One fault can hide another one, or keep the node from starting.
        let is_only = self.plan.lasting.iter().filter(|other| other.seat == fault.seat).count() == 1;
        let has_one_cause = is_only && self.requests.cluster.node(node).is_some();
        let with = |kinds: &'static [&'static str]| vec![Culprit::Node(node, if has_one_cause { kinds } else { &[] })];
        let links = self.links(fault).into_iter();
        let mean_sync_us = self.schedule.disk.sync_us.0.midpoint(self.schedule.disk.sync_us.1);
        match fault.what {
            Trouble::Dead { .. } => vec![Culprit::Node(node, &["unreachable"])],
            Trouble::FullDisk => with(&["disk-full"]),
            Trouble::StuckDisk => with(&["disk-stuck"]),
            Trouble::HungStore => with(&["store-stuck"]),
            Trouble::WrongClock { .. } if self.days_off(fault.seat) != 0 => with(&["clocks-differ"]),
            Trouble::SlowDisk { factor } if mean_sync_us * u64::from(factor) >= SLOW_SYNC_US => {
                with(&["disk-slow", "disk-stuck"])
            }
            Trouble::Cut | Trouble::Flap { down_ms: DOWN_MS_MIN.., .. } => links.map(Culprit::Link).collect(),
            Trouble::Slow { ms } if ms > self.schedule.knobs.election_timeout_ms.0 => {
                links.filter(|ends| ends.iter().all(|end| *end <= self.schedule.nodes)).map(Culprit::Link).collect()
            }
            // The other faults must be named if they do harm.
            _ if !self.is_stale(node) => Vec::new(),
            Trouble::Stall => with(&["link-mtu", "link-broken", "cut-off"]),
            _ => with(&[]),
        }
    }

    /// Two steps of a clock can cancel each other.
    fn days_off(&self, seat: u64) -> i64 {
        let faults = self.plan.lasting.iter().filter(|fault| fault.seat == seat);
        faults.map(|fault| if let Trouble::WrongClock { days } = fault.what { days } else { 0 }).sum()
    }

    fn is_stale(&self, node: u64) -> bool {
        let version = applied(self.requests.cluster, node, GroupId::MAIN).unwrap_or_default();
        self.requests.age(GroupId::MAIN, version, elapsed()) > self.requests.staleness().limit
    }
}

/// The alarms and the warnings of the merged report.
async fn alarms(client: &Client) -> Result<Vec<Warning>, String> {
    let report = Box::pin(client.survey()).await.map_err(|error| error.to_string())?.cluster;
    let alarms: Vec<Warning> = serde_json::from_value(json!(report.alarms)).expect("both have the same members");
    Ok([alarms, report.warnings].concat())
}
