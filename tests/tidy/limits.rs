//! The internal sizes, counts and times of a node are limits, which the simulator can change.

use crate::source::{Finding, Source};

/// The modules of a node that the simulator runs. The numbers of `model` are part of the stored format.
pub const MODULES: &[&str] = &[
    "apply", "audit", "features", "http", "keys", "log", "node", "peer", "raft", "replica", "rollouts", "routing",
    "watch",
];

/// Files whose numbers all describe a format.
const FORMATS: &[&str] = &["replica/read/cursor.rs", "log/record.rs", "log/snapshot/format.rs", "peer/frame.rs"];

/// Other numbers that describe a format, a protocol, a unit, or the size of a value in memory.
const FIXED: &[(&str, &[&str])] = &[
    ("routing/tree.rs", &["EPOCH_SHIFT"]),
    ("routing/write.rs", &["TIME_STEP"]),
    ("features/tickets.rs", &["TICKET_CHARS_MAX"]),
    ("apply/pointer.rs", &["FORMAT", "BYTES_MAX"]),
    ("http/response/cache.rs", &["SLOT_BYTES"]),
    ("http/rest/file.rs", &["FILE_BYTES_MAX"]),
    ("http/rest/metrics.rs", &["STATUSES_MAX"]),
    ("http/rest/patch.rs", &["WHOLE_BYTES"]),
    ("http/request/rate.rs", &["SECOND"]),
    ("http/response/shape.rs", &["HEADERS_EXPECTED"]),
    ("http/request/write.rs", &["HOPS_MAX"]),
    ("keys/row_map.rs", &["BLOCK_OVERHEAD_BYTES"]),
    ("log/segment.rs", &["SEGMENT_HEADER_BYTES", "FORMAT", "PREFIX_BYTES", "PIECE_BYTES"]),
    ("node/small_file.rs", &["BYTES_MAX"]),
    ("node/identity.rs", &["FORMAT", "FILE_BYTES_MAX"]),
    ("peer/calls.rs", &["MESSAGE_BYTES_MAX"]),
    ("peer/handshake.rs", &["ADDRESSES_BYTES_MAX"]),
    ("raft/read_index.rs", &["BODY_BYTES_MAX"]),
    ("raft/recent.rs", &["ENTRY_BYTES"]),
    ("watch/hub.rs", &["UNIT"]),
];

/// Finds constants of modules that are a number or a time.
pub fn check(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.module().is_some_and(|module| MODULES.contains(&module))) {
        let path = source.inside().unwrap_or_default();
        let is_fixed =
            |name| FORMATS.contains(&path) || FIXED.iter().any(|(of, all)| *of == path && all.contains(&name));
        for (at, line) in source.lines.iter().enumerate().filter(|(_, line)| !line.in_tests) {
            let Some((before, declaration)) = line.code.split_once("const ") else { continue };
            let Some((name, rest)) = declaration.split_once(": ") else { continue };
            let is_number = ["usize =", "u32 =", "u64 =", "Duration ="].iter().any(|kind| rest.starts_with(kind));
            if is_number && !before.starts_with(' ') && !is_fixed(name) {
                let what =
                    format!("declare {name} with `limits!`, or list it in tests/tidy/limits.rs if it is a format");
                findings.push(source.finding(at, what));
            }
        }
    }
    findings
}
