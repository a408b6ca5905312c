//! The audit events of changes of the members: one for each committed change, from format level 5 on.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::Level;

use super::state::{Id, Stamp, State};

/// A membership that is not joint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Members {
    pub voters: BTreeSet<u64>,
    /// The addresses of each node, as an event shows them.
    pub nodes: BTreeMap<u64, String>,
}

/// Follows the log of group 0.
#[derive(Default)]
pub struct MemberAudit<'a> {
    members: Option<&'a Members>,
    is_on: bool,
    /// The actor and the request of the next change.
    requester: Option<(&'a str, &'a str)>,
}

impl<'a> MemberAudit<'a> {
    pub fn raise(&mut self, level: Level) {
        if !self.is_on && level >= Level::EVIDENCE {
            self.is_on = true;
            // One change may have begun before.
            self.requester = Some(("unknown", "-"));
        }
    }

    pub fn request(&mut self, actor: &'a str, request: &'a str) {
        self.requester = Some((actor, request));
    }

    pub fn change(&mut self, state: &mut State, stamp: Stamp, new: &'a Members) -> Result<(), String> {
        let Some(old) = self.members.replace(new).filter(|old| self.is_on && *old != new) else { return Ok(()) };
        let at = stamp.at;
        let (action, node, detail) =
            step(old, new).ok_or_else(|| format!("{at} changes {old:?} to {new:?} at once"))?;
        let (actor, request) = self.requester.take().ok_or_else(|| format!("{action} at {at} has no requester"))?;
        if actor != "unknown" && (actor == "confman") != (action == "member.move") {
            return Err(format!("{actor} cannot have asked for {action} at {at}"));
        }
        let stamp = Stamp { actor: actor.to_owned(), request: request.to_owned(), ..stamp };
        state.change(&stamp, action, "", Id::Event(Some(node.to_string())), None);
        state.note(state.changes.len() - 1, "detail", detail.into());
        Ok(())
    }
}

/// The action, the node and the detail of a single step.
fn step(old: &Members, new: &Members) -> Option<(&'static str, u64, String)> {
    let all = BTreeSet::from_iter(old.nodes.keys().chain(new.nodes.keys()).copied());
    let changed = Vec::from_iter(all.into_iter().filter(|node| old.nodes.get(node) != new.nodes.get(node)));
    let promoted = Vec::from_iter(&new.voters - &old.voters);
    let node = match (&changed[..], &promoted[..]) {
        ([], [node]) => return Some(("member.promote", *node, new.nodes[node].clone())),
        ([node], _) => *node,
        _ => return None,
    };
    match (old.nodes.get(&node), new.nodes.get(&node), &promoted[..]) {
        (None, Some(new), []) => Some(("member.add", node, new.clone())),
        (Some(old), Some(new), []) => Some(("member.move", node, format!("{new}; before: {old}"))),
        (Some(old), None, []) => Some(("member.remove", node, old.clone())),
        (Some(old), None, [by]) => Some(("member.replace", node, format!("{old}; replaced by node {by}"))),
        _ => None,
    }
}
