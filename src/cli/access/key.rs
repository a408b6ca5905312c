//! `confman key`: API keys of the cluster, and keys for the configuration files of the nodes.

use clap::{Subcommand, ValueEnum};
use confman_core::wire::{ApiKey, ApiKeySecret, Grant, NewApiKey, NewBackupKey, Role};
use sha2::{Digest, Sha256};

use super::{revoke, secrets};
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
A grant is ROLE:PREFIX. It covers the namespace PREFIX and all namespaces below it; a ROLE alone covers everything.
Roles: reader; writer, which also sets and deletes; publisher, which also approves reviewed changes; admin, which also
manages API keys and grants.

Reviews tell people apart by their principals. A key with a principal of its own counts as another person, so people
should use `confman login --sso`, or a key with their --principal. For a policy that an admin may not change, that admin
and all keys that it has created or rotated count as one person.

Examples:
  confman key create payments-ci --grant writer:teams/payments --grant reader:shared --expires 90d
  confman key create shop --grant reader:prod/shop --secrets prod/shop
  confman key create nightly --backups
  confman key create ann-laptop --grant writer:teams/payments --principal oidc:6620a351
  confman key list
  confman key rotate payments-ci --keep-old 24h
  confman key revoke payments-ci
  confman key new --name operator --role admin

