//! The problem for a write to a source that is less protected than a profile which it reaches.

use confman_core::model::{Namespace, Protection};
use confman_core::wire::Slug;

use crate::http::response::problem::Problem;

/// `policy` is the prefix of the profile, if the caller may read it.
pub(crate) fn weak_source(source: &Namespace, policy: Option<Namespace>, needed: Protection) -> Problem {
    let profile = policy.as_ref().map_or("a namespace that you may not read", Namespace::as_str);
    let prefix = policy.as_ref().map_or("PREFIX", Namespace::as_str);
    let detail = format!(
        "nothing was written: Spring applications that read {profile} also get the values of {source}, which is less \
         protected. Write to the profile instead, or give {source} a policy with {}. If no Spring application reads the \
         profile, its admin can run `confman policy update {prefix} --no-spring`",
        describe(needed)
    );
    let problem = Problem::new(Slug::WeakSource, detail);
    match policy {
        Some(policy) => problem.member("policy", policy.to_string()),
        None => problem,
    }
}

fn describe(needed: Protection) -> String {
    let noun = if needed.approvals == 1 { "approval" } else { "approvals" };
    let whose = if needed.approvals_of_others == needed.approvals { " of others" } else { "" };
    let approvals = (needed.approvals > 0).then(|| format!("{} {noun}{whose}", needed.approvals));
    let stages = needed.requires_stages.then(|| "required stages".to_owned());
    approvals.into_iter().chain(stages).collect::<Vec<_>>().join(" and ")
}
