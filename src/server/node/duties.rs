//! Starts what the replica of any group does by itself, mostly while it leads.

use confman_core::base::GroupId;
use confman_core::host::Host;
use confman_service::features::duties::{CHECK_INTERVAL, Duties};
use confman_service::features::hooks::deliveries;
use confman_service::health::HistoryLimits;
use confman_storage::apply::DiskSpace;

use super::groups::Context;
use super::reclaimer::Reclaimer;
use super::replica::Replica;
use super::shredder::Shredder;
use super::{retention, timers, upgrade};

/// The tasks run on `host`, so they end with the replica.
pub(super) fn start(host: &Host, replica: &Replica, context: &Context) -> Duties {
    let Context { config, services, main, journal, served, reclaiming, .. } = context;
    let Replica { api, raft, storage, .. } = replica;
    served.resume(host, raft, &storage.apply);
    let duties = Duties {
        host: host.clone(),
        api: api.clone(),
        raft: raft.clone(),
        apply: storage.apply.clone(),
        services: services.clone(),
        main: main.clone(),
    };
    let reclaimer = Reclaimer {
        host: host.clone(),
        config: config.storage.clone(),
        storage: storage.clone(),
        raft: raft.clone(),
        turns: reclaiming.clone(),
    };
    let shredder = Shredder {
        duties: duties.clone(),
        wal: storage.wal.clone(),
        disk_space: DiskSpace::new(host.clone(), config.storage.reserve_bytes).reporting_to(&storage.apply),
        segment_bytes: config.storage.segment_bytes,
        turns: reclaiming.clone(),
    };
    host.spawn("reclaimer", reclaimer.run());
    host.spawn("shredder", shredder.run());
    host.spawn("journal", journal.clone().follow(api.clone()));
    match storage.apply.group() {
        GroupId::MAIN => host.spawn("upgrades", upgrade::finish(duties.clone(), config.upgrade.finish_after)),
        _ => host.spawn("upgrades", upgrade::follow(duties.clone())),
    };
    host.spawn("retention", retention::Trimmer::new(duties.clone(), HistoryLimits::of(&config.history)).run());
    host.spawn("timers", timers::run(duties.clone()));
    host.spawn("rollouts", services.rollouts.clone().drive(duties.clone(), CHECK_INTERVAL.get()));
    host.spawn("impairments", services.health.clone().report_impairments(api.clone(), raft.clone()));
    host.spawn("hooks", deliveries::run(duties.clone()));
    duties
}
