//! A refusal that can be forced, as the text of a conflict.

use crate::raft::Forceable;

/// In a conflict, this text separates the cause from the effect of a forced change.
const FORCE: &str = ". force=true ";

pub fn forceable_text(Forceable { why, effect }: &Forceable) -> String {
    format!("{why}{FORCE}{effect}")
}

pub fn parse_forceable(text: &str) -> Option<Forceable> {
    let (why, effect) = text.rsplit_once(FORCE)?;
    Some(Forceable { why: why.to_owned(), effect: effect.to_owned() })
}
