use confman_core::base::limits::GROUPS_MAX;

/// Files that a node needs in addition to client connections: up to 900 for the storage engine, up to 256 for
/// connections of other nodes, and the rest for the log, snapshots and as a reserve.
const OWN_FILES: u64 = 1536;
/// The files of all further Raft groups. The node asks for them, but does not keep them from clients: most nodes have
/// one group.
const GROUP_FILES: u64 = 160 * GROUPS_MAX as u64;

/// Raises the limit for open files to what the node and `connections` need. Returns how many connections fit within the
/// actual limit. Clients must not use the files that the log, the store and other nodes need.
pub fn connections_within_file_limit(connections: usize) -> usize {
    let wanted = (OWN_FILES + GROUP_FILES).saturating_add(connections as u64);
    match raise(wanted) {
        Some(limit) => connections.min(usize::try_from(files_for_clients(limit)).unwrap_or(usize::MAX)),
        None => connections,
    }
}

/// The number of files for clients: those that the node does not need, but at least a quarter of the limit.
fn files_for_clients(limit: u64) -> u64 {
    limit.saturating_sub(OWN_FILES).max(limit / 4).max(1)
}

/// Raises the limit to `wanted`, or as far as allowed. Returns the new limit; `None` if there is none.
#[cfg(unix)]
fn raise(wanted: u64) -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    let limit = getrlimit(Resource::Nofile);
    let current = limit.current?;
    if current >= wanted {
        return Some(current);
    }
    let raised = wanted.min(limit.maximum.unwrap_or(u64::MAX));
    let is_raised = setrlimit(Resource::Nofile, Rlimit { current: Some(raised), ..limit }).is_ok();
    Some(if is_raised { raised } else { current })
}

#[cfg(not(unix))]
fn raise(_: u64) -> Option<u64> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_get_the_files_that_the_node_does_not_need() {
        assert_eq!(files_for_clients(20_000), 20_000 - OWN_FILES);
        assert_eq!((files_for_clients(1024), files_for_clients(256), files_for_clients(0)), (256, 64, 1));
        assert!(connections_within_file_limit(1) == 1);
    }
}
