use serde::{Deserialize, Serialize};

use crate::base::LogId;

/// The condition of a change: `If-Match` and `If-None-Match` (RFC 9110, section 13.1) on one entry or namespace, by
/// revision. The default is always true.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// The current revision must be one of these.
    pub if_match: Option<Revisions>,
    /// The current revision must be none of these.
    pub if_none_match: Option<Revisions>,
}

/// The revisions that a condition names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Revisions {
    /// Any revision: `*`.
    Any,
    OneOf(Vec<LogId>),
}

impl Revisions {
    /// Whether `current` is one of these revisions. `None`, for an absent entry, never is.
    fn contains(&self, current: Option<LogId>) -> bool {
        match self {
            Revisions::Any => current.is_some(),
            Revisions::OneOf(revisions) => current.is_some_and(|current| revisions.contains(&current)),
        }
    }
}

impl Condition {
    /// Whether the condition is true for the revision `current`, or `None` if the entry is absent (RFC 9110, section
    /// 13.2.2, steps 1 and 3; the others only apply to modification dates).
    pub fn holds(&self, current: Option<LogId>) -> bool {
        self.if_match.as_ref().is_none_or(|revisions| revisions.contains(current))
            && !self.if_none_match.as_ref().is_some_and(|revisions| revisions.contains(current))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_conditions_must_hold() {
        let (one, two) = (LogId::new(1, 1), LogId::new(1, 2));
        let of = |revisions: &[LogId]| Some(Revisions::OneOf(revisions.to_vec()));
        let any = || Some(Revisions::Any);
        for (if_match, if_none_match, at_one, absent) in [
            (None, None, true, true),
            (any(), None, true, false),
            (of(&[one]), None, true, false),
            (of(&[two, one]), None, true, false),
            (of(&[two]), None, false, false),
            (of(&[]), None, false, false),
            (None, any(), false, true),
            (None, of(&[one]), false, true),
            (None, of(&[two]), true, true),
            (of(&[one]), of(&[two]), true, false),
            (of(&[one]), any(), false, false),
        ] {
            let condition = Condition { if_match, if_none_match };
            assert_eq!((condition.holds(Some(one)), condition.holds(None)), (at_one, absent), "{condition:?}");
        }
        // The same index in another term is another revision: the first one was lost in a restore.
        let condition = Condition { if_match: of(&[one]), if_none_match: None };
        assert!(!condition.holds(Some(LogId::new(2, 1))));
    }
}
