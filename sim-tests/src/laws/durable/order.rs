//! The order of the committed writes, for the model.

use std::collections::BTreeMap;

use confman_core::base::{GroupId, LogId};
use confman_core::config::format_duration;
use confman_core::model::{
    ClusterEvent, Command, GroupOp, Hook, Key, Keyring, Namespace, Op, Qualifier, Requester, Resource, RolloutPlan,
    RolloutStep, SigningSecret, Stage, Step, TxnOp,
};
use confman_core::wire;
use serde_json::{Value, json};

use super::log::Event;
use super::reader::members;
use crate::model::{Checked, Content, Does, Logged};
use crate::runtime::elapsed;

/// The kind of an entry with a command, in the second byte of an encoded payload.
const COMMAND: u8 = 1;

/// Every entry that was durable on any node, with the ID of the entry before it.
#[derive(Default)]
pub struct Order {
    entries: BTreeMap<LogId, (Option<LogId>, Logged)>,
}

impl Order {
    pub fn observe(&mut self, event: &Event) {
        if let Event::Appended { id, before, logged, .. } = event {
            self.entries.entry(*id).or_insert_with(|| (*before, Logged::clone(logged)));
        }
    }

    /// The own entries of a group up to a committed one. By log matching, all of them are committed.
    pub fn up_to(&self, group: GroupId, last: LogId) -> Result<Vec<(LogId, Logged)>, String> {
        let (mut entries, mut next) = (Vec::new(), Some(last));
        while let Some(id) = next.filter(|id| id.group() == group) {
            let (before, logged) =
                self.entries.get(&id).ok_or_else(|| format!("{id} is committed, and was on no disk"))?;
            entries.push((id, logged.clone()));
            next = *before;
        }
        entries.reverse();
        Ok(entries)
    }
}

/// See [`Logged::kept_types`].
fn kept_types(write: &confman_core::model::Write) -> BTreeMap<(String, String), String> {
    let Some(untyped) = write.untyped() else { return BTreeMap::new() };
    let assignments = write.op.assignments();
    let seen = untyped.positions.iter().map(|position| {
        let (namespace, key, content) = assignments[*position];
        let misfit = untyped.misfit.as_ref().filter(|misfit| misfit.namespace == *namespace && misfit.key == *key);
        let value_type = misfit.map_or(content.value_type, |misfit| misfit.value_type);
        ((namespace.to_string(), key.to_string()), value_type.as_str().to_owned())
    });
    seen.collect()
}

