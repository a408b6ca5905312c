//! Low values for limits that otherwise only large loads reach.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::StdRng;

use super::generate::pick;

/// The low values of each limit. Each must allow at least one item, because a node does not work with less.
const LOW: [(&str, &[usize]); 26] = [
    ("pageBytes", &[1, 700, 4_000]),
    ("appendBytes", &[1, 500, 4_000]),
    // A node sends the next chunk only after the response to the previous one. With smaller chunks, the largest states
    // of a run would take longer than a node may take until it serves requests again.
    ("snapshotChunkBytes", &[10_000, 20_000]),
    ("trimmedChanges", &[1, 3, 20]),
    ("batchEntries", &[1, 2, 10]),
    ("batchBytes", &[1, 100, 4_000]),
    ("logBatchBytes", &[1, 500, 4_000]),
    ("installBatchBytes", &[1, 500, 4_000]),
    ("memoryValueBytes", &[0, 10, 100]),
    ("memoryRows", &[1, 10]),
    ("watchRevisions", &[1, 3, 20]),
    ("watchBytes", &[1, 500, 4_000]),
    ("changesPassed", &[1, 5, 50]),
    ("watchLingerMs", &[1, 300]),
    ("computeHereBytes", &[0, 500]),
    ("largeWriteBytes", &[0, 500]),
    ("largeWritesBytes", &[1_024, 8_192]),
    ("sendBytes", &[1, 1_000]),
    ("recentEntriesBytes", &[0, 2_000, 20_000]),
    ("memoryBlockBytes", &[1, 300]),
    ("responsePartBytes", &[1, 1_000]),
    ("snapshotEntries", &[100, 500]),
    ("linkCalls", &[20]),
    // Heartbeats wait for a disk that hangs, and count too. With less, a node would refuse them after a second.
    ("linkRequests", &[56]),
    ("rowsPassed", &[1, 5]),
    ("busyAppends", &[0, 2]),
];

/// Low values for limits that belong to one module. Times are in milliseconds.
const LOW_OF_MODULES: &[(&str, &[usize])] = &[
    ("api::cluster::COMPARE_EVERY", &[1_000]),
    ("api::groups::audit_search::PAGES_SEARCHED_MAX", &[1, 2]),
    ("api::groups::streams::PIECE_BYTES_MIN", &[1_000]),
    ("api::log_time::TICK_EVERY", &[20]),
    ("apply::actor::INBOX_MAX", &[1, 2]),
    ("apply::machine::AT_ONCE_ENTRIES_MAX", &[0, 2]),
    ("apply::overlay::ROWS_COUNTED_AT_ONCE", &[1, 3]),
    ("apply::scrub::FIRST_PAUSE", &[200]),
    ("apply::sweep::ROWS_AT_ONCE", &[1, 3]),
    ("audit::actor::STEP_EVENTS", &[3, 10]),
    ("audit::verifier::STEP_EVENTS", &[20]),
    ("keys::floor::CHANGES_MAX", &[20]),
    ("keys::row_map::CHILDREN_MAX", &[4]),
    ("keys::scan::ROWS_FIRST", &[1, 2]),
    ("keys::scan::STEP_BYTES", &[1, 1_000]),
    ("log::flusher::COMMITTED_DELAY", &[1]),
    ("log::read::GAP_BYTES_MAX", &[0, 100]),
    ("log::snapshot::SYNC_BYTES", &[20_000]),
    ("log::snapshot::copy::CHECK_SPACE_EVERY_BYTES", &[20_000]),
    ("log::snapshot::copy::PIECE_BYTES", &[10_000]),
    ("log::snapshot::stream::SCAN_BYTES", &[1_000]),
    ("log::writer::WRITE_BYTES_MAX", &[500, 4_000]),
    ("node::restore::PIECE_BYTES", &[10_000]),
    ("node::retention::STEPS_MAX", &[2]),
    ("peer::incoming::RESPONSES_PER_SEND_MAX", &[1, 2]),
    ("raft::birth::PREPARED_LAG_MAX", &[20]),
    ("watch::recent::BYTES_MAX", &[5_000]),
    ("api::bulk::BYTES_MIN", &[2_000]),
    ("http::cache::BYTES_MAX", &[0, 4_000, 20_000]),
    ("raft::read_index::BUSY_READERS", &[1, 2]),
    ("apply::usage::CHANGES_SINCE_COUNT_MAX", &[0, 2]),
    ("node::retention::CHECK_INTERVAL", &[200]),
    ("node::shredder::LOOK_INTERVAL", &[700]),
    ("api::groups::changes::IDLE_ROUNDS_MAX", &[1]),
    ("apply::actor::upkeep::MEASURED_ROWS", &[5]),
    ("apply::overlay::SMALL_BATCH_ROWS", &[0, 3]),
    ("apply::overlay::KEPT_ROW_BYTES_MAX", &[0, 100]),
    ("raft::apply_queue::AHEAD_MAX", &[50]),
    ("raft::log_store::PREFETCHED_ENTRIES", &[1, 3]),
    ("raft::log_store::PREFETCHED_VALUE_BYTES", &[0, 100]),
];

