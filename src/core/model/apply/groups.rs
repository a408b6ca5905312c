//! The commands that change the registry, and the check that a command is in the right group.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use super::{ChangeDetails, Transition, View};
use crate::base::{GroupId, LogId, NodeId};
use crate::model::{
    Action, AuditEvent, Birth, Change, Digest, Effects, GroupMembers, GroupOp, GroupState, Key, Namespace, Outcome,
    Phase, Registry, Split, Take, obstacle_to_split,
};

impl<V: View> Transition<'_, V> {
    /// The outcome of a command whose namespaces are not all in this group.
    pub(super) fn misrouted(&self) -> Option<Outcome> {
        let (registry, op) = (self.view.registry(), &self.command.write.op);
        if registry.is_unused() {
            return None;
        }
        if let (Some(prefix), Some(split)) = (op.tree(), &registry.split) {
            let later = split.routes.groups_under(prefix);
            if later.len() > 1 {
                return Some(Outcome::DifferentGroups(later));
            }
        }
        let groups = registry.routes.groups_for(op);
        if groups.len() > 1 {
            return Some(Outcome::DifferentGroups(groups));
        }
        groups.first().filter(|group| **group != self.view.group()).map(|_| Outcome::Moved)
    }

    /// The outcome of a step of a change request that is not in one group with these namespaces, also after a split in
    /// progress.
    pub(super) fn separated(&self, namespaces: &BTreeSet<Namespace>) -> Option<Outcome> {
        let registry = self.view.registry();
        let routes = registry.split.as_ref().map_or(&registry.routes, |split| &split.routes);
        let mut groups = routes.groups_for(&self.command.write.op);
        groups.extend(namespaces.iter().map(|namespace| routes.group_of(namespace)));
        (groups.len() > 1).then_some(Outcome::DifferentGroups(groups))
    }

    pub(super) fn inherit(&mut self, changes: &[Change], anchor: Option<&AuditEvent>) -> Outcome {
        if changes.iter().any(|change| matches!(change, Change::Receipt { .. })) {
            self.effects.receipts_from.get_or_insert(self.effects.steady_time);
        }
        self.effects.changes.extend_from_slice(changes);
        self.effects.events.extend(anchor.cloned());
        Outcome::None
    }

    pub(super) fn change_registry(&mut self, op: &GroupOp) -> Result<Outcome, V::Error> {
        let mut registry = self.view.registry().clone();
        let membership = self.view.membership()?.unwrap_or_default();
        if let GroupOp::Switch { main, .. } | GroupOp::Move { main, .. } | GroupOp::Follow { main } = op {
            // `main` is never joint, so this also refuses the command while the membership is.
            if main.at != membership.0 {
                return Ok(Outcome::GroupRefused("the members of the cluster are changing: try again".to_owned()));
            }
            registry.follow(main);
        }
        let changed = match op {
            GroupOp::Prepare(take) => self.prepare(&mut registry, take)?,
            GroupOp::Cancel { group } => cancel(&mut registry, *group),
            GroupOp::Switch { group, .. } => self.switch(&mut registry, *group, membership),
            GroupOp::Born { group } => born(&mut registry, *group),
            GroupOp::Move { group, target, .. } => set_target(&mut registry, *group, target),
            GroupOp::Follow { .. } => Ok(GroupId::MAIN),
            GroupOp::Vacate { node, successor } => vacate(&mut registry, *node, *successor),
            GroupOp::Report { group, members } => {
                // The report of an earlier leader can arrive late.
                if let Some(state) = registry.groups.get_mut(group).filter(|state| state.members.at < members.at) {
                    state.members = members.clone();
                }
                Ok(*group)
            }
            GroupOp::Sweep => {
                self.effects.changes.push(Change::Sweep);
                return Ok(Outcome::None);
            }
        };
        if changed.is_ok() && !registry.is_unused() {
            self.effects.changes.push(Change::Registry(Arc::new(registry)));
        }
        Ok(changed.map_or_else(Outcome::GroupRefused, Outcome::GroupChanged))
    }

    fn prepare(&self, registry: &mut Registry, take: &Take) -> Result<Result<GroupId, String>, V::Error> {
        // The new group gets a copy of this secret.
        if self.view.cursor_key().is_none() {
            return Ok(Err("the cluster is still being formed: try again".to_owned()));
        }
        let mut quotas = Vec::new();
        for above in take.prefixes.iter().flat_map(Namespace::with_parents) {
            quotas.extend(self.view.quota(&above)?.map(|_| above));
        }
        let planned = registry.plan(take, &quotas);
        if let Ok((group, routes)) = &planned
            && let Some(why) = obstacle_to_split(self.view, routes, *group)?
        {
            return Ok(Err(why));
        }
        Ok(planned.map(|(group, routes)| {
            let (actor, request_id) = (self.command.actor.clone(), self.command.request_id.clone());
            registry.split = Some(Split { group, routes, phase: Phase::Preparing, actor, request_id });
            registry.last_group = group;
            group
        }))
    }

    fn switch(
        &mut self,
        registry: &mut Registry,
        group: GroupId,
        membership: (LogId, Bytes),
    ) -> Result<GroupId, String> {
        let split = registry.split.as_mut().filter(|split| split.group == group && split.phase == Phase::Preparing);
        let split = split.ok_or_else(|| format!("group {group} is not being prepared"))?;
        self.record(ChangeDetails {
            action: Action::GroupSplit,
            namespace: None,
            key: Some(&Key::parse(&group.to_string()).expect("a number is a valid key")),
            old_digest: None,
            new_digest: Some(Digest::of_routes(&split.routes.of(group))),
            old_revision: None,
        });
        let anchor = Box::new(self.effects.events[0].clone());
        let Effects { steady_time, receipts_from, .. } = self.effects;
        split.phase = Phase::Switched(Birth { anchor, steady_time, receipts_from, membership });
        registry.routes = split.routes.clone();
        let target = registry.main.voters.clone();
        let members = GroupMembers { nodes: target.clone(), ..registry.main.clone() };
        registry.groups.insert(group, GroupState { birth: self.at, members, target, size: None });
        Ok(group)
    }
}

