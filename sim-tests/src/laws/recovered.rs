/// After the faults, each voter can still become the leader, and serves writes, linearizable reads and secrets as one.
///
/// Confman's own law. A node that follows well may have lost for good what only a leader needs, and no client notices that
/// until the other nodes fail.
pub const NAME: &str = "after the faults, each voter can lead";
