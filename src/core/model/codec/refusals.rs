//! Refusals that are encoded as impossible values of other refusals.

use super::Sentinel;
use crate::model::{Applied, Denial, Outcome, Receipt, StoredOutcome};

/// A conflict is encoded as a limit of 0.
impl Sentinel for Denial {
    fn to_sentinel(&self) -> Option<Denial> {
        let Denial::ChangeConflict { why } = self else { return None };
        Some(Denial::TooMany { what: why.clone(), max: 0 })
    }

    fn resolve_sentinel(self) -> Denial {
        match self {
            Denial::TooMany { what, max: 0 } => Denial::ChangeConflict { why: what },
            other => other,
        }
    }
}

/// An erased value is encoded as a history that begins with the refused command.
impl Sentinel for Applied {
    fn to_sentinel(&self) -> Option<Applied> {
        let Outcome::Erased { refused_at } = self.outcome else { return None };
        Some(Applied { outcome: Outcome::Compacted { oldest: refused_at }, ..*self })
    }

    fn resolve_sentinel(mut self) -> Applied {
        if matches!(self.outcome, Outcome::Compacted { oldest } if oldest == self.revision) {
            self.outcome = Outcome::Erased { refused_at: self.revision };
        }
        self
    }
}

/// A receipt has the same sentinel as [`Applied`].
impl Sentinel for Receipt {
    fn to_sentinel(&self) -> Option<Receipt> {
        let StoredOutcome::Erased { refused_at } = self.result else { return None };
        Some(Receipt { result: StoredOutcome::Compacted { oldest: refused_at }, ..*self })
    }

    fn resolve_sentinel(mut self) -> Receipt {
        if matches!(self.result, StoredOutcome::Compacted { oldest } if oldest == self.revision) {
            self.result = StoredOutcome::Erased { refused_at: self.revision };
        }
        self
    }
}
