/// After the faults, each voter can still lead each of its groups, and then serves writes and linearizable reads. In
/// group 0 it also encrypts a secret.
///
/// Confman's own law. A node that follows well may have lost for good what only a leader needs, and no client notices that
/// until the other nodes fail.
pub const NAME: &str = "after the faults, each voter can lead";
