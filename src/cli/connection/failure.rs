//! The errors of the client as failures of commands: their exit codes, and advice.
//!
//! The advice follows from the slug and the members of a problem. It may name options that only some commands have, each
//! in a sentence of its own: see `help/advice.rs`.

use confman_client::{Error, Refusal};
use confman_core::wire::{Problem, Slug, Violation};

use crate::Failure;
use crate::access::sso;
use crate::review::policy;

impl Failure {
    /// Like `Failure::from`, but a 404 has exit code 1.
    pub(crate) fn of_resource(error: Error) -> Failure {
        let is_missing = error.slug() == Some(Slug::NotFound);
        let failure = Failure::from(error);
        if is_missing { Failure::not_found(failure.what) } else { failure }
    }

    /// Completes the link to the manual with the address of a node.
    pub(super) fn with_manual_at(self, address: &str) -> Failure {
        let docs = self.docs.map(|path| format!("{}{path}", address.trim_end_matches('/')));
        Failure { docs, ..self }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        let mut what = without_http_terms(&error).unwrap_or_else(|| error.to_string());
        what.extend(violations(&error).iter().flatten().map(|it| format!("\n{}", policy::violation_line(it))));
        let failure = match &error {
            Error::Invalid(_) => Failure::invalid(what),
            Error::Refused(_) if error.oldest().is_some() => Failure { exit_code: 6, ..Failure::failed(what) },
            // 400: the request itself is invalid.
            Error::Refused(refusal) if refusal.status == 400 => Failure::invalid(what),
            Error::Refused(_) => Failure::refused(what),
            Error::Unavailable { .. } => Failure::unavailable(what),
            Error::OutcomeUnknown { .. } | Error::Unexpected { may_have_happened: true, .. } => {
                Failure { exit_code: 5, ..Failure::failed(what) }
            }
            Error::Unexpected { .. } => Failure::unavailable(what),
        };
        Failure { advice: advice(&error), docs: docs(&error), ..failure }
    }
}

/// The path that the node names for its problem. The manual has nothing to add about a typo.
fn docs(error: &Error) -> Option<String> {
    let Error::Refused(Refusal { status, problem: Some(problem) }) = error else { return None };
    if matches!(status, 400 | 404) {
        return None;
    }
    Some(problem.text_member("docs")?.to_owned())
}

/// Another text for the problems that a node can describe only in terms of HTTP.
fn without_http_terms(error: &Error) -> Option<String> {
    let Error::Refused(Refusal { status, problem: Some(problem) }) = error else { return None };
    let slug = problem.slug()?;
    let cause = if problem.text_member("invalidParameter") == Some("q") {
        "the text to find must have 1 to 256 characters"
    } else if slug == Slug::HeaderTooLarge {
        "an argument or the API key is too long"
    } else if problem.members.contains_key("session") {
        "nothing was written: the clocks of the nodes differ by more than a minute, or the addresses are of several clusters"
    } else {
        return None;
    };
    Some(format!("{status} {}: {cause}", slug.as_str()))
}

/// The values that a schema has refused.
fn violations(error: &Error) -> Option<Vec<Violation>> {
    let Error::Refused(refusal) = error else { return None };
    serde_json::from_value(refusal.problem.as_ref()?.members.get("violations")?.clone()).ok()
}

fn advice(error: &Error) -> Option<String> {
    let advice = match error {
        Error::Refused(Refusal { problem: Some(problem), .. }) if problem.members.contains_key("signIn") => {
            return None;
        }
        Error::Refused(refusal) if refusal.status == 401 => {
            "Set the key with `confman login`, --key-file, CONFMAN_KEY or CONFMAN_KEY_FILE"
        }
        Error::Refused(Refusal { problem: Some(problem), .. }) => return advice_for(problem),
        // These three texts are of this process, not of a node.
        Error::Unavailable { why } if why.contains(sso::PROVIDER_IS_DOWN) => sso::PROVIDER_ADVICE,
        Error::Unavailable { why } if why.contains(confman_real::UNKNOWN_AUTHORITY) => {
            "Name the file with the authority of the cluster with --ca or CONFMAN_CA"
        }
        Error::Unavailable { why } if why.contains("certificate") => "Nothing was changed",
        Error::Unavailable { .. } => {
            "Nothing was changed. `confman status` shows what the cluster lacks. If no node answers, check that --address or \
             CONFMAN_ADDRESS has their http.listen addresses. Then try again"
        }
        _ if error.may_have_happened() => {
            "The write may have been applied: read the current state before you write again"
        }
        _ => return None,
    };
    Some(advice.to_owned())
}

fn advice_for(problem: &Problem) -> Option<String> {
    let member = |name: &str| problem.text_member(name);
    if problem.is_rollout_required() {
        let policy = member("policy").unwrap_or("the policy");
        if let Some(no_repair) = problem.members.get("noRepair") {
            let shortcut = match no_repair["emergency"] == true {
                true => "Most instances fail, so a publisher may skip them".to_owned(),
                false => format!("In an emergency, an admin of {policy} can add --override REASON"),
            };
            return Some(format!(
                "Run `confman change publish` without --no-rollout, which uses the stages. {shortcut}"
            ));
        }
        return Some(format!(
            "A change gets the stages of the policy: omit --rollout and its options. To skip all stages in an emergency, an \
             admin of {policy} can write or publish with --override REASON"
        ));
    }
    match problem.slug()? {
        Slug::ChangeConflict if member("state") == Some("scheduled") => Some(
            "If it is rolling out, `confman change abort` stops it, and `confman change advance` passes a stage".into(),
        ),
        Slug::ChangeRequired => Some(format!(
            "Add --propose REASON to create a draft for review. In an emergency, an admin of {} can add --override \
             REASON. See `confman change --help`",
            member("policy").unwrap_or("the policy")
        )),
        Slug::IdempotencyMismatch => Some("Give --idempotency-key another value".to_owned()),
        Slug::MembershipConflict | Slug::SchemaViolation | Slug::SecretConflict => {
            member("ifForced").map(|effect| format!("--force {effect}"))
        }
        _ => None,
    }
}
