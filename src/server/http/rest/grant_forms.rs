//! Grants in requests and responses. API keys and the grants of the cluster share these forms.

use confman_core::base::WallTime;
use confman_core::model::{Grant, Grants, Namespace, Role};
use confman_core::wire;

use crate::http::HttpState;
use crate::http::response::problem::Problem;

pub(super) fn parse_grants(roles: Vec<wire::Grant>, secrets: &[String]) -> Result<Grants, Problem> {
    let mut grants = roles.into_iter().map(parse_grant).collect::<Result<Vec<_>, _>>()?;
    // The right alone allows nothing.
    if !grants.is_empty() {
        for prefix in secrets {
            let right = Grant::of_secrets(prefix);
            grants.push(right.map_err(|error| Problem::invalid(format!("invalid prefix in secrets: {error}")))?);
        }
    }
    Grants::try_from(grants).map_err(|error| Problem::invalid(error.to_string()))
}

fn parse_grant(grant: wire::Grant) -> Result<Grant, Problem> {
    let prefix = grant.prefix.as_deref().map(Namespace::parse).transpose();
    let prefix = prefix.map_err(|error| Problem::invalid(format!("invalid prefix of a grant: {error}")))?;
    let role = match grant.role {
        wire::Role::Reader => Role::Reader,
        wire::Role::Writer => Role::Writer,
        wire::Role::Publisher => Role::Publisher,
        wire::Role::Admin => Role::Admin,
    };
    Ok(Grant { prefix, role })
}

pub(super) fn parse_expiry(state: &HttpState, text: Option<&str>) -> Result<Option<WallTime>, Problem> {
    let Some(text) = text else { return Ok(None) };
    match WallTime::parse(text) {
        Some(time) if time > state.host().clock.wall() => Ok(Some(time)),
        _ => Err(Problem::invalid("expiresAt is a time in the future, like 2030-01-02T03:04:05Z")),
    }
}

/// `None` for the right to secrets, which has a member of its own.
pub(super) fn role(role: Role) -> Option<wire::Role> {
    match role {
        Role::Reader => Some(wire::Role::Reader),
        Role::Writer => Some(wire::Role::Writer),
        Role::Publisher => Some(wire::Role::Publisher),
        Role::Admin => Some(wire::Role::Admin),
        Role::Secrets => None,
    }
}

pub(super) fn roles(grants: &Grants) -> Vec<wire::Grant> {
    let shown = |grant: &Grant| {
        Some(wire::Grant { role: role(grant.role)?, prefix: grant.prefix.as_ref().map(Namespace::to_string) })
    };
    grants.iter().filter_map(shown).collect()
}

pub(super) fn secrets(grants: &Grants) -> Vec<String> {
    grants.secrets().map(str::to_owned).collect()
}
