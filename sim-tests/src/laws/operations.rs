use super::history::Broken;
use super::{answers, fresh, monotonic, reads, revisions};
use crate::clients::{Record, Request};

/// The laws that need only the responses. They are checked when an operation ends, so the time of a violation is
/// exact.
#[derive(Default)]
pub struct Operations {
    reads: reads::NoGarbage,
    revisions: revisions::RealTimeOrder,
    monotonic: monotonic::NothingGoesBackOnANode,
    fresh: fresh::AsNewAsAsked,
}

impl Operations {
    /// A client has started an operation.
    pub fn began(&mut self, record: &Record) {
        self.reads.began(record);
    }

    /// Checks a completed operation. The error contains the violated law and a description. Revisions are compared only
    /// if they all `have_one_order`.
    pub fn ended(&mut self, record: &Record, have_one_order: bool) -> Result<(), (&'static str, String)> {
        // Check all of them, also after a violation, because each law learns from the record.
        let answered = answers::check(record).map_err(|what| (answers::NAME, what));
        let ordered = if have_one_order { self.is_in_order(record) } else { Ok(()) };
        answered.and(ordered).and(self.reads.ended(record).map_err(|what| (reads::NAME, what)))
    }

    fn is_in_order(&mut self, record: &Record) -> Result<(), (&'static str, String)> {
        let judged = [
            (revisions::NAME, self.revisions.ended(record)),
            (monotonic::NAME, self.monotonic.ended(record)),
            (fresh::NAME, self.fresh.ended(record)),
        ];
        judged.into_iter().try_for_each(|(law, judged)| judged.map_err(|what| (law, what)))
    }

    /// Compares the revisions of the operations of one group, after the run. With groups, the version of a watch is
    /// only its position.
    pub fn check_order(records: &[Record]) -> Result<(), (&'static str, Broken)> {
        let (mut laws, mut ended) = (Operations::default(), Vec::from_iter(records));
        ended.retain(|record| !matches!(record.request, Request::Watch { .. }));
        ended.sort_by_key(|record| record.returned);
        ended.into_iter().try_for_each(|it| laws.is_in_order(it).map_err(|(law, what)| (law, Broken::by(it, what))))
    }
}
