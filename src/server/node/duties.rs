//! Starts what the leader of any group does by itself.

use confman_core::base::GroupId;
use confman_core::config::NodeConfig;
use confman_service::features::duties::{CHECK_INTERVAL, Duties};
use confman_service::features::hooks::deliveries;
use confman_service::replica::{HistoryLimits, report_handicaps};

use super::{retention, timers, upgrade};

pub(super) fn start(duties: Duties, config: &NodeConfig) {
    let Duties { host, api, raft, apply, .. } = &duties;
    let finish_after = config.upgrade.finish_after;
    let limits = HistoryLimits::of(&config.history);
    match apply.group() {
        GroupId::MAIN => host.spawn("upgrades", upgrade::finish(host.clone(), api.clone(), raft.clone(), finish_after)),
        _ => host.spawn("upgrades", upgrade::follow(duties.clone())),
    };
    host.spawn(
        "retention",
        retention::Trimmer::new(host.clone(), limits, raft.clone(), apply.clone(), api.clone()).run(),
    );
    host.spawn("timers", timers::run(duties.clone()));
    host.spawn("rollouts", duties.services.rollouts.clone().drive(duties.clone(), CHECK_INTERVAL.get()));
    host.spawn("handicaps", report_handicaps(api.clone(), duties.services.main().clone(), raft.clone()));
    host.spawn("hooks", deliveries::run(duties.clone()));
}
