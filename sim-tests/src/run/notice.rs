use std::collections::BTreeMap;

use confman_consensus::raft::RaftRole;
use confman_core::base::GroupId;
use confman_service::replica::GroupReport;

use crate::host::net::Place;
use crate::nodes::role_name;
use crate::observation::Observation;
use crate::trace::Member;
use crate::world::Incarnation;

/// Records the reports of the nodes in the trace when they change. These events have no cause, because a report is
/// requested some time after the change.
#[derive(Default)]
pub(super) struct Notices {
    main: BTreeMap<Place, (u32, Observation)>,
    /// The roles and terms in the other groups, by node and incarnation.
    groups: BTreeMap<(Place, u32), BTreeMap<GroupId, (RaftRole, u64)>>,
}

impl Notices {
    /// `reports` are those of all replicas of a process, except that of group 0.
    pub(super) fn observe_groups(&mut self, process: &Incarnation, reports: &[GroupReport]) {
        let known = self.groups.entry((process.node, process.number)).or_default();
        let note = |group: GroupId, role, term| {
            let members = [
                ("group", Member::Number(group.0.into())),
                ("role", Member::Text(role)),
                ("term", Member::Number(term)),
            ];
            process.follow_up(None, "role", &members, format_args!(""));
        };
        for &GroupReport { group, role, term, .. } in reports.iter().filter(|report| report.term.0 > 0) {
            if known.insert(group, (role, term.0)) != Some((role, term.0)) {
                note(group, role_name(role), term.0);
            }
        }
        for (group, (_, term)) in known.extract_if(.., |group, _| reports.iter().all(|report| report.group != *group)) {
            note(group, "stopped", term);
        }
    }

    pub(super) fn observe(&mut self, process: &Incarnation, seen: &Observation) {
        let before = match self.main.insert(process.node, (process.number, seen.clone())) {
            Some((incarnation, before)) if incarnation == process.number => before,
            _ => Observation::default(),
        };
        let note = |kind, members: &[(&'static str, Member<'_>)]| {
            process.follow_up(None, kind, members, format_args!(""));
        };
        if (before.role, before.term, before.leader) != (seen.role, seen.term, seen.leader) {
            let role = [("role", Member::Text(seen.role)), ("term", Member::Number(seen.term))];
            match seen.leader {
                None => note("role", &role),
                Some(leader) => note("role", &[role[0], role[1], ("leader", Member::Place(leader))]),
            }
        }
        for (kind, was, is) in [("commit", before.committed, seen.committed), ("apply", before.applied, seen.applied)] {
            if let Some(id) = is.filter(|_| was != is) {
                note(kind, &[("term", Member::Number(id.term.0)), ("index", Member::Number(id.index.0))]);
            }
        }
    }
}
