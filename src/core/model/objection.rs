//! Why the instances of a namespace cannot vouch for a change, from format level 7 on.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Namespace;

/// A reason to refuse a rollout, although instances report. Stored: the order is fixed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Objection {
    /// Neither the change nor a policy names the principals of canaries, and several could have one.
    SeveralPrincipals {
        namespace: Namespace,
        /// The first ones.
        principals: BTreeSet<String>,
        /// The number of all.
        count: u64,
    },
    /// The namespace requires stages, and none of its instances checks anything.
    Unchecked { namespace: Namespace },
}

impl Objection {
    /// The namespace of the instances.
    pub fn namespace(&self) -> &Namespace {
        let (Objection::SeveralPrincipals { namespace, .. } | Objection::Unchecked { namespace }) = self;
        namespace
    }

    /// Says what is wrong, and what to do. It names the namespace and its principals only if `may_name` is true.
    pub fn describe(&self, may_name: bool) -> String {
        let place = if may_name { self.namespace().as_str() } else { "a namespace that gets the change" };
        match self {
            Objection::SeveralPrincipals { principals, count, .. } => {
                let mut names: Vec<String> = principals.iter().cloned().collect();
                let more = count.saturating_sub(names.len() as u64);
                names.extend((more > 0).then(|| format!("{more} more")));
                let list = if may_name { format!(" ({})", names.join(", ")) } else { String::new() };
                format!(
                    "the instances of {place} have {count} principals{list}, and none is named for canaries. Name \
                     those of the application with --rollout-principal, in its policy or in the change"
                )
            }
            Objection::Unchecked { .. } => format!(
                "the instances of {place} check nothing, so they cannot pass a required stage. Give them --health-url \
                 or --health, or set --rollout-accept-unchecked in their policy"
            ),
        }
    }
}
