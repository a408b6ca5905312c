//! What a problem says, without its advice for REST clients.

use crate::wire::Problem;

/// Nodes up to version 0.3.0 send no `cause`, and some problems of version 0.4.0 have none either. Their advice for REST
/// clients begins with one of these texts, which can no longer change. Add none for a newer problem.
const ADVICE_OF_OLD_NODES: &[&str] = &[
    ": try again after the time in Retry-After",
    ". Try again after the time in Retry-After",
    ": create it with PUT",
    ": send it as 'X-API-Key",
    ". Send a valid one as 'X-API-Key",
    ": send an X-Confman-Version",
    ". With ?reveal=false",
    ". force=true ",
    ". Propose a change with POST",
    ". If this persists, see GET /api/",
    ": see GET /api/",
    " and GET /api/",
    ": GET /api/",
    " (GET /api/",
    ", or follow the Location",
    ": a '+' in a URL is written",
    ": GET the ",
    ": GET its history",
    ": add ?effective=true",
    ": to remove it, DELETE it",
    ". Send one like {",
    ". GET /openapi.json",
    ". A '/' within a namespace or a key is written",
];

/// The detail of a problem, without advice that names headers, parameters or paths.
pub fn cause(problem: &Problem) -> &str {
    problem.members.get("cause").and_then(|cause| cause.as_str()).unwrap_or_else(|| {
        let advice = ADVICE_OF_OLD_NODES.iter().filter_map(|begin| problem.detail.find(begin)).min();
        advice.map_or(&problem.detail, |at| &problem.detail[..at])
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::client::{Error, Refusal};
    use crate::wire::Slug;

    fn problem(slug: Slug, detail: &str, members: Value) -> Problem {
        let Value::Object(members) = members else { panic!("members are an object") };
        Problem::new(slug, detail.to_owned(), String::new(), String::new(), members)
    }

    #[test]
    fn the_cause_is_a_member_or_the_beginning_of_an_old_detail() {
        let cause_of = |detail, members| cause(&problem(Slug::NoLeader, detail, members)).to_owned();
        assert_eq!(cause_of("no leader, in other words", json!({ "cause": "no leader" })), "no leader");
        assert_eq!(cause_of("no leader: use another node", json!({})), "no leader: use another node");
        let old = "no leader. Try again after the time in Retry-After. If this persists, no majority of the nodes is \
                   running and connected: see GET /api/v1/cluster";
        assert_eq!(cause_of(old, json!({})), "no leader");
    }

    #[test]
    fn an_unknown_parameter_is_recognised_from_new_and_old_nodes() {
        let is_unknown = |slug: Slug, detail, members| {
            let problem = Some(Box::new(problem(slug, detail, members)));
            Error::Refused(Refusal { status: slug.status(), problem }).is_unknown_parameter()
        };
        assert!(is_unknown(Slug::InvalidRequest, "other words", json!({ "unknownParameter": "dryRun" })));
        assert!(is_unknown(Slug::InvalidRequest, r#"unknown query parameter "dryRun": this path takes"#, json!({})));
        assert!(!is_unknown(Slug::InvalidRequest, r#"invalid key "unknown query parameter ""#, json!({})));
    }
}
