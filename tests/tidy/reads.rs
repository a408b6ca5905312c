//! Protocols get entries only from a `Reader`, which checks grants and revocation, and marks what it discloses.
//!
//! `http/` also has handles whose methods check nothing: `ApiHandle`, `Services`, and each feature in `Services`. It may
//! call only those in [`WITHOUT_ENTRIES`], so a new method is refused until somebody has decided about it.

use std::collections::BTreeSet;

use crate::source::{Finding, Line, Source, after_each, is_word, once_each};

/// The methods of the handles that return no entry, and no part of one.
const WITHOUT_ENTRIES: &str = "
    age api_key api_keys between_splits blocked_reverts catch_up change_members cluster describe fresh
    give_ticket group_of groups groups_of has_applied_level has_expired head heads hook_metrics hook_sealer
    identity instance_metrics is_initialized is_stalled key_status keyring_after_loss lag_in_all_groups leader_elsewhere learn level
    listed_groups local main measure_quotas members namespaces_changed note_name open_hook outdated_level preview publish_key_set ready receivers
    origins_of_token record registry restored rights_of rotated_keyring splits steps submit take_ticket time_of tracer upgrade vault
    verify_audit verify_audits wait_until warnings warnings_of_draft with_age with_time_left";

/// A replica executes the relayed request with a reader of its own.
const OF_RELAY: (&str, &[&str]) = ("src/server/http/request/relay.rs", &["relay", "open_response", "seal_response"]);

/// The names by which `http/` knows the handles: as variables, as fields, and as methods.
const HANDLES: &[&str] = &["api", "groups", "main", "replica", "services"];

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let types = types_of_handles(sources);
    let mut refused = methods_of_handles(sources, &types);
    refused.retain(|method| !WITHOUT_ENTRIES.split_whitespace().any(|allowed| allowed == *method));
    let mut findings = Vec::new();
    for source in sources.iter().filter(|source| source.module() == Some("http")) {
        // A chain of calls continues on the lines that begin with a dot.
        let begins = |line: &Line| !line.in_tests && !line.code.trim().starts_with('.');
        for (at, line) in source.lines.iter().enumerate().filter(|(_, line)| begins(line)) {
            let chain = source.lines[at + 1..].iter().map(|next| next.code.trim()).take_while(|it| it.starts_with('.'));
            let code = chain.fold(line.code.clone(), |code, next| code + next);
            let mut called = Vec::new();
            for rest in HANDLES.iter().flat_map(|handle| after_each(&code, handle)) {
                called.extend(rest.trim_start_matches("()").trim_start_matches(".clone()").strip_prefix('.'));
            }
            for rest in after_each(&code, "services") {
                let Some(member) = rest.trim_start_matches("()").trim_start_matches(".clone()").strip_prefix('.')
                else {
                    continue;
                };
                let name = first_word(member);
                let after = member[name.len()..].trim_start_matches(".clone()");
                if let Some(method) = after.strip_prefix('.') {
                    called.push(method);
                } else if !after.starts_with('(') && (name != "groups" || source.path != "src/server/http/mod.rs") {
                    findings.push(
                        source.finding(at, format!("call a method of `{name}` here, so that its reads can be found")),
                    );
                }
            }
            // A feature can have the name of a method.
            called.retain(|rest| !rest[first_word(rest).len()..].starts_with('.'));
            called.extend(types.iter().flat_map(|name| after_each(&code, &format!("{name}::"))));
            for method in called.into_iter().map(first_word).filter(|method| refused.contains(method)) {
                if source.path != OF_RELAY.0 || !OF_RELAY.1.contains(&method) {
                    let what = format!(
                        "`{method}` checks no grants: read with a `Reader`. If it returns no entries, add it to \
                         WITHOUT_ENTRIES (tests/tidy/reads.rs)"
                    );
                    findings.push(source.finding(at, what));
                }
            }
            if renames_handle(&code) {
                let what = format!("call the handle {}, so that its reads can be found", HANDLES.join(" or "));
                findings.push(source.finding(at, what));
            }
        }
    }
    once_each(findings)
}

/// Whether a line like `let all = state.groups();` gives a handle another name.
fn renames_handle(code: &str) -> bool {
    let Some((names, value)) = code.trim().strip_prefix("let ").and_then(|rest| rest.split_once(" = ")) else {
        return false;
    };
    let is_taken =
        |call| after_each(&value.replace(".clone()", ""), call).iter().any(|rest| rest.starts_with([';', ',']));
    let is_call = value.trim_start_matches('(').split('(').next().is_some_and(|first| !first.starts_with("state."));
    let is_named = names.split(|c| !is_word(c)).any(|name| HANDLES.contains(&name));
    [".api()", ".groups()", ".main()", ".services()"].into_iter().any(is_taken) && !is_call && !is_named
}

/// `ApiHandle`, `Services`, and the types of its fields.
fn types_of_handles(sources: &[Source]) -> BTreeSet<&str> {
    let lines = sources.iter().flat_map(|source| &source.lines).map(|line| line.code.as_str());
    let fields = lines.skip_while(|code| !code.ends_with(" struct Services {")).take_while(|code| *code != "}");
    let mut types = BTreeSet::from_iter(
        fields.filter_map(|field| Some(first_word(field.split_once(": ")?.1.trim_start_matches("Arc<")))),
    );
    assert!(!types.is_empty(), "the fields of `Services` were not found");
    types.extend(["ApiHandle", "Services"]);
    types
}

fn methods_of_handles<'a>(sources: &'a [Source], types: &BTreeSet<&str>) -> BTreeSet<&'a str> {
    let mut methods = BTreeSet::new();
    for source in sources.iter().filter(|source| source.path.starts_with("src/service/")) {
        let mut is_of_handle = false;
        for code in source.lines.iter().map(|line| line.code.as_str()) {
            if code.starts_with("impl") {
                is_of_handle = code.strip_prefix("impl ").is_some_and(|rest| types.contains(first_word(rest)));
            } else if is_of_handle && code.starts_with("    pub") {
                methods.extend(after_each(code, "fn ").into_iter().map(first_word));
            }
        }
    }
    methods
}

fn first_word(text: &str) -> &str {
    text.split(|c| !is_word(c)).next().unwrap_or_default()
}
