//! `confman whoami`.

use serde::Serialize;

use super::key::grant_names;
use crate::cli::Failure;
use crate::cli::connection::ConnectionOptions;
use crate::cli::connection::target::ClusterChoice;
use crate::cli::output::{self, one_line};
use crate::wire::Me;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Asks the cluster whose API key, token or client certificate you use. It prints no secret.

Examples:
  confman whoami
  confman whoami --profile staging --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable.";

#[derive(Serialize)]
struct Identity {
    #[serde(flatten)]
    me: Me,
    cluster: String,
    addresses: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    profile: Option<String>,
}

pub(in crate::cli) fn run(Arguments { connection }: &Arguments) -> Result<(), Failure> {
    let format = connection.format()?;
    let profile = match connection.target()?.choice {
        ClusterChoice::Profile(name, _) => Some(name),
        ClusterChoice::Addresses(_) | ClusterChoice::Dev(_) => None,
    };
    let identity = connection.run(async |client| {
        let me = client.me().await?;
        let cluster = client.cluster().await?.cluster;
        Ok(Identity { me, cluster, addresses: client.given_addresses(), profile })
    })?;
    output::print_result(format, &identity, &text(&identity))
}

fn text(Identity { me, cluster, addresses, profile }: &Identity) -> String {
    let lines = [
        ("principal", Some(me.principal.clone())),
        ("key", me.key.clone()),
        ("grants", Some(grant_names(&me.grants, &me.secrets))),
        ("cluster", Some(cluster.clone())),
        ("addresses", Some(addresses.join(","))),
        ("profile", profile.clone()),
    ];
    lines.into_iter().filter_map(|(name, value)| Some(format!("{name}: {}\n", one_line(&value?)))).collect()
}
