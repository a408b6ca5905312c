//! A cluster whose data is older than the previous release. The model checks that this data is whole afterwards, and
//! that no write of a client is in the log before the level is raised.
//!
//! Source: the guide on upgrades.

use axum::http::StatusCode;
use confman_core::base::Level;

use crate::observation::Observation;

/// Below [`Level::OLDEST_SERVED`], a node is not ready, and responds to clients with 503.
pub const UNSERVED: &str = "an old format level serves no client";

/// When all members run the new version, the cluster reaches [`Level::OLDEST_SERVED`] without `upgrade.finishAfter`.
pub const RAISED: &str = "an old format level is raised at once";

/// Checks the report of a node.
pub fn check_ready(node: u64, seen: &Observation) -> Result<(), String> {
    if seen.ready && seen.level < Level::OLDEST_SERVED {
        return Err(format!("node {node} is ready at format level {}", seen.level));
    }
    Ok(())
}

/// Checks the response to a client. `level` is that of the same process afterwards.
pub fn check_response(node: u64, level: Level, status: StatusCode) -> Result<(), String> {
    if level < Level::OLDEST_SERVED && status != StatusCode::SERVICE_UNAVAILABLE {
        return Err(format!("node {node} responds with {status} at format level {level}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_serves_an_old_level_is_seen() {
        let seen = |ready, level| Observation { ready, level, ..Observation::default() };
        check_ready(1, &seen(false, Level::EVIDENCE)).unwrap();
        check_ready(1, &seen(true, Level::OLDEST_SERVED)).unwrap();
        assert!(check_ready(1, &seen(true, Level::EVIDENCE)).is_err());

        check_response(1, Level::EVIDENCE, StatusCode::SERVICE_UNAVAILABLE).unwrap();
        check_response(1, Level::OLDEST_SERVED, StatusCode::OK).unwrap();
        assert!(check_response(1, Level::EVIDENCE, StatusCode::NOT_FOUND).is_err());
    }
}
