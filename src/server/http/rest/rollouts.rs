//! Rolling changes: their stages, their canaries, and the steps of people.

use axum::response::Response;
use confman_core::base::limits::limits;
use confman_core::config::format_duration;
use confman_core::model::{ChangeRequest, Op, Progress, Role, RolloutPlan, RolloutStep, Stage, StageId};
use confman_core::wire::instance::check_labels;
use confman_core::wire::{AbortRequest, AdvanceRequest, InstanceList, Rollout, RolloutProgress, RolloutStage, Slug};
use confman_service::routing::Found;

use super::changes::{self, ID, duration, step};
use super::{instances, resources};
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, answer, json, reads};
use crate::http::request::admit::Call;
use crate::http::request::body;
use crate::http::request::query::{CURSOR, LIMIT};
use crate::http::request::write::{Intent, OVERRIDE, note};
use crate::http::response::problem::Problem;

limits! {
    STAGES_MAX: usize = 16;
    MIN_OUTCOMES_MAX: u64 = 1_000_000_000;
    PRINCIPALS_MAX: usize = 64;
    PRINCIPAL_CHARS_MAX: usize = 512;
}

pub(crate) static ENDPOINTS: &[Endpoint] = &[
    Endpoint {
        id: "listCanaries",
        summary: "List the canaries of a change",
        description: "Those of its current or last rollout, in the namespaces that the key may read.",
        parameters: &[ID, LIMIT, CURSOR],
        answers: &[answer(200, "A page.", &[json::<InstanceList>()])],
        problems: &[Slug::NotFound, Slug::InvalidCursor],
        spans_groups: true,
        ..reads("/api/v1/changes/{id}/instances", Access::Somewhere(Role::Reader), |s, c| Box::pin(canaries(s, c)))
    },
    Endpoint {
        id: "advanceChange",
        summary: "Pass a stage without evidence",
        description: "After the last stage, the change is published. If a check of publishing fails, the rollout is \
                      aborted, and the response is a draft with a `notice`. A required stage needs `override` before \
                      its time has passed.",
        parameters: &[ID, OVERRIDE],
        body: &[json::<AdvanceRequest>()],
        ..step("/api/v1/changes/{id}/advance", Role::Publisher, |s, c| Box::pin(advance(s, c)))
    },
    Endpoint {
        id: "abortChange",
        summary: "Abort a rollout",
        description: "The canaries get the published values again. The change is a draft, and keeps its approvals.",
        body: &[json::<AbortRequest>()],
        ..step("/api/v1/changes/{id}/abort", Role::Writer, |s, c| Box::pin(abort(s, c)))
    },
];

async fn canaries(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (after, limit) = instances::wanted_page(&call.query)?;
    let (version, Found::Change(home, change)) = resources::find::<ChangeRequest>(&state, &mut call).await? else {
        return Err(resources::absent::<ChangeRequest>(None));
    };
    Ok(instances::respond(version, call.reader(&state).canaries(&home, &change.id, after, limit).await?, limit))
}

async fn advance(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let (body, example) = (std::mem::take(&mut call.body), r#"{"rollout":"5:90","stage":1}"#);
    let AdvanceRequest { rollout, stage, .. } = body::json(state.host(), &call.headers, body, example).await?;
    let stage = StageId { rollout: instances::revision(&rollout)?, number: stage.try_into().unwrap_or(u32::MAX) };
    make(&state, call, RolloutStep::Advance(stage)).await
}

async fn abort(state: HttpState, mut call: Call) -> Result<Response, Problem> {
    let body = std::mem::take(&mut call.body);
    let AbortRequest { reason, .. } = body::json(state.host(), &call.headers, body, r#"{"reason":"..."}"#).await?;
    make(&state, call, RolloutStep::Abort(note("reason", reason)?)).await
}

async fn make(state: &HttpState, mut call: Call, step: RolloutStep) -> Result<Response, Problem> {
    let (home, change) = changes::locate(state, &mut call).await?;
    changes::send(state, call, Op::Rollout { home, id: change.id, step }, Intent::default()).await
}

/// Checks the member `rolloutMinOutcomes`.
pub(super) fn min_outcomes(asked: Option<u64>) -> Result<Option<u64>, Problem> {
    let max = MIN_OUTCOMES_MAX.get();
    if asked > Some(max) {
        return Err(Problem::invalid(format!("rolloutMinOutcomes is a number from 0 to {max}")));
    }
    Ok(asked)
}

/// The plan of a draft.
pub(super) fn with_stages(rollout: Rollout) -> Result<RolloutPlan, Problem> {
    if rollout.stages.is_empty() {
        Err(Problem::invalid("the rollout of a change needs a stage"))
    } else {
        plan(rollout)
    }
}

pub(super) fn plan(
    Rollout { stages, timeout, tolerate_percent, principals, .. }: Rollout,
) -> Result<RolloutPlan, Problem> {
    let [stages_max, principals_max, chars_max] = [STAGES_MAX.get(), PRINCIPALS_MAX.get(), PRINCIPAL_CHARS_MAX.get()];
    if stages.len() > stages_max || principals.len() > principals_max {
        return Err(Problem::invalid(format!(
            "a rollout has at most {stages_max} stages and {principals_max} principals"
        )));
    } else if principals.iter().any(|name| !(1..=chars_max).contains(&name.chars().count())) {
        return Err(Problem::invalid(format!("a principal has 1 to {chars_max} characters")));
    }
    let percent = |name: &str, min: u8, given: u64| {
        let valid = u8::try_from(given).ok().filter(|percent| (min..=100).contains(percent));
        valid.ok_or_else(|| Problem::invalid(format!("{name} is a number from {min} to 100")))
    };
    let stage = |RolloutStage { percent: share, bake, labels, .. }| {
        check_labels(&labels).map_err(Problem::invalid)?;
        Ok(Stage { percent: percent("percent", 1, share)?, bake: duration("bake", bake)?, labels })
    };
    Ok(RolloutPlan {
        stages: stages.into_iter().map(stage).collect::<Result<_, Problem>>()?,
        timeout: duration("timeout", timeout)?,
        tolerate_percent: percent("toleratePercent", 0, tolerate_percent)?,
        principals: principals.into_iter().collect(),
        min_outcomes: 0,
    })
}

pub(super) fn shown_plan(RolloutPlan { stages, timeout, tolerate_percent, principals, .. }: RolloutPlan) -> Rollout {
    let stage = |Stage { percent, bake, labels }| RolloutStage {
        percent: percent.into(),
        bake: bake.map(format_duration),
        labels,
    };
    Rollout {
        stages: stages.into_iter().map(stage).collect(),
        timeout: timeout.map(format_duration),
        tolerate_percent: tolerate_percent.into(),
        principals: principals.into_iter().collect(),
    }
}

pub(super) fn shown_progress(
    (Progress { stage, is_picked, since, deadline }, canaries): (Progress, usize),
) -> RolloutProgress {
    RolloutProgress {
        rollout: stage.rollout.to_string(),
        stage: stage.number.into(),
        canaries: canaries as u64,
        baking_since: is_picked.then(|| since.to_string()),
        deadline: deadline.map(|time| time.to_string()),
    }
}
