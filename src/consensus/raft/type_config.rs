//! The type that tells openraft all our types.

/// Declares `Types` for these commands and their results.
macro_rules! type_config {
    ($command:ty, $applied:ty) => {
        /// openraft's type configuration. With standard leader ids there is at most one leader per term. A committed log id is
        /// thus a term and an index, which is what a version token contains.
        pub struct Types<R>(std::marker::PhantomData<fn() -> R>);

        impl<R: openraft::AsyncRuntime> openraft::RaftTypeConfig for Types<R> {
            type D = std::sync::Arc<$command>;
            type R = $applied;
            type NodeId = confman_core::base::NodeId;
            type Node = $crate::raft::Member;
            type Term = u64;
            type LeaderId = $crate::raft::LeaderId;
            type Vote = $crate::raft::Vote;
            type Membership = openraft::Membership<confman_core::base::NodeId, $crate::raft::Member>;
            type MembershipEdit = openraft::ChangeMembers<confman_core::base::NodeId, $crate::raft::Member>;
            type Payload = $crate::raft::PayloadOf<$command>;
            type Entry = $crate::raft::EntryOf<$command>;
            type AsyncRuntime = R;
            type Responder<T: openraft::OptionalSend + 'static> = $crate::raft::Reply<T>;
            type Batch<T: openraft::OptionalSend + 'static> = openraft::impls::InlineBatch<T>;
            type ErrorSource = openraft::impls::BoxedErrorSource;
        }

        // Derived implementations would require the same traits of `R`, which only the marker uses.
        impl<R> Clone for Types<R> {
            fn clone(&self) -> Self {
                *self
            }
        }
        impl<R> Copy for Types<R> {}
        impl<R> Default for Types<R> {
            fn default() -> Self {
                Types(std::marker::PhantomData)
            }
        }
        impl<R> std::fmt::Debug for Types<R> {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("Types")
            }
        }
        impl<R> PartialEq for Types<R> {
            fn eq(&self, _: &Self) -> bool {
                true
            }
        }
        impl<R> Eq for Types<R> {}
        impl<R> PartialOrd for Types<R> {
            fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
                Some(self.cmp(other))
            }
        }
        impl<R> Ord for Types<R> {
            fn cmp(&self, _: &Self) -> std::cmp::Ordering {
                std::cmp::Ordering::Equal
            }
        }
    };
}

pub(crate) use type_config;
