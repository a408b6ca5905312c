//! `confman hook`.

use std::time::Duration;

use clap::Subcommand;
use confman_core::wire::{Hook, HookFormat, HookResponse, SetHookRequest};
use serde_json::json;

use crate::Failure;
use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Cell, Listing, plain};

/// The default of `--timeout` for a test. The node waits for the receiver.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
A hook posts audit events to a URL. Setting it requires the role admin on its namespace, and the setting hooks.allow of
the nodes must name the receiver.

Examples:
  confman hook set deploys https://ci.example.org/confman --namespace payments --action 'change.*'
  confman hook test deploys
  confman hook show deploys
  confman hook list
  confman hook skip deploys
  confman hook rotate deploys
  confman hook delete deploys

Exit codes: 0 success, 1 not found, 2 usage, 3 refused (test: not delivered), 4 unavailable (nothing was changed),
5 outcome unknown.";

#[derive(Subcommand)]
enum Command {
    /// List the hooks. The table shows only the host of each URL.
    List {
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Show a hook with its position and the last responses of its receiver.
    Show(Named),
    /// Create a hook, or replace all its settings. The secret of a new hook is printed only once.
    Set {
        /// The name of the hook.
        name: String,
        /// The receiver.
        url: String,
        /// Send only events of this namespace and of those below it [default: all].
        #[arg(long, short, value_name = "NAMESPACE")]
        namespace: Option<String>,
        /// Send only this action, like change.publish or change.*. Can be repeated [default: all].
        #[arg(long = "action", value_name = "ACTION")]
        actions: Vec<String>,
        /// The form of the messages.
        #[arg(long, value_name = "FORMAT", value_enum, default_value = "json")]
        format: HookFormat,
        /// Include the values of entries.
        #[arg(long)]
        values: bool,
        /// Also send the events of what the namespace and those below it inherit.
        #[arg(long)]
        effective: bool,
        /// Remove an earlier --namespace or --action without a question, if you omit it.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        connection: ConnectionOptions,
    },
    /// Send one message to the receiver.
    Test(Named),
    /// Give up a message that fails, and continue with the next one.
    Skip {
        #[command(flatten)]
        hook: Named,
        /// The revision of the message [default: that of the last failure].
        #[arg(long, value_name = "REVISION")]
        revision: Option<String>,
    },
    /// Give a hook a new signing secret, which is printed only once.
    Rotate {
        #[command(flatten)]
        hook: Named,
        /// How long messages also have the signature of the old secret.
        #[arg(long, value_name = "DURATION", default_value = "24h")]
        keep_old: String,
    },
    /// Delete a hook.
    Delete(Named),
}

#[derive(clap::Args)]
struct Named {
    /// The name of the hook.
    name: String,
    #[command(flatten)]
    connection: ConnectionOptions,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.command {
        Command::List { connection } => {
            let heading = &["NAME", "HOST", "NAMESPACE", "ACTIONS", "FORMAT", "STATE"];
            let mut listing = Listing::new(connection.format()?, heading);
            connection.run_linearizable(async |client| {
                listing.print_pages(client.resources::<Hook>(), None, row, Failure::from).await
            })?;
            listing.end()
        }
        Command::Show(Named { name, connection }) => {
            let format = connection.format()?;
            let hook = connection.run_linearizable(async |client| Ok(client.resource::<Hook>(name).await?))?;
            let hook = hook.ok_or_else(|| not_found(name))?;
            output::print_result(format, &hook, &describe(&hook))
        }
        Command::Set { name, url, namespace, actions, format, values, effective, yes, connection } => {
            if let Some(old) = connection.run_linearizable(async |client| Ok(client.resource::<Hook>(name).await?))? {
                let limits = [
                    ("--namespace", old.namespace.is_some() && namespace.is_none()),
                    ("--action", !old.actions.is_empty() && actions.is_empty()),
                ];
                output::confirm_lost_limits(&limits, *yes)?;
            }
            let (url, namespace, actions) = (url.clone(), namespace.clone(), actions.clone());
            let request = SetHookRequest {
                url,
                namespace,
                actions,
                format: *format,
                values: *values,
                effective: Some(*effective),
            };
            let format = connection.format()?;
            let hook = connection.run_linearizable(async |client| Ok(client.put_hook(name, &request).await?))?;
            let text = match &hook.secret {
                Some(secret) => {
                    output::note("save the secret now: it is not shown again");
                    format!("created hook {name}: revision {}\nsecret {secret}\n", hook.revision)
                }
                None => format!("updated hook {name}: revision {}\n", hook.revision),
            };
            output::print_result(format, &hook, &text)
        }
        Command::Test(Named { name, connection }) => {
            let format = connection.format()?;
            let response = connection
                .run_within(TEST_TIMEOUT, async |client| client.test_hook(name).await.map_err(Failure::of_resource))?;
            if response.delivered {
                return output::print_result(format, &response, &format!("{}\n", outcome(&response)));
            }
            if format == Format::Json {
                output::print_json(&response)?;
            }
            Err(Failure::refused(outcome(&response)))
        }
        Command::Skip { hook: Named { name, connection }, revision } => {
            let format = connection.format()?;
            let hook = connection.run_change(async |client| {
                client.skip_hook_message(name, revision.as_deref()).await.map(summary).map_err(Failure::of_resource)
            })?;
            output::print_result(
                format,
                &hook,
                &format!("skipped a message of hook {name}: it is now at {}\n", hook.position),
            )
        }
        Command::Rotate { hook: Named { name, connection }, keep_old } => {
            let format = connection.format()?;
            let hook = connection.run_change(async |client| {
                client.rotate_hook_secret(name, keep_old).await.map(summary).map_err(Failure::of_resource)
            })?;
            output::note(&format!("save the secret now: it is not shown again. The old one signs too for {keep_old}"));
            output::print_result(format, &hook, &format!("secret {}\n", hook.secret.as_deref().unwrap_or_default()))
        }
        Command::Delete(Named { name, connection }) => {
            let format = connection.format()?;
            let deleted = connection.run_change(async |client| Ok(client.delete_resource::<Hook>(name).await?))?;
            let revision = deleted.ok_or_else(|| not_found(name))?.revision;
            let text = format!("deleted hook {name}: revision {revision}\n");
            output::print_result(format, &json!({ "name": name, "revision": revision }), &text)
        }
    }
}

/// The members that `skip` and `rotate` print.
fn summary(hook: Hook) -> Hook {
    Hook { effective: None, ..hook }
}

fn not_found(name: &str) -> Failure {
    Failure::not_found(format!("hook not found: {name}"))
}

/// The host and port of a URL. The rest can be a credential.
fn host(url: &str) -> String {
    let Ok(uri) = url.parse::<http::Uri>() else { return String::new() };
    let port = uri.port().map_or(String::new(), |port| format!(":{port}"));
    format!("{}{port}", uri.host().unwrap_or_default())
}

fn state(hook: &Hook) -> &'static str {
    match hook.responses.first() {
        _ if hook.paused => "paused",
        Some(last) if !last.delivered => "failing",
        _ => "active",
    }
}

