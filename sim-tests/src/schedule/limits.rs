//! Low values for limits that otherwise only large loads reach.

use std::collections::BTreeMap;

use confman::base::limits::LIMITS;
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

/// Half of the seeds use the normal limits. The others have some low ones.
pub(super) fn draw(rng: &mut StdRng) -> BTreeMap<String, usize> {
    let share = *pick(rng, &[0.0, 0.0, 0.2, 0.6]);
    let low = LOW.iter().filter_map(|(name, choices)| {
        let limit = *pick(rng, choices);
        rng.random_bool(share).then(|| ((*name).to_owned(), limit))
    });
    low.collect()
}

/// Checks that all limits exist.
pub(super) fn check(limits: &BTreeMap<String, usize>) -> Result<(), String> {
    let unknown = limits.keys().find(|name| !LIMITS.iter().any(|(known, _)| known == name));
    unknown.map_or(Ok(()), |name| Err(format!("there is no limit {name}")))
}

/// Sets the limits for all nodes in this process.
pub fn set(limits: &BTreeMap<String, usize>) {
    for (name, limit) in LIMITS {
        if let Some(low) = limits.get(*name) {
            limit.set(*low);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
