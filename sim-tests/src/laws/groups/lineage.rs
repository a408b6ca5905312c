//! The history of the namespaces of one group: the log of group 0 up to the split, and then the log of that group.
//!
//! Within it, revisions have one order, as in a cluster without groups. So all laws of histories hold for each lineage.

use confman::base::{GroupId, LogId};
use confman::model::{Namespace, Registry};

use crate::clients::{DIFFERENT_GROUPS, Moment, Name, Outcome, Record, Request};
use crate::laws::history::Broken;

/// The namespaces that a group has at the end of a run.
#[derive(Clone, Copy)]
pub struct Lineage<'a> {
    pub registry: &'a Registry,
    pub group: GroupId,
}

/// The group that has a namespace.
pub fn group_of(registry: &Registry, namespace: &str) -> GroupId {
    registry.routes.group_of(&Namespace::parse(namespace).expect("clients with records use valid names"))
}

impl Lineage<'_> {
    pub fn has(&self, namespace: &str) -> bool {
        group_of(self.registry, namespace) == self.group
    }

    fn has_revision(&self, revision: LogId) -> bool {
        let is_inherited = |birth: LogId| revision.group() == GroupId::MAIN && revision.index <= birth.index;
        revision.group() == self.group || self.registry.birth(self.group).is_some_and(is_inherited)
    }

    /// The operations on these namespaces. Of a transaction over several lineages, that is its part in this one.
    pub fn project(&self, records: &[Record]) -> Vec<Record> {
        let is_own = |record: &&Record| namespaces(&record.request).into_iter().any(|namespace| self.has(namespace));
        records.iter().filter(is_own).map(|record| self.own_part(record.clone())).collect()
    }

    fn own_part(&self, mut record: Record) -> Record {
        let is_own = |name: &Name| self.has(&name.namespace);
        let Request::Txn { compare, changes } = &mut record.request else { return record };
        match &mut record.outcome {
            Outcome::Committed { results, .. } => {
                let mut changes = changes.iter();
                results.retain(|_| changes.next().is_some_and(|change| is_own(&change.name)));
            }
            Outcome::NotCommitted { failed, .. } if failed.iter().any(|unlike| is_own(&unlike.name)) => {
                failed.retain(|unlike| is_own(&unlike.name));
            }
            Outcome::NotCommitted { .. } => record.outcome = Outcome::Refused("a comparison elsewhere".to_owned()),
            _ => {}
        }
        compare.retain(|compare| is_own(&compare.name));
        changes.retain(|change| is_own(&change.name));
        record
    }

    /// Checks that each response comes from this lineage, and that only requests which name another one are refused
    /// for that. `records` are those of all lineages.
    pub fn check(&self, records: &[Record]) -> Result<(), Broken> {
        for record in records {
            let (names, id) = (namespaces(&record.request), &record.request_id);
            let Some(namespace) = names.iter().find(|namespace| self.has(namespace)) else { continue };
            let asked = revisions(&record.request);
            let is_within = names.iter().all(|it| self.has(it)) && asked.iter().all(|it| self.has_revision(*it));
            if is_within && matches!(&record.outcome, Outcome::Refused(why) if why.ends_with(DIFFERENT_GROUPS)) {
                return Err(Broken::by(record, format!("{id} is refused, and names only group {}", self.group)));
            }
            // A request can have both reasons for a refusal.
            let asked = if matches!(record.outcome, Outcome::Compacted { .. }) { Vec::new() } else { asked };
            let shown = record.applied().map(|applied| asked.into_iter().chain([applied]));
            if let Some(other) = shown.into_iter().flatten().find(|it| !self.has_revision(*it)) {
                let (group, birth) = (self.group, self.registry.birth(self.group).unwrap_or_default());
                let what = format!("{id} is answered with {other}, but {namespace} is in group {group} since {birth}");
                return Err(Broken::by(record, what));
            }
        }
        Ok(())
    }
}

/// The namespaces of a request.
fn namespaces(request: &Request) -> Vec<&str> {
    match request {
        Request::Txn { compare, changes } => {
            let names = compare.iter().map(|it| &it.name).chain(changes.iter().map(|it| &it.name));
            names.map(|name| name.namespace.as_str()).collect()
        }
        Request::List { namespace, .. } | Request::File { namespace, .. } | Request::Diff { namespace, .. } => {
            vec![namespace]
        }
        Request::Watch { of, .. } => of.namespace.as_deref().into_iter().collect(),
        _ => request.name().map(|name| name.namespace.as_str()).into_iter().collect(),
    }
}

/// The revisions at which a request reads.
fn revisions(request: &Request) -> Vec<LogId> {
    let moments = match *request {
        Request::Get { at, .. } | Request::List { at, .. } => [at, None],
        Request::File { at, .. } => [at.map(Moment::Revision), None],
        Request::Diff { from, to, .. } => [Some(from), to],
        _ => [None; 2],
    };
    let revision = |moment| if let Moment::Revision(revision) = moment { Some(revision) } else { None };
    moments.into_iter().flatten().filter_map(revision).collect()
}