fn cancel(registry: &mut Registry, group: GroupId) -> Result<GroupId, String> {
    let cancelled = registry.split.take_if(|split| split.group == group && split.phase == Phase::Preparing);
    cancelled
        .map(|_| group)
        .ok_or_else(|| format!("group {group} is not being prepared, and groups cannot be joined again"))
}

fn born(registry: &mut Registry, group: GroupId) -> Result<GroupId, String> {
    let split =
        registry.split.as_mut().filter(|split| split.group == group && matches!(split.phase, Phase::Switched(_)));
    split.ok_or_else(|| format!("group {group} is not starting"))?.phase = Phase::Sweeping { from: Bytes::new() };
    Ok(group)
}

fn set_target(registry: &mut Registry, group: GroupId, target: &BTreeSet<NodeId>) -> Result<GroupId, String> {
    if let Some(stranger) = target.difference(&registry.main.nodes).next() {
        return Err(format!("node {stranger} is not a member of the cluster: add it first"));
    }
    let is_born = registry.is_born(group);
    let state = registry.groups.get_mut(&group).filter(|_| is_born);
    let state = state.ok_or_else(|| format!("the split of group {group} is in progress: wait until it has ended"))?;
    (state.target, state.size) = (target.clone(), Some(target.len()));
    Ok(group)
}

fn vacate(registry: &mut Registry, node: NodeId, successor: Option<NodeId>) -> Result<GroupId, String> {
    for (group, state) in &mut registry.groups {
        if state.target.remove(&node) {
            // If the node was to replace another one, or was the goal of a move, the group keeps the voters that it has.
            let others = if state.size.is_some() { &state.members.voters } else { &registry.main.voters };
            let is_free =
                |other: &NodeId| *other != node && !state.target.contains(other) && registry.main.nodes.contains(other);
            let successor = successor.or_else(|| others.iter().copied().find(is_free));
            state.target.extend(successor);
        }
        if state.target.is_empty() {
            return Err(format!("node {node} is the last voter of group {group}: move the group first"));
        }
    }
    Ok(GroupId::MAIN)
}