fn actions(hook: &Hook) -> String {
    if hook.actions.is_empty() { "*".to_owned() } else { hook.actions.join(", ") }
}

fn outcome(response: &HookResponse) -> String {
    let status = response.status.map(|status| format!(": status {status}")).unwrap_or_default();
    let error = response.error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
    format!("{}{status}{error}", if response.delivered { "delivered" } else { "not delivered" })
}

fn row(hook: Hook) -> Vec<Cell> {
    let (namespace, actions) = (hook.namespace.as_deref().unwrap_or("*"), actions(&hook));
    let cells = [hook.name.as_str(), &host(&hook.url), namespace, &actions, hook.format.as_str(), state(&hook)];
    cells.map(plain).to_vec()
}

fn describe(hook: &Hook) -> String {
    let mut fields = vec![
        ("hook", hook.name.clone()),
        ("state", state(hook).to_owned()),
        ("url", hook.url.clone()),
        ("namespace", hook.namespace.as_deref().unwrap_or("*").to_owned()),
        ("actions", actions(hook)),
        ("format", hook.format.as_str().to_owned()),
        ("values", if hook.values { "yes" } else { "no" }.to_owned()),
        ("effective", if hook.effective.is_some() { "yes" } else { "no" }.to_owned()),
        ("position", hook.position.clone()),
        ("lag", hook.lag.map_or("unknown".to_owned(), |lag| lag.to_string())),
        ("updated", format!("{} by {}", hook.updated_at, hook.updated_by)),
    ];
    for response in &hook.responses {
        fields
            .push(("response", format!("{} revision {} {}", response.timestamp, response.revision, outcome(response))));
    }
    let lines: Vec<String> = fields.iter().map(|(name, value)| format!("{name:<11}{value}\n")).collect();
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_has_no_credential() {
        for url in ["https://a.example:8/secret", "https://a.example:8?secret", "http://u:secret@a.example:8/x@y"] {
            assert_eq!(host(url), "a.example:8");
        }
    }
}
