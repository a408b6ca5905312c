use std::time::Duration;

use super::groups::{Lineage, ONE_GROUP};
use super::model::Model;
use super::operations::Operations;
use super::{
    Laws, acknowledged, conditions, entries, evidence, files, floor, linearizable, lists, log_time, past, transactions,
    watch, witness,
};
use crate::clients::{Record, Scan};
use crate::runtime::elapsed;
use crate::trace::Trace;

/// A violation of a law that is checked on the whole history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// The end of the operation that shows the violation. `None` if the state at the end of the run shows it.
    pub at: Option<Duration>,
    pub what: String,
    /// The events of the trace that show it.
    pub about: Vec<u64>,
}

impl Broken {
    /// A violation that `record` shows.
    pub fn by(record: &Record, what: String) -> Broken {
        Broken { at: record.returned, what, about: record.events.clone() }
    }
}

impl From<String> for Broken {
    fn from(what: String) -> Broken {
        Broken { at: None, what, about: Vec::new() }
    }
}

impl Laws {
    /// Checks the namespaces of one group in a completed run: their history, and their final state on the nodes.
    pub fn judge_history(&self, trace: &Trace, lineage: Lineage<'_>, records: &[Record], scans: &[Scan]) {
        let violations = if !self.may_split() {
            judge(trace, records, scans)
        } else if let Err(broken) = lineage.check(records) {
            vec![(ONE_GROUP, broken)]
        } else {
            let records = lineage.project(records);
            Operations::check_order(&records).err().into_iter().chain(judge(trace, &records, scans)).collect()
        };
        for (law, broken) in violations {
            let at = broken.at.unwrap_or_else(elapsed);
            self.lock().note(at, Err((law, broken.what)), &broken.about);
        }
    }
}

/// All violations, the most informative first.
fn judge(trace: &Trace, records: &[Record], scans: &[Scan]) -> Vec<(&'static str, Broken)> {
    let mut all = Vec::new();
    let mut note = |law: &'static str, checked: Result<(), Broken>| {
        all.extend(checked.err().map(|broken| (law, broken)));
    };
    note(acknowledged::NAME, acknowledged::check(records, scans).map_err(Broken::from));
    note(witness::NAME, witness::one_audit(scans));
    note(log_time::NAME, log_time::check(scans));
    note(evidence::NAME, evidence::check(scans));
    if let Some(first) = scans.first() {
        match Model::replay(records, &first.audit) {
            Err(broken) => note(witness::NAME, Err(broken)),
            Ok(model) => {
                note(witness::NAME, witness::check(records, &model, scans));
                note(conditions::NAME, conditions::check(records, &model));
                note(transactions::NAME, transactions::check(records, &model));
                note(entries::NAME, entries::check(records, &model));
                note(lists::NAME, lists::check(records, &model));
                note(files::NAME, files::check(records, &model));
                note(past::NAME, past::check(records, &model, first.floor));
                note(floor::NAME, floor::check(records, &model, scans));
                note(watch::NAME, watch::check(records, &model));
            }
        }
    }
    match linearizable::check(records, scans) {
        Err(broken) => note(linearizable::NAME, Err(broken)),
        Ok(searched) => searched.into_iter().for_each(|searched| trace.count(searched.count())),
    }
    all
}
