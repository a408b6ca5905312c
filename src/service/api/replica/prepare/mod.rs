//! What the leader does to a write before it proposes it: it encrypts values that go over secrets, gives values their
//! types, checks schemas, and counts the usage of a new quota. Apply only checks that these results are still current.

pub(in crate::api) mod quotas;
pub(in crate::api) mod schemas;
pub(in crate::api) mod sealing;
pub(in crate::api) mod typing;
