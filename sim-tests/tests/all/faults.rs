//! Each fault has its intended effect on a cluster of production nodes, and all laws hold. A fault or operation does
//! not depend on the others.

use std::collections::BTreeMap;

use crate::program::{sim, text};
use serde_json::Value;
use sim_tests::schedule::{
    At, Damaged, Expect, Fault, Feature, Knobs, Operation, Point, Schedule, Share, StoreLoss, What, When, Where, Who,
    Whose, Workload, generate_with,
};
use tempfile::TempDir;

/// The recorded events of a run.
struct Events(Vec<Value>);

impl Events {
    fn of(&self, kind: &str) -> impl Iterator<Item = &Value> {
        self.0.iter().filter(move |event| event["kind"] == kind)
    }

    /// The events of this kind on a node.
    fn of_node(&self, node: u64, kind: &str) -> Vec<&Value> {
        self.of(kind).filter(|event| event["node"] == node).collect()
    }

    /// Whether a partition dropped a message from a node to a place.
    fn cut(&self, from: u64, to: &str) -> bool {
        self.of_node(from, "lost").iter().any(|event| event["why"] == "cut" && event["to"] == to)
    }

    /// The maximum delay of a message between two nodes, in seconds.
    fn slowest(&self, from: u64, to: u64) -> f64 {
        let sent: BTreeMap<u64, f64> =
            self.of_node(from, "send").iter().map(|event| (number(event, "msg"), seconds(event))).collect();
        let took = self.of_node(to, "receive").into_iter().filter_map(|event| {
            let sent = sent.get(&number(event, "msg"))?;
            Some(seconds(event) - sent)
        });
        took.fold(0.0, f64::max)
    }

    /// When a node's first process ended and when its next one started, in seconds.
    fn outage(&self, node: u64) -> (f64, f64) {
        let down = seconds(self.of_node(node, "stop").first().expect("the node stops"));
        let up = self.of_node(node, "boot").into_iter().map(seconds).find(|at| *at > down);
        (down, up.expect("the node starts again"))
    }

    /// How often a node started until the end of the faults. The later checks restart nodes too.
    fn starts(&self, node: u64) -> usize {
        let disturbed = self.0.iter().take_while(|event| event["kind"] != "phase" || event["detail"] != "heal");
        disturbed.filter(|event| event["kind"] == "boot" && event["node"] == node).count()
    }

    fn says(&self, kind: &str, what: &str) -> bool {
        self.of(kind).any(|event| event["detail"].as_str().is_some_and(|detail| detail.contains(what)))
    }
}

fn number(event: &Value, member: &str) -> u64 {
    event[member].as_u64().unwrap_or(0)
}

fn seconds(event: &Value) -> f64 {
    event["t"].as_f64().unwrap_or(0.0)
}

/// Runs a schedule, in which all laws must hold. Returns the operations of the clients, and the events.
///
/// Each run has its own process: limits and some libraries have state per process, so runs would change each other.
#[track_caller]
fn holds(schedule: &Schedule) -> (Vec<Operation>, Events) {
    let folder = TempDir::new().unwrap();
    let [given, listed, trace] = ["given", "listed", "trace"].map(|name| text(&folder.path().join(name)));
    std::fs::write(&given, schedule.print()).unwrap();
    let ran = sim(&["run", "--schedule", &given, "--trace", &trace, "--save-schedule", &listed, "--listed"]);
    let printed = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{:?}: {printed}", schedule.faults);
    let Some(operations) = Schedule::read(listed.as_ref()).unwrap().workload.operations else {
        panic!("--listed saves the operations");
    };
    let trace = std::fs::read_to_string(&trace).unwrap();
    (operations, Events(trace.lines().map(|line| serde_json::from_str(line).unwrap()).collect()))
}

/// A long run of three nodes, without faults, operators and low limits.
pub fn ordinary(seed: u64) -> Schedule {
    let text = serde_json::json!({
        "version": 4, "commit": "unknown", "seed": seed, "nodes": 3, "disturbedMs": 1_000, "faults": [], "expect": "holds",
        "knobs": {
            "heartbeatMs": 100, "electionTimeoutMs": [300, 600], "appendEntriesMax": 2, "logEntriesKept": 1,
            "segmentBytes": 16_384, "snapshotLogBytes": 4_096, "followerWrites": "redirect",
            "history": { "retentionMs": 1_000, "bytes": 1 << 30 },
        },
        "workload": { "clients": 2, "patienceMs": 1_000, "namespaces": 1, "keys": 3, "valueBytes": 32, "pauseMs": 200, "mix": { "set": 1 } },
        "network": { "delayUs": [500, 8_000] },
        "disk": { "accessUs": [5, 60], "syncUs": [50, 300], "storeBreaks": 0.15, "storeEmpties": 0.05 },
        "scenes": ["lost-session", "leftovers", "blackout"],
    });
    Schedule::parse(&text.to_string()).unwrap()
}