/// Decodes the payload of an entry.
pub fn logged(payload: &[u8]) -> Logged {
    let [_version, COMMAND, command @ ..] = payload else {
        return Logged { does: members(payload).map_or(Does::Nothing, Does::Members), ..Logged::default() };
    };
    let Ok(Command { stamp, actor, request_id, mut write }) = postcard::from_bytes(command) else {
        return Logged::default();
    };
    let lacks_instances = matches!(&write.op, Op::Review(review) if review.qualifier == Some(Qualifier::NoInstances));
    let lacks_evidence = matches!(&write.op, Op::Review(review) if review.qualifier == Some(Qualifier::NoEvidence));
    let (objection, plan) = match &write.op {
        Op::Review(review) => match &review.qualifier {
            Some(Qualifier::Objection(objection)) => (Some(objection.clone()), None),
            Some(Qualifier::MinOutcomes(min, Some(Some(plan)))) => (None, Some(Box::new((shown_plan(plan), *min)))),
            _ => (None, None),
        },
        _ => (None, None),
    };
    let assessment = write.assessment.as_deref().copied();
    let name = |namespace: &Namespace, key: &Key| (namespace.to_string(), key.to_string());
    let contents = write.op.contents_mut().into_iter().filter(|(.., content)| content.is_sealed);
    let restored = write.clearance.iter().filter_map(|it| it.sealed.as_ref()).flat_map(|it| it.values.keys());
    let sealed = contents.map(|(of, key, _)| name(of, key)).collect();
    let restored = restored.map(|(of, key)| name(of, key)).collect();
    let restored_from = write.clearance.as_ref().and_then(|clearance| Some(clearance.sealed.as_ref()?.source));
    let kept_types = kept_types(&write);
    let is_txn = matches!(write.op, Op::Txn(_));
    let form = write.op.contents_mut().first().filter(|_| is_txn).map(|(.., it)| {
        let (value_type, labels) =
            (wire::ValueType::from(it.value_type).as_str().to_owned(), it.labels.clone().map(Into::into));
        Box::new(Content {
            value: String::new(),
            value_type,
            keeps_type: false,
            labels,
            secret: it.is_sealed.then_some(true),
        })
    });
    let ops = if let Op::Txn(txn) = &write.op { txn.ops() } else { &[] };
    let deletes = ops.iter().filter(|op| matches!(op, TxnOp::Delete { .. }));
    let deleted = deletes.map(|op| name(op.name().0, op.name().1)).collect();
    let exposes_hook = exposes_hook(&write.op);
    let does = match write.op {
        ref op if let Some(event) = ClusterEvent::of(op) => {
            Does::Event { event, actor, request: request_id.to_string() }
        }
        Op::Resource(op) if op.id.kind == Keyring::KIND.byte => Does::Keyring(request_id.to_string()),
        Op::Resource(op) if op.id.kind == Requester::KIND.byte => {
            Does::Requester { actor, request: request_id.to_string() }
        }
        Op::Resource(op) if ["ended hook", "name"].contains(&op.id.noun()) => Does::Nothing,
        Op::VoidApprovals { id, keys, .. } => {
            let keys = keys.iter().map(|key| format!("{} {}", key.name, key.created_at)).collect();
            Does::Void { change: id, keys, request: request_id.to_string() }
        }
        Op::Rollout { id, step, .. } if !matches!(step, RolloutStep::Advance(_) | RolloutStep::Abort(_)) => {
            Does::Roll { change: id, step, request: request_id.to_string() }
        }
        Op::DeliveredMany(_) | Op::SealHook { .. } => Does::Nothing,
        Op::EraseCopies { namespace, key } => Does::EraseCopies(name(&namespace, &key)),
        Op::Trim { floor } => Does::Trim(floor.index.0),
        Op::RaiseLevel { level, .. } => Does::RaiseLevel(level),
        Op::Group(op) => match *op {
            GroupOp::Prepare(take) => Does::Prepare { take: (&take).into(), request: request_id.to_string() },
            GroupOp::Cancel { group } => Does::Cancel(group),
            GroupOp::Sweep => Does::Sweep,
            GroupOp::Born { group } => Does::Born(group),
            _ => Does::Nothing,
        },
        Op::Review(review) if let Step::Fire(agreed) = review.step => {
            Does::Fire { change: review.id, agreed, request: request_id.to_string() }
        }
        Op::Bootstrap { .. } | Op::Tick | Op::Inherit { .. } | Op::Delivered(_) => Does::Nothing,
        _ => Does::Request(request_id.to_string()),
    };
    let checked = write.clearance.and_then(|clearance| clearance.checked).map(|checked| {
        let policies = checked.policies.iter().map(|(prefix, revision)| (prefix.to_string(), *revision)).collect();
        Box::new(Checked { policies, source: checked.source, descendants: checked.descendants })
    });
    Logged {
        stamp,
        seen: elapsed(),
        does,
        checked,
        sealed,
        restored,
        restored_from,
        kept_types,
        form,
        deleted,
        lacks_instances,
        lacks_evidence,
        objection,
        plan,
        assessment,
        findings: write.findings,
        exposes_hook,
    }
}

/// The member `rollout` that shows a plan without principals.
fn shown_plan(plan: &RolloutPlan) -> Value {
    let stage = |stage: &Stage| {
        let mut shown = json!({ "percent": stage.percent });
        if let Some(bake) = stage.bake {
            shown["bake"] = format_duration(bake).into();
        }
        if !stage.labels.is_empty() {
            shown["labels"] = json!(stage.labels);
        }
        shown
    };
    let stages: Vec<Value> = plan.stages.iter().map(stage).collect();
    json!({ "stages": stages, "timeout": plan.timeout.map(format_duration), "toleratePercent": plan.tolerate_percent })
}

fn exposes_hook(op: &Op) -> bool {
    let is_plain = |secret: &SigningSecret| matches!(secret, SigningSecret::Plain(_));
    match op {
        Op::Resource(op) if op.id.kind == Hook::KIND.byte => {
            let hook = op.set.as_ref().and_then(|(_, body)| Hook::read_body(&mut &body[..]));
            let has_path = |hook: &Hook| hook.url.0.splitn(4, '/').nth(3).is_some_and(|path| !path.is_empty());
            hook.is_some_and(|hook| has_path(&hook) || hook.signing_secrets().iter().any(is_plain))
        }
        Op::RotateHook { secret, .. } => is_plain(secret),
        _ => false,
    }
}
