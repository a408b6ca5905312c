//! The problems for commands that a policy, a change request, inheritance or a secret refuses.

use confman_core::model::{CHANGE_BYTES_MAX, Denial, Flaw, Missing, Namespace, Objection, Role, Shortcut, Violation};
use confman_core::wire::{self, Slug};
use confman_service::features::Caller;
use serde_json::{Value, json};

use super::problem::Problem;
use crate::http::request::auth::Authorize;

pub(crate) fn problem(denial: Denial, caller: &Caller) -> Problem {
    let refuse = |slug, why: String| Problem::new(slug, format!("nothing was written: {why}"));
    match denial {
        Denial::Forbidden(grant) => caller.forbidden(&Missing(grant)),
        Denial::ChangeRequired { prefix, .. } => {
            let advice = format!(
                ". Propose a change with POST /api/v1/changes. In an emergency, or to change parents, an admin of {prefix} \
                 can add ?override=REASON"
            );
            refuse(Slug::ChangeRequired, format!("the policy of {prefix} requires approvals"))
                .rest_advice(&advice)
                .member("policy", prefix.to_string())
        }
        Denial::RolloutRequired { prefix, shortcut } => rollout_required(&prefix, shortcut),
        Denial::NoRepair { prefix, flaw, is_emergency } => no_repair(&prefix, flaw, is_emergency),
        Denial::DefaultStages { flaw } => default_stages(flaw),
        Denial::Objection(objection) => {
            let may_name = caller.grants.allow(Role::Reader, objection.namespace());
            let problem = refuse(Slug::ChangeConflict, objection.describe(may_name));
            match objection {
                Objection::SeveralPrincipals { principals, .. } => {
                    let shown = if may_name { json!(principals) } else { json!([]) };
                    problem.member("objection", "several-principals").member("principals", shown)
                }
                Objection::Unchecked { .. } => problem.member("objection", "unchecked"),
            }
        }
        Denial::RollingOut { change } => {
            refuse(Slug::ChangeConflict, Denial::rolling_out_text(&change)).member("blockingChange", change)
        }
        Denial::Violations(ref found)
            if let [one] = &found[..]
                && one.message == Violation::REQUIRED =>
        {
            let why = format!(
                "the policy of {} requires the key {}, and a namespace would lose it. Change that policy first",
                one.policy, one.key
            );
            refuse(Slug::SchemaViolation, why).member("violations", json!([wire::Violation::from(one.clone())]))
        }
        Denial::Violations(found) => violations(found, "Correct the values"),
        Denial::ChangeConflict { why } => refuse(Slug::ChangeConflict, why),
        Denial::TooMany { what, max } => refuse(Slug::QuotaExceeded, format!("the limit of {max} {what} is reached")),
        Denial::TooLarge => refuse(
            Slug::PayloadTooLarge,
            format!(
                "the old and new values of a change have at most {CHANGE_BYTES_MAX} bytes together. Propose several"
            ),
        ),
        Denial::OldDigest => {
            refuse(Slug::PreconditionFailed, "the change has another digest now. Review it again".to_owned())
        }
        Denial::OwnChange => {
            refuse(Slug::Forbidden, "you have written or edited this change. Ask another publisher".to_owned())
        }
        Denial::ApprovalMissing { has, needs } => refuse(
            Slug::ApprovalMissing,
            format!("the change has {has} of the {needs} approvals that it needs. Ask a publisher to approve it"),
        ),
        Denial::Stale(moved) => {
            let first = moved.first().map(|(namespace, key)| format!("{namespace}/-/{key}")).unwrap_or_default();
            let others = if moved.len() > 1 { format!(" and {} more", moved.len() - 1) } else { String::new() };
            let why = format!(
                "somebody has changed {first}{others} in the meantime. Propose a new change, or edit this one if it is a draft"
            );
            refuse(Slug::ChangeStale, why).member("keys", Value::from_iter(moved.iter().map(|(_, key)| key.as_str())))
        }
        Denial::WeakSource { source, policy, needed } => crate::http::spring::weak_source(&source, policy, needed),
        Denial::ProfilesUnknown { .. } => {
            refuse(Slug::Overloaded, "the policies of other groups are unknown".to_owned())
        }
        Denial::SameMaker { maker, policy, is_writer } => {
            let other = if is_writer { "an author of this change" } else { "another approval of this change" };
            let why = format!(
                "this approval would not count for the policy of {policy}: {maker} is, or has made the key or grant of, \
                 both you and {other}. Ask a publisher whose key or grant is from an admin of {policy}"
            );
            refuse(Slug::Forbidden, why)
        }
        Denial::Misfit(misfit) => wrong_type(&misfit),
        Denial::Inheritance(why) => refuse(Slug::InheritanceConflict, why),
        Denial::Secret(why) => refuse(Slug::SecretConflict, why),
        Denial::SecretTooLarge(why) => refuse(Slug::PayloadTooLarge, why),
        Denial::Locked(master_key) => crate::http::rest::secrets::locked(&master_key),
        Denial::Conflict(state) => {
            let why = format!("the state of the change is {}, which does not allow this step", state.as_str());
            refuse(Slug::ChangeConflict, why).member("state", state.as_str())
        }
    }
}