/// Three nodes, three busy clients, small logs and snapshots.
fn calm(faults: Vec<Fault>) -> Schedule {
    let base = ordinary(1);
    Schedule {
        nodes: 3,
        knobs: Knobs {
            heartbeat_ms: 50,
            election_timeout_ms: (150, 300),
            log_entries_kept: 0,
            segment_bytes: 16 << 10,
            snapshot_log_bytes: 8 << 10,
            silent_at_start: None,
            ..base.knobs.clone()
        },
        workload: Workload {
            clients: 3,
            patience_ms: 2_000,
            with_library: 0,
            watchers: 1,
            watch_ms: None,
            applications: Vec::new(),
            namespaces: 1,
            keys: 20,
            first_entries: 0,
            first_parents: false,
            topic: None,
            routines: Vec::new(),
            value_bytes: 300,
            pause_ms: 40,
            calm_operations: 0,
            calm_lag_ms: 0,
            mix: [("set", 4), ("delete", 1), ("get", 2), ("list", 1)]
                .map(|(kind, weight)| (kind.to_owned(), weight))
                .into(),
            shares: [(Share::Session, 30), (Share::Linearizable, 30), (Share::Past, 10)].into(),
            operations: None,
        },
        disturbed_ms: 7_000,
        faults,
        expect: Expect::Holds,
        scenes: [].into(),
        fleets: None,
        ..base
    }
}

fn fault(who: Who, for_ms: u64, what: What) -> Fault {
    Fault { id: 1, when: When::AtMs(1_500), for_ms: Some(for_ms), who, what }
}

#[track_caller]
fn does(faults: Vec<Fault>, shows: impl FnOnce(&Events) -> bool) {
    // Without watchers and scenes, because their writes would cause more snapshots and syncs.
    let mut schedule = calm(faults.clone());
    schedule.workload.watchers = 0;
    let (_, events) = holds(&schedule);
    assert_eq!(events.of("fault").count(), faults.len(), "{faults:?}");
    assert!(shows(&events), "{faults:?} did not show");
}

fn one() -> Who {
    Who::Nodes(vec![1])
}

#[test]
fn cuts_have_their_shapes() {
    let clients = |events: &Events| events.of("lost").any(|lost| lost["why"] == "cut" && !lost["client"].is_null());
    does(vec![fault(one(), 3_000, What::Cut { holds: false, clients: true })], |events| {
        events.cut(1, "n2") && events.cut(2, "n1") && !events.cut(2, "n3") && clients(events)
    });
    does(vec![fault(one(), 3_000, What::Cut { holds: true, clients: false })], |events| {
        events.of("held").count() > 0 && !events.cut(1, "n2") && !clients(events)
    });
    does(vec![fault(one(), 3_000, What::CutOutward { holds: false })], |events| {
        events.cut(1, "n2") && !events.cut(2, "n1")
    });
    does(vec![fault(one(), 3_000, What::CutInward { holds: false })], |events| {
        !events.cut(1, "n2") && (events.cut(2, "n1") || events.cut(3, "n1"))
    });
    let mut apart = false;
    for (bridge, near, far) in [(1, 2, 3), (2, 1, 3)] {
        does(vec![fault(Who::Nodes(vec![bridge]), 3_000, What::Bridge { holds: false })], |events| {
            // If the leader is the bridge, the other two nodes have no messages for each other.
            apart |= events.cut(near, &format!("n{far}")) || events.cut(far, &format!("n{near}"));
            [near, far]
                .iter()
                .all(|node| !events.cut(bridge, &format!("n{node}")) && !events.cut(*node, &format!("n{bridge}")))
        });
    }
    assert!(apart);
    does(vec![fault(Who::All, 4_000, What::Swizzle { holds: false })], |events| {
        events.of("lost").any(|lost| lost["why"] == "cut")
    });
}

