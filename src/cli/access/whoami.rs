//! `confman whoami`.

use confman_core::wire::{self, GrantSource};
use serde::Serialize;

use super::grant::{holder, origin};
use super::key::grant_names;
use crate::Failure;
use crate::connection::ConnectionOptions;
use crate::connection::target::ClusterChoice;
use crate::output::{self, one_line};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Asks the cluster whose API key, token or client certificate you use, and where its grants come from. It prints no secret.

Examples:
  confman whoami
  confman whoami --profile staging --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable.";

#[derive(Serialize)]
struct Identity {
    #[serde(flatten)]
    me: wire::Identity,
    /// A key for backups may not read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
    addresses: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    profile: Option<String>,
}

pub(crate) fn run(Arguments { connection }: &Arguments) -> Result<(), Failure> {
    let format = connection.format()?;
    let profile = match connection.cluster()? {
        ClusterChoice::Profile(name, _) => Some(name),
        ClusterChoice::Addresses(_) | ClusterChoice::Dev(_) => None,
    };
    let identity = connection.run(async |client| {
        let me = client.identity().await?;
        let cluster = if me.grants.is_empty() { None } else { Some(client.cluster().await?.cluster) };
        Ok(Identity { me, cluster, addresses: client.given_addresses(), profile })
    })?;
    output::print_result(format, &identity, &text(&identity))
}

fn text(Identity { me, cluster, addresses, profile }: &Identity) -> String {
    let mut lines = vec![
        ("principal", Some(me.principal.clone())),
        ("name", me.name.clone()),
        ("key", me.key.clone()),
        ("grants", Some(grant_names(&me.grants, &me.secrets))),
    ];
    lines.extend(me.sources.iter().map(|source| ("source", Some(source_line(source)))));
    if !me.ignored_grants.is_empty() {
        lines.push(("ignored, because the token has too many grants", Some(me.ignored_grants.join(" "))));
    }
    lines.extend([
        ("cluster", cluster.clone()),
        ("addresses", Some(addresses.join(","))),
        ("profile", profile.clone()),
    ]);
    lines.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}\n", one_line(&value?)))).collect()
}

fn source_line(source: &GrantSource) -> String {
    let grants = grant_names(&source.grants, &source.secrets);
    let until = source.expires_at.as_ref().map(|time| format!(", until {time}")).unwrap_or_default();
    format!("{} gives {grants} to {}{until}", origin(source), holder(source))
}
