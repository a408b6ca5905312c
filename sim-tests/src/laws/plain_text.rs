/// The value of a write that says `secret` is in no file, store, frame or log line of any node, and neither is a key
/// string. Logs and reports have no value at all, and no credential.
///
/// Source: "Secrets" in the guide on environments, "Scoped keys" in the one on access, and "Logs" in the one on operation.
pub const NAME: &str = "the plain text of a secret is only in memory";