#[test]
fn messages_are_lost_late_doubled_and_out_of_order() {
    does(vec![fault(one(), 3_000, What::Loss { percent: 20 })], |events| {
        events.of("lost").any(|lost| lost["why"] == "loss")
    });
    does(vec![fault(one(), 3_000, What::Delay { ms: 400 })], |events| {
        events.slowest(1, 2) > 0.1 && events.slowest(2, 1) > 0.1 && events.slowest(2, 3) < 0.1
    });
    does(vec![fault(Who::All, 3_000, What::LinkDelay { to: 2, ms: 400 })], |events| {
        events.slowest(1, 2).max(events.slowest(3, 2)) > 0.1 && events.slowest(2, 1) < 0.1
    });
    does(vec![fault(one(), 3_000, What::Duplication { percent: 30 })], |events| {
        events.of("receive").any(|receive| receive["again"] == true)
    });
    does(vec![fault(one(), 3_000, What::Reordering { percent: 30 })], |events| events.of("overtakes").count() > 0);
}

#[test]
fn processes_end_stand_still_and_come_back() {
    does(vec![fault(one(), 2_000, What::Crash)], |events| {
        let (down, up) = events.outage(1);
        (1.9..2.5).contains(&(up - down))
    });
    does(vec![fault(one(), 2_000, What::PowerLoss)], |events| {
        events.of("power-loss").next().is_some_and(|event| event["nodes"][0] == "n1")
    });
    does(vec![fault(one(), 2_000, What::StoreLoss { how: StoreLoss::DoesNotOpen })], |events| {
        events.says("power-loss", "does not open")
    });
    does(vec![fault(one(), 2_000, What::RestartStorm { life_ms: 100 })], |events| {
        events.starts(1) > 5 && events.starts(2) == 1
    });
    does(vec![fault(Who::All, 4_000, What::RollingRestart { every_ms: 1_000, down_ms: 300 })], |events| {
        (1..=3).all(|node| events.starts(node) >= 2)
    });
    does(vec![fault(one(), 2_000, What::Pause)], |events| {
        events.of_node(1, "pause").len() == 1 && events.of_node(1, "resume").len() == 1
    });
    does(vec![fault(one(), 2_000, What::SlowNode { paused_ms: 20, every_ms: 40 })], |events| {
        events.of_node(1, "pause").len() > 30
    });
    does(vec![fault(Who::Leader, 500, What::VoterPowerLoss)], |events| {
        let dark = events.of("power-loss").next().map(|event| event["nodes"][0].clone());
        let killed = events.of("stop").next().map(|event| format!("n{}", number(event, "node")));
        dark.is_some_and(|dark| killed.is_some_and(|killed| dark != killed))
    });
}

#[test]
fn an_outage_lasts_until_the_others_have_made_snapshots() {
    does(vec![fault(one(), 10, What::Outage { snapshots: 2 })], |events| {
        let (down, up) = events.outage(1);
        let made = events.of("rename").filter(|event| {
            let published = event["detail"].as_str().is_some_and(|detail| detail.ends_with(".snap"));
            published && event["node"] != 1 && (down..up).contains(&seconds(event))
        });
        up - down > 0.05 && made.count() >= 2
    });
}

#[test]
fn a_disk_that_fails_stops_its_node() {
    does(vec![fault(one(), 0, What::FailedSync)], |events| {
        events.of("synced").any(|event| event["ok"] == false) && events.says("fatal", "the sync failed")
    });
    let restart = Fault { id: 2, when: When::AtMs(2_000), ..fault(one(), 10, What::Crash) };
    does(vec![fault(one(), 0, What::ReadError), restart], |events| events.says("fatal", "the read failed"));
}

#[test]
fn a_leader_whose_disk_hangs_is_replaced() {
    let at = At {
        point: Point::AfterAppendBeforeSync,
        node: Where::One(Whose::Leader),
        nth: 2,
        from_ms: 1_500,
        during: None,
    };
    let hung = Fault { when: When::At(at), ..fault(Who::There, 0, What::HungCall { ms: 6_000 }) };
    does(vec![hung], |events| {
        let struck = events.of("fault").next().map_or(f64::MAX, seconds);
        let leads = |event: &&Value| event["role"] == "leader" && seconds(event) > struck;
        events.of("role").find(leads).is_some_and(|event| seconds(event) < struck + 3.0)
    });
}

#[test]
fn damage_is_found_by_the_next_start_and_the_others_serve() {
    for what in [What::FlippedBit { file: Damaged::Log }, What::MisdirectedWrite { file: Damaged::Log }] {
        let calm = calm(vec![fault(one(), 0, what)]);
        // If the log were purged immediately, the damage would disappear with it.
        let knobs = Knobs { log_entries_kept: 10_000, snapshot_log_bytes: 4 << 20, ..calm.knobs.clone() };
        let schedule = Schedule { expect: Expect::DetectAndStop { node: 1 }, knobs, ..calm };
        let (_, events) = holds(&schedule);
        assert_eq!(events.of("damage").count(), 1);
        assert!(events.says("fatal", "is damaged at offset"));
    }
}