fn wrong_type(misfit: &confman_core::model::Misfit) -> Problem {
    let name = misfit.value_type.as_str();
    let detail = format!(
        "nothing was written: {}/-/{} has the type {name}, and the value is not a valid {name} value. Correct it, or change \
         the type on purpose: add a type to the value, like \"type\":\"string\"",
        misfit.namespace, misfit.key
    );
    let problem = Problem::new(Slug::InvalidValue, detail);
    let Some((line, column)) = misfit.position else { return problem };
    problem.member("line", line).member("column", column)
}

fn rollout_required(prefix: &Namespace, shortcut: Shortcut) -> Problem {
    let emergency = format!("In an emergency, an admin of {prefix} can add ?override=REASON");
    let (why, advice) = match shortcut {
        Shortcut::DirectWrite => {
            ("", format!("Propose a change with POST /api/v1/changes, and publish it. {emergency}"))
        }
        Shortcut::Parents => {
            (", and a change of parents has none", format!("An admin of {prefix} can add ?override=REASON"))
        }
        Shortcut::OwnPlan => (", so a change cannot name its own", "Omit the member rollout".to_owned()),
        Shortcut::NoRollout => (
            ". This change is not a repair, and an instance may be a canary or has failed as one",
            format!("Publish it without noRollout. {emergency}"),
        ),
        Shortcut::EarlyAdvance => (", and the time of this stage has not passed", emergency),
    };
    needs_stages(prefix, why, &advice)
}

fn no_repair(prefix: &Namespace, flaw: Flaw, is_emergency: bool) -> Problem {
    let shortcut = match is_emergency {
        true => "Most instances fail, so a publisher can send this request".to_owned(),
        false => format!("In an emergency, an admin of {prefix} can add ?override=REASON"),
    };
    let advice = format!("Publish a change with these values, without noRollout. {shortcut}");
    needs_stages(prefix, &format!(". This is not a repair, because {flaw}"), &advice)
        .member("noRepair", no_repair_member(flaw, is_emergency))
}

fn no_repair_member(flaw: Flaw, is_emergency: bool) -> Value {
    json!({ "kind": flaw.as_str(), "message": flaw.to_string(), "emergency": is_emergency })
}

/// It names no policy, because that may be of a descendant that the caller may not read.
fn default_stages(flaw: Option<Flaw>) -> Problem {
    let why = flaw.map(|flaw| format!(". This is not a repair, because {flaw}")).unwrap_or_default();
    let detail = format!("nothing was written: a policy has default stages, and instances can be canaries{why}");
    let mut problem = Problem::new(Slug::ChangeRequired, detail);
    problem.is_rollout_required = true;
    let advice = ". Propose a change with POST /api/v1/changes and publish it, or omit the header X-Confman-Rollout";
    let problem = problem.rest_advice(advice).member("rolloutIsDefault", true);
    match flaw {
        Some(flaw) => problem.member("noRepair", no_repair_member(flaw, false)),
        None => problem,
    }
}

fn needs_stages(prefix: &Namespace, why: &str, advice: &str) -> Problem {
    let detail = format!("nothing was written: the policy of {prefix} requires stages{why}");
    let mut problem = Problem::new(Slug::ChangeRequired, detail);
    problem.is_rollout_required = true;
    problem.rest_advice(&format!(". {advice}")).member("policy", prefix.to_string())
}

pub(crate) fn violations(found: Vec<Violation>, advice: &str) -> Problem {
    let first = found.first().map_or(String::new(), |Violation { namespace, key, pointer, message, .. }| {
        format!("{namespace}/-/{key}{}{pointer}: {message}", if pointer.is_empty() { "" } else { " at " })
    });
    let others =
        if found.len() > 1 { format!(", and {} more in `violations`", found.len() - 1) } else { String::new() };
    let all = json!(Vec::from_iter(found.into_iter().map(wire::Violation::from)));
    let detail = format!("nothing was written: a schema refuses {first}{others}. {advice}");
    Problem::new(Slug::SchemaViolation, detail).member("violations", all)
}