/// The fewest namespaces with which a stage begins.
pub(super) const WAVE_LIMIT: &str = "api::rollouts::wave::NAMESPACES_MIN";

/// Low values for the limits of reviews and environments.
const LOW_OF_FEATURES: &[(&str, &[usize])] = &[
    ("pageBytes", &[1_500, 4_000]),
    ("rowsPassed", &[1, 5]),
    ("api::groups::compare::STEPS_MAX", &[1, 2]),
    ("api::groups::hooks::STEP_EVENTS", &[1, 3]),
    ("api::groups::resources::SKIPPED_BYTES_MAX", &[1, 2_000]),
    ("api::schemas::COMPILED_MAX", &[1]),
    ("api::schemas::SMALL_WRITE_BYTES", &[1]),
    ("api::service::recent::walk::PASSED_BEFORE_INDEX", &[0, 3]),
    ("api::service::recent::walk::EVENTS_READ_MAX", &[5, 50]),
    ("keys::search::SEARCHED_ROWS_MAX", &[1, 5]),
    ("keys::search::SEARCHED_BYTES_MAX", &[500]),
    (WAVE_LIMIT, &[1]),
    ("api::service::recent::walk::FEW_NAMESPACES", &[1]),
    ("api::service::recent::walk::STEP_EVENTS", &[1, 3]),
    ("audit::actor::HIDDEN_BEFORE_INDEX", &[1, 5]),
];

/// No seed lowers these, because a low value suits only small entries. A schedule file can.
const NEVER_DRAWN: &[(&str, &[usize])] = &[("peer::calls::QUEUE_BYTES_MAX", &[])];

/// Lowers some of [`LOW_OF_FEATURES`], unless a seed has the normal limits.
pub(super) fn add_those_of_features(rng: &mut StdRng, low: &mut BTreeMap<String, usize>) {
    for (name, choices) in LOW_OF_FEATURES {
        if !low.is_empty() && rng.random_bool(0.3) {
            low.insert((*name).to_owned(), *pick(rng, choices));
        }
    }
}

/// The limits besides [`LOW_OF_FEATURES`] that change how a single node reads.
const OF_READS: [&str; 9] = [
    "memoryValueBytes",
    "watchRevisions",
    "changesPassed",
    "trimmedChanges",
    "api::groups::audit_search::PAGES_SEARCHED_MAX",
    "audit::actor::STEP_EVENTS",
    "http::cache::BYTES_MAX",
    "keys::scan::ROWS_FIRST",
    "watch::recent::BYTES_MAX",
];

/// Lowers some limits of reads, and none of replication or storage.
pub(super) fn draw_those_of_reads(rng: &mut StdRng) -> BTreeMap<String, usize> {
    let mut low = BTreeMap::new();
    for (name, choices) in LOW.iter().chain(LOW_OF_MODULES).filter(|(name, _)| OF_READS.contains(name)) {
        if rng.random_bool(0.4) {
            low.insert((*name).to_owned(), *pick(rng, choices));
        }
    }
    add_those_of_features(rng, &mut low);
    low
}