#[test]
fn what_goes_on_for_good_goes_on_until_the_others_have_served_without() {
    let dead = Fault { for_ms: None, ..fault(one(), 0, What::Crash) };
    let (_, events) = holds(&calm(vec![dead]));
    let heal_all = events.of("phase").find(|phase| phase["detail"] == "heal all").map_or(0.0, seconds);
    let (down, up) = events.outage(1);
    assert!(up >= heal_all, "node 1 started at {up}, before {heal_all}");
    let probes = Vec::from_iter(events.of("ask").filter(|ask| ask["detail"].to_string().contains("/config/probe/")));
    let served = events.of("told").filter(|told| {
        let probe = probes.iter().any(|ask| ask["op"] == told["op"]);
        probe && told["outcome"] == "set" && seconds(told) > down && seconds(told) <= heal_all
    });
    assert!(served.count() >= 2);
}

#[test]
fn a_fault_at_a_point_strikes_in_that_call() {
    let at = At {
        point: Point::AfterAppendBeforeSync,
        node: Where::One(Whose::Leader),
        nth: 2,
        from_ms: 1_500,
        during: None,
    };
    let power = Fault { when: When::At(at), ..fault(Who::There, 100, What::PowerLoss) };
    does(vec![power], |events| {
        let struck = events.of("fault").next().map_or(0.0, seconds);
        let dark = events.of("power-loss").next().map_or(1.0, seconds);
        struck > 0.0 && struck == dark
    });
}

fn timeless(operation: &Operation) -> Operation {
    Operation { at_ms: None, and_ns: 0, ..operation.clone() }
}

/// The operations by ID, without their times.
fn by_id(operations: &[Operation]) -> BTreeMap<String, Operation> {
    operations.iter().map(|each| (each.id.clone(), timeless(each))).collect()
}

#[test]
fn to_take_a_fault_out_leaves_the_operations_as_they_were() {
    let mut all = (0..).map(|seed| generate_with(seed, &[Feature::Long]));
    let long =
        all.find(|it| it.faults.len() > 8 && it.machines() == 3 && it.expect == Expect::Holds && it.groups.is_none());
    let mut whole =
        Schedule { disturbed_ms: 6_000, scenes: [].into(), ..long.expect("many seeds have so many faults") };
    // A look follows what has happened.
    whole.workload.shares.remove(&Share::Look);
    let mut less = whole.clone();
    less.faults.retain(|fault| fault.id % 2 == 0);
    let (clients, whole, less) = (whole.workload.clients, holds(&whole).0, holds(&less).0);
    let mut common = 0;
    for client in 1..=clients {
        let [whole, less] = [&whole, &less].map(|all| all.iter().filter(move |it| it.client == client).map(timeless));
        // An operation can keep the node and the key of the one before it, and a fault changes how many get their turn.
        for (operation, same) in whole.zip(less).take_while(|(one, other)| one.id == other.id) {
            assert_eq!(same, operation);
            common += 1;
        }
    }
    assert!(common > 20, "{common}");
}

#[test]
fn a_drawn_run_repeats_as_a_list_and_goes_on_without_some_of_it() {
    let drawn = calm(vec![fault(Who::Leader, 500, What::Crash)]);
    let (operations, _) = holds(&drawn);
    assert!(operations.len() > 50);
    let (again, _) = holds(&drawn.listed(operations.clone()));
    assert_eq!(by_id(&again), by_id(&operations));
    let few: Vec<Operation> = operations.into_iter().filter(|operation| operation.client == 2).take(9).collect();
    let (fewer, _) = holds(&drawn.listed(few.clone()));
    assert_eq!(by_id(&fewer), by_id(&few));
}

#[test]
fn a_new_cluster_serves_at_once_unless_a_member_is_silent() {
    let began = |silent_at_start| {
        let mut schedule = Schedule { disturbed_ms: 1_000, ..calm(Vec::new()) };
        schedule.knobs.silent_at_start = silent_at_start;
        let (_, events) = holds(&schedule);
        seconds(events.of("phase").find(|event| event["detail"] == "disturb").expect("the faults begin"))
    };
    assert!(began(None) < 2.0);
    for node in [1, 3] {
        assert!((4.0..8.0).contains(&began(Some((node, 4_000)))), "node {node}");
    }
}
