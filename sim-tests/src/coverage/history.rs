use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::GroupId;

use crate::model::{Answered, Exchange, Moment, Op, Read, Step, Write};
use crate::receiver::Message;
use crate::sometimes::Point;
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
        (.., "compacted") if told.body["erased"].is_string() => Point::AskedForErased,
        (Op::Write(Write::SkipMessage(..)), 200, _) => Point::MessageSkipped,
        (_, 200, _) if told.body["diff"][0]["erased"].is_array() => Point::ErasedInChange,
        (.., "compacted") => Point::AskedBelowTheFloor,
        (.., "version-unknown") => Point::VersionUnknown,
        (.., "change-required") => Point::ChangeRequired,
        (.., "weak-source") => Point::WeakSource,
        (.., "forbidden") if told.body["detail"].as_str().is_some_and(|detail| detail.contains("would not count")) => {
            Point::SameMaker
        }
        (.., "rollout-required") => Point::RolloutRequired,
        (.., "schema-violation") => Point::SchemaViolated,
        (.., "approval-missing") => Point::ApprovalMissing,
        (.., "change-stale") => Point::ChangeStale,
        (.., "inheritance-conflict") => Point::InheritanceRefused,
        (Op::Read(_), 422, "invalid-value") => Point::ValueUnreadable,
        (Op::Read(Read::Plan(_)), 200, _) if told.body["warnings"][0].is_object() => Point::PlanWarned,
        (Op::Read(Read::File(..)), 200, _) if request.resolves && request.layout.is_nested => Point::NestedAndResolved,
        (_, 200, _) if !told.body["withheld"].is_null() => Point::SecretWithheld,
        (Op::Read(Read::Entry { .. }), 200, _) if !told.body["from"].is_null() => Point::ReadInherited,
        (Op::Write(Write::Set(_, content, _)), 200, _) if content.secret.is_none() && told.body["secret"] == true => {
            Point::SecretKept
        }
        (_, 200..300, _) if request.is_dry_run => Point::DryRunPassed,
        (Op::Write(Write::Step(_, Step::Publish(_))), 200, _) if told.body["approvalsNeeded"] != 0 => {
            Point::PublishedWithApprovals
        }
        (Op::Write(Write::Step(_, Step::Publish(_) | Step::Approve(_))), 412, _) => Point::OldDigest,
        (Op::Write(Write::Step(_, Step::Revert)), 201, _) => Point::RevertDrafted,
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
        (Op::Read(Read::Watch { .. }), 200, _) if told.body["events"][0]["entry"]["from"].is_string() => {
            Point::HeardOfInherited
        }
        (Op::Read(Read::Watch { .. }), 200, _) if events >= 20 => Point::HeardOfMany,
        (Op::Read(Read::Watch { .. }), 200, _) if events > 0 && took > Duration::from_millis(90) => {
            Point::HeardAsItCame
        }
        _ => return,
    });
}

/// Reports the coverage points of tokens and tickets.
pub fn of_credential(trace: &Trace, exchange: &Exchange, told: &Answered) {
    let has_token = !exchange.request.clocks.is_empty();
    let is_about_token = told.body["detail"].as_str().is_some_and(|detail| detail.contains("token"));
    trace.sometimes(match (&exchange.request.ticket, told.status.as_u16()) {
        (Some(ticket), 200) if !ticket.starts_with(&format!("{}.", told.node)) => Point::TicketOfAnotherNode,
        (None, 200..300) if has_token => Point::TokenAccepted,
        (None, 503) if is_about_token => Point::TokenWithoutKey,
        _ => return,
    });
}

/// Reports the coverage points of timers and hooks. `actions` are those of the audit log, each with its actor.
pub fn of_reviews<'a>(trace: &Trace, actions: impl Iterator<Item = (&'a str, &'a str)>, messages: &[Message]) {
    for (action, _) in actions.filter(|(_, actor)| *actor == "confman") {
        trace.sometimes(match action {
            "change.publish" => Point::TimerPublished,
            "change.revert" => Point::TimerReverted,
            "change.publish-failed" | "change.revert-failed" => Point::TimerFailed,
            _ => continue,
        });
    }
    let mut accepted = BTreeSet::new();
    for message in messages.iter().filter(|message| message.is_accepted) {
        trace.count("messages of hooks accepted");
        if message.part().is_some_and(|(number, count)| number == count) {
            trace.sometimes(Point::MessageDivided);
        }
        if message.header("webhook-signature").contains(' ') {
            trace.sometimes(Point::MessageSignedTwice);
        }
        if !accepted.insert(&message.id) {
            trace.sometimes(Point::MessageRepeated);
        }
    }
    if messages.iter().any(|message| !message.is_accepted && message.revision().group() != GroupId::MAIN) {
        trace.sometimes(Point::HookLaggedAfterSplit);
    }
}
