use std::time::Duration;

use super::Point;
use crate::history::{Answered, Exchange};
use crate::model::{Moment, Op, Read, Write};
use crate::trace::Trace;

/// Counts a request by its response, and reports the coverage points that they show.
pub fn of_exchange(trace: &Trace, exchange: &Exchange, told: Option<&Answered>, took_effect: bool) {
    let request = &exchange.request;
    trace.count(match (request.op.is_write(), told) {
        (true, Some(told)) if told.status.is_success() => "writes acknowledged",
        (true, Some(told)) if !told.is_in_doubt() => "writes refused",
        (true, _) => "writes unknown",
        (false, Some(told)) if !told.is_unavailable() => "reads answered",
        (false, _) => "reads refused",
    });
    let Some(told) = told.filter(|told| !told.is_in_doubt()) else {
        if request.op.is_write() {
            trace.sometimes(if took_effect { Point::UnknownTookEffect } else { Point::UnknownDidNot });
        }
        return;
    };
    let took = exchange.ended() - exchange.began;
    let events = told.body["events"].as_array().map_or(0, Vec::len);
    trace.sometimes(match (&request.op, told.status.as_u16(), told.slug()) {
        (.., "no-leader") => Point::RefusedWithoutLeader,
        (.., "storage-full") => Point::RefusedStorageFull,
        (.., "quota-exceeded") => Point::QuotaExceeded,
        (.., "idempotency-mismatch") => Point::KeyOfAnotherRequest,
        (.., "compacted") => Point::AskedBelowTheFloor,
        (.., "version-unknown") => Point::VersionUnknown,
        (Op::Write(_), 401, _) => Point::WriteWithoutSecret,
        (Op::Write(Write::Txn { .. }), 412, _) => Point::TxnCompareFailed,
        (Op::Write(_), 412, _) => Point::ConditionFailed,
        (Op::Write(_), 200..300, _) if took > Duration::from_secs(1) => Point::SlowWrite,
        (Op::Write(Write::Set(..)), 200..300, _) if !took_effect => Point::Repeated,
        (Op::Write(Write::Set(_, content, _)), 200..300, _) if content.value.len() >= 20_000 => Point::LargeValue,
        (Op::Write(Write::RollBack(..)), 204, _) => Point::RolledBackToAbsent,
        (Op::Write(Write::RollBack(..)), 200..300, _) => Point::RolledBack,
        (Op::Write(Write::DeleteNamespace(..)), 204, _) => Point::NamespaceDeleted,
        (Op::Read(Read::List { .. }), 304, _) => Point::ListNotModified,
        (Op::Read(Read::Entry { at: Some(Moment::Time(_)), .. }), 200, _) => Point::ReadAtATime,
        (Op::Read(Read::History(_)), 200, _) if request.cursor.is_some() => Point::HistoryInPages,
        (Op::Read(Read::Diff { .. }), 200, _) if !told.items().is_empty() => Point::Differences,
        (Op::Read(Read::Watch { .. }), 200, _) if events >= 20 => Point::HeardOfMany,
        (Op::Read(Read::Watch { .. }), 200, _) if events > 0 && took > Duration::from_millis(90) => {
            Point::HeardAsItCame
        }
        _ => return,
    });
}
