//! What the leader does to a write before it proposes it: it encrypts values that go over secrets, gives values their
//! types, checks schemas, and counts the usage of a new quota. Apply only checks that these results are still current.

pub(crate) mod quotas;
pub(crate) mod schemas;
pub(crate) mod sealing;
pub(crate) mod typing;
