//! A member that can be reached catches up in a time and with bytes in proportion to what it lacks.

use std::time::Duration;

use crate::host::net::transmission;

pub const NAME: &str = "a member catches up in proportion to what it lacks";

/// The size of a log entry without its value, at most.
pub const ENTRY_BYTES: u64 = 400;
/// A snapshot has each value in its entry, in the history and in the audit log.
const SNAPSHOT_FACTOR: u64 = 3;
/// Each round trip carries at least so much. This also covers the entries that no client has written.
const FLIGHT_BYTES: u64 = 64 << 10;

/// The work for one member so far, in all its groups.
#[derive(Clone, Copy)]
pub struct CatchUp {
    /// The size of all writes that it may have lacked, including those since it can be reached.
    pub lacked: u64,
    /// The size of the writes before it could be reached.
    pub backlog: u64,
    pub append_bytes: u64,
    pub snapshot_bytes: u64,
    /// Beyond the time that the majority may need to serve.
    pub took: Duration,
    pub round_trip: Duration,
    pub kbit_per_s: Option<u64>,
}

impl CatchUp {
    /// Allows twice the necessary bytes and time.
    pub fn check(self) -> Result<(), String> {
        let CatchUp { lacked, backlog, append_bytes, snapshot_bytes, took, round_trip, kbit_per_s } = self;
        let budget = |bytes| 2 * (bytes + FLIGHT_BYTES) * if snapshot_bytes > 0 { SNAPSHOT_FACTOR } else { 1 };
        let sent = format!(
            "it lacked {lacked} bytes, and was sent {append_bytes} in appends and {snapshot_bytes} in snapshots"
        );
        if append_bytes + snapshot_bytes > budget(lacked) {
            return Err(sent);
        }
        let sending = kbit_per_s.map(|rate| transmission(budget(backlog), rate)).unwrap_or_default();
        if took > sending + round_trip * (budget(backlog) / FLIGHT_BYTES) as u32 {
            return Err(format!("it has not caught up in time: {sent}"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_and_slow_transfers_are_found() {
        let good = CatchUp {
            lacked: 6 << 20,
            backlog: 6 << 20,
            append_bytes: 7 << 20,
            snapshot_bytes: 0,
            took: Duration::from_secs(12),
            round_trip: Duration::ZERO,
            kbit_per_s: Some(5_000),
        };
        good.check().unwrap();
        assert!(CatchUp { append_bytes: 13 << 20, ..good }.check().is_err());
        assert!(CatchUp { took: good.took * 2, ..good }.check().is_err());
    }
}
