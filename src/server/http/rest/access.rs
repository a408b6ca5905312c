//! Who can read or change a namespace: the keys and grants of the cluster, and those in the file of this node.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::config::IssuerConfig;
use confman_core::model::{Grants, Namespace, Role};
use confman_core::wire::{AccessList, GrantSource, NamespaceAccess};
use confman_service::oidc::FileGrant;
use confman_service::replica::{ApiKeys, NamedGrant};

use super::grant_forms::{role, roles, secrets};
use super::grants::why_inactive;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::auth::Authorize;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

const NAMESPACE: Parameter = Parameter {
    required: true,
    ..in_query("namespace", || forms::reference("NamespacePath"), "It requires the role admin there.")
};

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "listAccess",
    summary: "List who can read or change a namespace",
    description: "The API keys and the grants that cover it, of the cluster and of the file of this node. The list has \
                  only those that lie within the prefixes on which the request has the role admin.",
    parameters: &[NAMESPACE],
    answers: &[answer(200, "The keys and grants.", &[json::<AccessList>()])],
    ..reads("/api/v1/access", Access::Somewhere(Role::Admin), |s, c| Box::pin(list(s, c)))
}];

/// A key or a grant, with its rights.
type Source = (GrantSource, Grants);

async fn list(state: HttpState, call: Call) -> Result<Response, Problem> {
    let namespace =
        call.query.get(NAMESPACE.name).ok_or_else(|| Problem::invalid("the parameter namespace is missing"))?;
    let namespace = Namespace::parse(namespace).map_err(|error| Problem::invalid(error.to_string()))?;
    let caller = call.caller();
    caller.require(Role::Admin, Some(&namespace))?;
    let found = state.api().api_keys()?;
    let mut items = Vec::new();
    for (source, rights) in sources(&state, &found.value, &namespace) {
        let highest = Role::ALL.into_iter().rfind(|role| rights.allow(*role, &namespace));
        let reads_secrets = rights.allow(Role::Secrets, &namespace);
        // A backup has the plain values of all namespaces.
        let has_access = highest.is_some() || reads_secrets || rights.is_empty();
        if has_access && caller.grants.require_management(&rights).is_ok() {
            items.push(NamespaceAccess { source, role: highest.and_then(role), reads_secrets });
        }
    }
    let complete = caller.grants.require(Role::Admin, None).is_ok();
    let list = AccessList { namespace: namespace.to_string(), items, complete };
    Ok(shape::json(StatusCode::OK, found.applied, &list))
}

/// All that are in effect.
fn sources(state: &HttpState, keys: &ApiKeys, namespace: &Namespace) -> Vec<Source> {
    let mut all = Vec::new();
    for named in keys.people().grants().filter(|named| why_inactive(state, &named.grant).is_none()) {
        all.push((of_cluster_grant(named), named.grant.grants.clone()));
    }
    for issuer in state.issuers().map(|provider| provider.current_config()) {
        for section in file_grants(&issuer, namespace) {
            all.push((of_file_grant(&issuer.name, &section), Grants::union(section.grants)));
        }
    }
    let now = state.host().clock.wall();
    for key in keys.iter().filter(|key| key.expires_at.is_none_or(|end| now < end)) {
        let mut source = of_key("key", key.name.as_str(), &key.principal, &key.grants);
        source.expires_at = key.expires_at.map(|time| time.to_string());
        all.push((source, key.grants.clone()));
    }
    for (key, holder) in state.keys().current() {
        all.push((of_key("file-key", &key.name, &key.principal, &holder.rights), Grants::clone(&holder.rights)));
    }
    all
}

/// The sections of an issuer. A claim in a namespace gets the value with which it can cover this one.
fn file_grants(issuer: &IssuerConfig, namespace: &Namespace) -> Vec<FileGrant> {
    let mut sections = FileGrant::of_rules(issuer.oidc.grants.iter());
    for template in &issuer.templates {
        let values = template.values_for(namespace);
        sections.extend(FileGrant::of_template(template, &|claim| Some(values.get(claim).copied().unwrap_or("any"))));
    }
    sections
}

fn of_rights(kind: &str, rights: &Grants) -> GrantSource {
    GrantSource { kind: kind.to_owned(), grants: roles(rights), secrets: secrets(rights), ..GrantSource::default() }
}

fn of_key(kind: &str, name: &str, principal: &str, rights: &Grants) -> GrantSource {
    let mut source = of_rights(kind, rights);
    source.name = Some(name.to_owned());
    source.principal = Some(principal.to_owned());
    source
}

pub(super) fn of_cluster_grant(NamedGrant { name, grant, .. }: &NamedGrant) -> GrantSource {
    let mut source = of_rights("grant", &grant.grants);
    source.name = Some(name.clone());
    source.issuer = Some(grant.holders.issuer.clone());
    source.claims = vec![format!("{}={}", grant.holders.claim, grant.holders.value)];
    source.expires_at = grant.expires_at.map(|time| time.to_string());
    source
}

pub(super) fn of_file_grant(issuer: &str, section: &FileGrant) -> GrantSource {
    let mut source = of_rights("file-grant", &Grants::union(section.grants.clone()));
    source.issuer = Some(issuer.to_owned());
    source.claims = section.claims.clone();
    source
}