/// Half of the seeds use the normal limits. The others have some low ones.
pub(super) fn draw(rng: &mut StdRng) -> BTreeMap<String, usize> {
    let share = *pick(rng, &[0.0, 0.0, 0.2, 0.6]);
    let mut low = BTreeMap::new();
    for (all, share) in [(&LOW[..], share), (LOW_OF_MODULES, if share > 0.5 { 0.4 } else { 0.0 })] {
        for (name, choices) in all {
            let limit = *pick(rng, choices);
            low.extend(rng.random_bool(share).then(|| ((*name).to_owned(), limit)));
        }
    }
    low
}

/// Checks that all limits exist.
pub(super) fn check(limits: &BTreeMap<String, usize>) -> Result<(), String> {
    let known = [LOW.as_slice(), LOW_OF_MODULES, LOW_OF_FEATURES, NEVER_DRAWN].concat();
    let unknown = limits.keys().find(|name| !known.iter().any(|(known, _)| known == name));
    unknown.map_or(Ok(()), |name| Err(format!("there is no limit {name}")))
}

/// A limit keeps its name when its module moves, so that saved schedules still run.
/// The first row that a module begins with counts.
const MOVED: &[(&str, &str)] = &[
    ("api::bulk", "replica::write::bulk"),
    ("api::cluster", "health::actor"),
    ("api::groups::changes", "routing::change_sources"),
    ("api::groups::compare", "features::compare"),
    ("api::groups::hooks", "features::hooks"),
    ("api::groups", "routing"),
    ("api::log_time", "replica::write::log_time"),
    ("api::rollouts", "rollouts"),
    ("api::schemas", "replica::prepare::schemas"),
    ("api::service", "features"),
    ("http::cache", "http::response::cache"),
];

/// The path of a limit in its crate. A shared limit has only a name.
fn path_of(limit: &str) -> String {
    let moved = MOVED.iter().find_map(|(old, new)| Some(format!("{new}{}", limit.strip_prefix(old)?)));
    moved.unwrap_or_else(|| limit.to_owned())
}

/// Sets the limits for all nodes in this process.
pub fn set(limits: &BTreeMap<String, usize>) {
    confman_core::base::limits::replace(limits.iter().map(|(name, low)| (path_of(name), *low)).collect());
}

#[cfg(test)]
mod tests {
    use confman_core::base::limits::LIMITS;

    use super::*;

    /// The product no longer has these limits. They keep their places, so that seeds and saved schedules stay the same.
    const REMOVED: &[&str] = &["log::snapshot::copy::CHECK_SPACE_EVERY_BYTES"];

    #[test]
    fn the_limits_of_modules_exist() {
        for (path, _) in LOW_OF_MODULES.iter().chain(LOW_OF_FEATURES).chain(NEVER_DRAWN) {
            let in_crate = path_of(path);
            let Some((module, name)) = in_crate.rsplit_once("::") else { continue };
            let crates = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../src")).unwrap();
            let stems = crates.map(|folder| folder.unwrap().path().join(module.replace("::", "/")));
            let mut files = stems.flat_map(|stem| [stem.with_extension("rs"), stem.join("mod.rs")]);
            let source = files.find_map(|file| std::fs::read_to_string(file).ok());
            assert_eq!(source.unwrap().contains(&format!(" {name}: ")), !REMOVED.contains(path), "{path}");
        }
    }

    #[test]
    fn every_limit_can_be_low() {
        let known: Vec<&str> = LIMITS.iter().map(|(name, _)| *name).collect();
        let mut low: Vec<&str> = LOW.iter().map(|(name, _)| *name).collect();
        low.sort_by_key(|name| known.iter().position(|known| known == name));
        assert_eq!(low, known);
        check(&BTreeMap::from([("pageBytes".to_owned(), 1)])).unwrap();
        assert!(check(&BTreeMap::from([("pages".to_owned(), 1)])).is_err());
    }
}
