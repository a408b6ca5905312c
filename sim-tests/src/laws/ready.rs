use confman_core::base::Level;

use super::Laws;
use crate::observation::Observation;

/// A ready node has the secrets of its cluster. If all members began with the newest version, it also uses the newest
/// formats, even if one of them was silent at first.
///
/// Source: "Health checks" in the guide on operation.
pub const NAME: &str = "a new cluster is ready once it is initialized";

/// Checks the report of a node. `first_level` is the level that all members of the new cluster could read.
pub fn check(node: u64, seen: &Observation, first_level: Level) -> Result<(), String> {
    if seen.ready && !seen.has_secrets {
        Err(format!("node {node} is ready without the secrets of the cluster"))
    } else if seen.ready && seen.level < first_level {
        Err(format!("node {node} is ready at format level {}, and all members read {first_level}", seen.level))
    } else {
        Ok(())
    }
}

impl Laws {
    /// All members of the new cluster read this level.
    pub fn first_level(&self, level: Level) {
        self.lock().first_level = level;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ready_node_without_secrets_or_at_a_low_level_is_seen() {
        let seen = |ready, has_secrets, level| Observation { ready, has_secrets, level, ..Observation::default() };
        check(1, &seen(false, false, Level::FIRST), Level::NEWEST).unwrap();
        check(1, &seen(true, true, Level::NEWEST), Level::NEWEST).unwrap();
        check(1, &seen(true, true, Level::OLDEST_SERVED), Level::OLDEST_SERVED).unwrap();
        assert!(check(1, &seen(true, false, Level::NEWEST), Level::NEWEST).is_err());
        assert!(check(1, &seen(true, true, Level::OLDEST_SERVED), Level::NEWEST).is_err());
    }
}
