//! What to run for the events that no plan takes back.

use confman_core::wire::AuditEvent;

pub(super) fn for_event(event: &AuditEvent, within: Option<&str>) -> String {
    let place = within.map(|top| format!(" in {top}")).unwrap_or_default();
    format!("{} wrote no entries{place}: it is a {}. {}", event.revision, event.action, remedy(event))
}

fn remedy(event: &AuditEvent) -> String {
    let namespace = &event.namespace;
    let name = event.key.as_deref().unwrap_or_default();
    let is_new = event.old_digest.is_none();
    match event.action.as_str() {
        "namespace.set" if is_new => format!("Run `confman namespaces delete {namespace}`"),
        "namespace.set" => format!(
            "Earlier descriptions and owners are not kept. Run `confman namespaces set {namespace}` with --description \
             or --owner"
        ),
        "policy.set" if is_new => format!("Run `confman policy delete {namespace}`"),
        "policy.set" | "policy.delete" => format!(
            "Run `confman policy set {namespace}` with the earlier settings, which `confman audit {namespace}` shows"
        ),
        "policy.override" => format!("It reports a write to an ancestor of {namespace}: revert it there"),
        "quota.set" if is_new => format!("Run `confman quota delete {namespace}`"),
        "quota.set" | "quota.delete" => format!("Run `confman quota set {namespace}` with the earlier limits"),
        "hook.set" if is_new => format!("Run `confman hook delete {name}`"),
        "hook.set" | "hook.delete" => format!("Run `confman hook set {name}` with the earlier settings"),
        "key.create" => format!("Run `confman key revoke {name}`"),
        "key.revoke" => format!("A revoked key never works again. Run `confman key create {name}` with its grants"),
        "change.create" | "change.edit" | "change.approve" | "change.schedule" | "change.stage" => format!(
            "Run `confman change abort {name}` if the change is rolling out, `confman change revert {name}` if it is \
             live, or else `confman change reject {name}`"
        ),
        "change.confirm" => format!("Run `confman change revert {name}`"),
        action if action.starts_with("change.") => format!("See `confman change show {name}`"),
        action if action.starts_with("member.") => "See `confman cluster --help`".to_owned(),
        _ => "That cannot be taken back".to_owned(),
    }
}
