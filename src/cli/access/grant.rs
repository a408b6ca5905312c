//! `confman grant`: what the people who sign in may do.

use clap::Subcommand;
use confman_client::Client;
use confman_core::wire::{ClusterGrant, Grant, GrantSource, NamespaceAccess, SetGrantRequest};
use serde_json::json;

use super::key::{self, grant_names, role_name};
use crate::Failure;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Cell, Listing, plain};
use crate::terminal::times;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A grant gives roles to all tokens that have a value in a claim, like the members of a group. The setting grantClaims of
the issuer must list that claim. The admin of a team manages the grants within its own namespaces.

Examples:
  confman grant set payments --claim groups=payments --grant writer:teams/payments
  confman grant set on-call --claim groups=sre --grant admin:prod --expires 4h
  confman grant list
  confman grant list teams/payments
  confman grant delete payments

Exit codes: 0 success, 1 not found, 2 usage, 3 refused, 4 unavailable (nothing was changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// Create a grant, or replace all of one.
    Set {
        /// The name of the grant.
        name: String,
        /// Whom it is for: a claim of their tokens, and its value.
        #[arg(long, value_name = "CLAIM=VALUE", value_parser = claim)]
        claim: (String, String),
        /// What they may do: ROLE:PREFIX, or ROLE for everything. Can be repeated.
        #[arg(long = "grant", value_name = "GRANT", required = true, value_parser = key::grant)]
        grants: Vec<Grant>,
        /// Let them read the secrets of this namespace and of all below it, or of all with '*'. Can be repeated.
        #[arg(long, value_name = "PREFIX")]
        secrets: Vec<String>,
        /// The name of one of [[auth.issuers]] [default: oidc, which is [auth.oidc]].
        #[arg(long, value_name = "NAME")]
        issuer: Option<String>,
        /// When the grant expires: a duration like 4h, or a time like '2030-01-02 19:16' [default: never].
        #[arg(long, value_name = "DURATION|TIME", value_parser = times::future)]
        expires: Option<String>,
        /// Remove an earlier --expires without a question, if you omit it.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// List the grants that you may manage, or all who can read or change a namespace.
    List {
        /// Show the grants and API keys that cover this namespace, also those in the file of the node.
        namespace: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Delete a grant. Open watches that need it end.
    Delete {
        /// The name of the grant.
        name: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
}

/// A value can have `=`, like the name of a group in LDAP.
fn claim(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((claim, value)) if !claim.is_empty() && !value.is_empty() => Ok((claim.to_owned(), value.to_owned())),
        _ => Err("expected a claim and its value, like groups=payments".to_owned()),
    }
}

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Set { name, claim: (claim, value), grants, secrets, issuer, expires, yes, connection } => {
            let format = connection.format()?;
            if expires.is_none() && !yes {
                let old =
                    connection.run_linearizable(async |client| Ok(client.resource::<ClusterGrant>(&name).await?))?;
                output::confirm_lost_limits(&[("--expires", old.is_some_and(|old| old.expires_at.is_some()))], yes)?;
            }
            let request = SetGrantRequest { issuer, claim, value, grants, secrets, expires_at: expires };
            let grant = connection.run_change(async |client| Ok(client.set_grant(&name, &request).await?))?;
            output::print_result(format, &grant, &format!("set grant {name}: revision {}\n", grant.revision))
        }
        Command::List { namespace: None, connection } => {
            let mut listing =
                Listing::new(connection.format()?, &["NAME", "ISSUER", "CLAIM", "GRANTS", "EXPIRES", "BY", "STATE"]);
            connection.run_linearizable(async |client| {
                listing.show_names("BY", &client);
                listing.print_pages(client.resources::<ClusterGrant>(), None, row, Failure::from).await
            })?;
            listing.end()
        }
        Command::List { namespace: Some(namespace), connection } => {
            let format = connection.format()?;
            connection.run_linearizable(async |client| list_access(&client, &namespace, format).await)
        }
        Command::Delete { name, connection } => {
            let format = connection.format()?;
            let deleted =
                connection.run_change(async |client| Ok(client.delete_resource::<ClusterGrant>(&name).await?))?;
            let revision = deleted.ok_or_else(|| Failure::not_found(format!("grant not found: {name}")))?.revision;
            let text = format!("deleted grant {name}: revision {revision}\n");
            output::print_result(format, &json!({ "name": name, "revision": revision }), &text)
        }
    }
}

fn row(grant: ClusterGrant) -> Vec<Cell> {
    let claim = format!("{}={}", grant.claim, grant.value);
    let grants = grant_names(&grant.grants, &grant.secrets);
    let expires = grant.expires_at.unwrap_or_else(|| "never".to_owned());
    let state = grant.inactive.unwrap_or_else(|| "in effect".to_owned());
    [grant.name, grant.issuer, claim, grants, expires, grant.updated_by, state].map(plain).to_vec()
}

async fn list_access(client: &Client, namespace: &str, format: Format) -> Result<(), Failure> {
    let list = client.access(namespace).await?;
    if format == Format::Json {
        return output::print_json(&list);
    }
    let mut listing = Listing::new(format, &["WHO", "ROLE", "SECRETS", "SOURCE", "GRANTS", "EXPIRES"]);
    listing.show_names("WHO", client);
    listing.print_page(list.items, access_row).await?;
    if !list.complete {
        output::note("these are the keys and grants that you may manage. An admin on everything sees all");
    }
    if let Ok(Some(found)) = client.namespace(namespace).await
        && !found.parents.is_empty()
    {
        output::note(&format!(
            "{namespace} inherits from {}: their writers change its values too",
            found.parents.join(", ")
        ));
    }
    listing.end()
}

fn access_row(NamespaceAccess { source, role, reads_secrets, .. }: NamespaceAccess) -> Vec<Cell> {
    let grants = grant_names(&source.grants, &source.secrets);
    let role = match role {
        Some(role) => role_name(role),
        None if reads_secrets => "none",
        None => "backups",
    };
    let secrets = if reads_secrets { "yes" } else { "no" };
    let expires = source.expires_at.as_deref().unwrap_or("never");
    [&holder(&source), role, secrets, &origin(&source), &grants, expires].map(plain).to_vec()
}

/// The principal of a key, or the claims of a grant.
pub(super) fn holder(source: &GrantSource) -> String {
    match (&source.principal, source.issuer.as_deref()) {
        (Some(principal), _) => principal.clone(),
        (None, None | Some("oidc")) => source.claims.join(" "),
        (None, Some(issuer)) => format!("{} of {issuer}", source.claims.join(" ")),
    }
}

/// Like `grant payments`.
pub(super) fn origin(source: &GrantSource) -> String {
    let name = source.name.as_deref().unwrap_or_default();
    match source.kind.as_str() {
        "file-grant" => "grant in the node's file".to_owned(),
        "file-key" => format!("key {name} in the node's file"),
        kind => format!("{kind} {name}"),
    }
}