`create` and `rotate` print the secret once, and nothing else to standard output.
Exit codes: 0 success, 1 not found, 2 usage, 3 refused, 4 unavailable (nothing was changed), 5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// Create an API key in the cluster, and print its secret.
    Create {
        /// The name of the key.
        name: String,
        /// What the key may do: ROLE:PREFIX, or ROLE for everything. Can be repeated: grants add up.
        #[arg(long = "grant", value_name = "GRANT", required_unless_present = "backups", value_parser = grant)]
        grants: Vec<Grant>,
        /// Make a key that can download backups, and nothing else. A backup has all values that are not secrets. Needs
        /// an admin on everything.
        #[arg(long, conflicts_with_all = ["grants", "secrets"])]
        backups: bool,
        /// Let the key read the secrets of this namespace and of all below it, or of all with '*'. Can be repeated. An admin
        /// can read them anyway.
        #[arg(long, value_name = "PREFIX")]
        secrets: Vec<String>,
        /// The principal, which the audit log shows as the author. Give a personal key the principal that
        /// `confman whoami` shows its owner. Another one than the name needs an admin on everything [default: the name].
        #[arg(long)]
        principal: Option<String>,
        /// When the key expires: a duration like 90d, or a time like '2030-01-02 19:16' [default: never].
        #[arg(long, value_name = "DURATION|TIME", value_parser = times::future)]
        expires: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// List the API keys of the cluster that your key may manage.
    List {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Give an API key of the cluster a new secret, and print it.
    Rotate {
        /// The name of the key.
        name: String,
        /// How long the old secret stays valid, like 24h [default: it ends at once].
        #[arg(long, value_name = "DURATION")]
        keep_old: Option<String>,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Revoke an API key of the cluster, and name its keys, grants, hooks, scheduled changes and rollouts, which stay.
    Revoke {
        /// The name of the key.
        name: String,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Create a key for configuration files. Prints the key, and the section for the file of each node.
    New {
        /// The name of the key in configuration files and logs.
        #[arg(long, default_value = "admin")]
        name: String,
        /// The principal, which the audit log shows as the author [default: the name].
        #[arg(long)]
        principal: Option<String>,
        /// The role: a reader reads, an admin also writes, and `backups` only downloads backups.
        #[arg(long, value_enum, default_value = "admin")]
        role: RoleArgument,
    },
}

#[derive(Clone, Copy, ValueEnum)]
enum RoleArgument {
    Reader,
    Admin,
    Backups,
}

const ROLES: [(&str, Role); 4] =
    [("reader", Role::Reader), ("writer", Role::Writer), ("publisher", Role::Publisher), ("admin", Role::Admin)];

pub(super) fn grant(text: &str) -> Result<Grant, String> {
    let (name, prefix) = text.split_once(':').map_or((text, None), |(name, prefix)| (name, Some(prefix)));
    let role = ROLES.iter().find(|(known, _)| *known == name).map(|(_, role)| *role);
    // An empty prefix is probably an unset variable, and must not become a grant on everything.
    if prefix == Some("") {
        return Err("the prefix after ':' is empty: omit the ':' for a grant on everything".to_owned());
    }
    let role = role.ok_or("a grant is ROLE:PREFIX or ROLE, with the role reader, writer, publisher or admin")?;
    Ok(Grant { role, prefix: prefix.map(str::to_owned) })
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::Create { name, grants, backups, secrets, principal, expires, connection } => {
            let format = connection.format()?;
            let (name, principal, grants) = (name.clone(), principal.clone(), grants.clone());
            let created = if *backups {
                let new = NewBackupKey { name, principal, expires_at: expires.clone() };
                connection.run_change(async |client| Ok(client.create_backup_key(&new).await?))?
            } else {
                let new = NewApiKey { name, principal, grants, secrets: secrets.clone(), expires_at: expires.clone() };
                connection.run_change(async |client| Ok(client.create_key(&new).await?))?
            };
            show_secret(&created, "created", format)
        }
        Command::List { connection } => {
            let mut listing = Listing::new(connection.format()?, HEADING);
            listing.print(connection.run(async |client| Ok(client.api_keys().await?))?, row)?;
            listing.end()
        }
        Command::Rotate { name, keep_old, connection } => {
            let format = connection.format()?;
            let rotate =
                async |client: confman_client::Client| Ok(client.rotate_api_key(name, keep_old.as_deref()).await?);
            show_secret(&connection.run_change(rotate)?, "rotated", format)
        }
        Command::Revoke { name, connection } => revoke::run(name, connection),
        Command::New { name, principal, role } => {
            let key = secrets::api_key()?;
            output::print(&describe(&key, name, principal.as_deref(), *role))
        }
    }
}

/// Prints the secret alone, so that a script can store it.
fn show_secret(key: &ApiKeySecret, what: &str, format: Format) -> Result<(), Failure> {
    if format == Format::Json {
        return output::print_json(key);
    }
    let ApiKeySecret { api_key: ApiKey { name, .. }, secret } = key;
    output::note(&format!("{what} API key {name}. The secret is shown only once: store it"));
    output::print(&format!("{secret}\n"))
}

const HEADING: &[&str] = &["NAME", "GRANTS", "PRINCIPAL", "CREATED", "EXPIRES"];

pub(super) fn role_name(role: Role) -> &'static str {
    ROLES.iter().find(|(_, known)| *known == role).map_or("", |(name, _)| name)
}

/// Like `writer:shop secrets:shop/prod`.
pub(super) fn grant_names(grants: &[Grant], secrets: &[String]) -> String {
    if grants.is_empty() && secrets.is_empty() {
        return "backups".to_owned();
    }
    let grants = grants.iter().map(|grant| match &grant.prefix {
        Some(prefix) => format!("{}:{prefix}", role_name(grant.role)),
        None => role_name(grant.role).to_owned(),
    });
    Vec::from_iter(grants.chain(secrets.iter().map(|prefix| format!("secrets:{prefix}")))).join(" ")
}

fn row(key: ApiKey) -> Vec<Cell> {
    let grants = grant_names(&key.grants, &key.secrets);
    let expires = key.expires_at.unwrap_or_else(|| "never".to_owned());
    [key.name, grants, key.principal, key.created_at, expires].map(plain).to_vec()
}

fn describe(key: &str, name: &str, principal: Option<&str>, role: RoleArgument) -> String {
    let role = match role {
        RoleArgument::Reader => "reader",
        RoleArgument::Admin => "admin",
        RoleArgument::Backups => "backups",
    };
    let digest = hex::encode(Sha256::digest(key.as_bytes()));
    let principal = toml::Value::from(principal.unwrap_or(name));
    let name = toml::Value::from(name);
    format!(
        "# The API key. It is shown only once: store it as a secret.\n{key}\n\n# Add this section to the configuration \
         file of every node. It contains only a digest of the key.\n[[auth.apiKeys]]\nname = {name}\nprincipal = \
         {principal}\nrole = \"{role}\"\nkeySha256 = \"{digest}\"\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_section_is_valid_toml() {
        let section = describe("cm_0123456789abcdef", "a\"b", None, RoleArgument::Reader);
        let table: toml::Table = section.replace("cm_0123456789abcdef\n", "").parse().expect("the section is TOML");
        let key = &table["auth"]["apiKeys"][0];
        assert_eq!((key["name"].as_str(), key["principal"].as_str()), (Some("a\"b"), Some("a\"b")));
        assert_eq!(key["role"].as_str(), Some("reader"));
        assert_eq!(key["keySha256"].as_str().map(str::len), Some(64));
    }

    #[test]
    fn a_grant_is_a_role_with_or_without_a_prefix() {
        let parsed = grant("writer:teams/payments").expect("a grant");
        assert_eq!((parsed.role, parsed.prefix.as_deref()), (Role::Writer, Some("teams/payments")));
        assert_eq!(grant("admin"), Ok(Grant { role: Role::Admin, prefix: None }));
        for bad in ["", "owner", "writer:", ":a", "teams/payments"] {
            assert!(grant(bad).is_err(), "{bad}");
        }
    }
}
