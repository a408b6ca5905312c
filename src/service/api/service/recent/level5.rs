//! Responds to nodes of version 0.5.0, which ask for one cause of each failure.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::explain::ExplainFailures;
use super::row::Row;
use super::walk::States;
use crate::api::groups::rpc::{Encoded, Rpc, RpcKind, Served, Serving};
use crate::api::rollouts::{Evidence, FailureKind, Followed};
use crate::base::{LogId, WallTime};
use crate::host::StoreError;
use crate::model::Grants;

#[derive(Clone, Serialize, Deserialize)]
pub(in crate::api) struct CauseQuery {
    grants: Arc<Grants>,
    symptoms: Vec<Symptom>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Symptom {
    followed: Followed,
    key: Option<String>,
    onset: Onset,
    crashed_at: Option<WallTime>,
    died_at: Option<WallTime>,
    proven_until: Option<WallTime>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Onset {
    /// The values at this revision were the last that the instance could use.
    After(LogId),
    /// It has failed while it ran the values at this revision.
    With(LogId),
    /// It has run no values since it started at this time.
    Since(WallTime),
}

#[derive(Serialize, Deserialize)]
pub(in crate::api) enum Cause {
    Unknown,
    Revision { row: Box<Row>, others: Vec<LogId> },
    Mended,
}

impl Rpc for CauseQuery {
    const KIND: RpcKind = RpcKind::Causes;
    type Response = Vec<Cause>;

    async fn serve(self, on: Serving<'_>) -> Served<Self::Response> {
        let read = move |states: &States| {
            let causes = self.symptoms.iter().map(|symptom| self.cause(states, symptom));
            Ok(Encoded::new(&causes.collect::<Result<Vec<_>, StoreError>>()?))
        };
        States::read(&on, read).await
    }
}

impl CauseQuery {
    fn cause(&self, states: &States, symptom: &Symptom) -> Result<Cause, StoreError> {
        let failures = vec![symptom.evidence(states.own.log_time())];
        let Some(found) = ExplainFailures { grants: self.grants.clone(), failures }.explain(states)?.pop() else {
            return Ok(Cause::Mended);
        };
        Ok(match found.writes.into_iter().next() {
            Some(row) if found.follows_first => Cause::Revision { row: Box::new(row.into()), others: Vec::new() },
            _ => Cause::Unknown,
        })
    }
}

impl Symptom {
    fn evidence(&self, now: WallTime) -> Evidence {
        let (good, failed_with, started_at) = match self.onset {
            Onset::After(good) => (Some(good), None, None),
            Onset::With(revision) => (None, Some(revision), None),
            Onset::Since(time) => (None, None, Some(time)),
        };
        Evidence {
            kind: FailureKind::Crashing,
            followed: self.followed.clone(),
            key: self.key.clone().filter(|_| self.died_at.is_none()),
            since: started_at.or(self.died_at).or(self.crashed_at).unwrap_or(now),
            may_be_older: false,
            failed_with,
            good,
            proven_until: self.proven_until,
            is_stuck: good.is_some() && self.died_at.is_none(),
            crashed_at: self.crashed_at,
            is_refuted: false,
        }
    }
}
