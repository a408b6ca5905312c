//! `confman instances`: who runs which values.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_client::{Client, Error};
use confman_core::config::format_duration;
use confman_core::wire::{Instance, InstanceList, InstanceStatus};
use tokio::time::{Instant, sleep, timeout};

use crate::connection::{ConnectionOptions, Format};
use crate::output::{self, Cell, Screen, Tone, one_line, plain};
use crate::{Failure, namespaces};

const WAIT_DEFAULT: Duration = Duration::from_secs(5 * 60);
const PAUSE: Duration = Duration::from_millis(500);
/// By then, the instances of a node that does not respond have moved to others.
const MOVED_AFTER: Duration = Duration::from_secs(10);
/// The number of keys that are named.
const KEYS_NAMED_MAX: usize = 5;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The namespace.
    namespace: String,
    /// Wait until all instances that report are current. Fails on a rejection, or after --timeout [default: 5m].
    #[arg(long)]
    wait: bool,
    /// The number of instances that must be current.
    #[arg(long, value_name = "COUNT", requires = "wait", default_value_t = 1)]
    min: usize,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
An instance is a live view, or `confman run` or `confman render` with --watch. It is current, outdated, rejected, silent
(no report for 30 s) or left. It is also outdated while it has values that it runs only after a restart. Nodes
forget it after ten minutes.

Examples:
  confman instances shop/prod
  confman instances shop/prod --wait --min 20 --timeout 2m

Exit codes: 0 success, 1 namespace not found, or with --wait a rejection or the timeout, 2 usage, 3 refused,
4 unavailable.";

pub(crate) fn run(Arguments { namespace, wait, min, connection }: &Arguments) -> Result<(), Failure> {
    let (format, limit) = (connection.format()?, connection.endpoints(WAIT_DEFAULT)?.timeout);
    let (list, outcome) = connection.run_linearizable(async |client| {
        let mut list = client.instances(namespace).await?;
        if list.items.is_empty() {
            namespaces::below::note(&client, namespace).await;
        }
        if list.items.is_empty() && client.namespace(namespace).await?.is_none() {
            return Err(namespaces::not_found(namespace));
        }
        let outcome =
            if *wait { timeout(limit, until_current(&client, namespace, *min, &mut list)).await } else { Ok(Ok(())) };
        Ok((list, outcome))
    })?;
    // A closed pipe must not turn the exit code into 0.
    let mut out = output::ProgressLines::new();
    match format {
        Format::Json => out.print(&format!("{}\n", serde_json::json!(list))),
        Format::Text => out.print_painted(&table(&list.items)),
    }
    if format == Format::Text {
        out.print(&format!("{}\n", summary(&list.items)));
    }
    out.finish()?;
    list.unreachable
        .iter()
        .for_each(|node| output::note(&format!("node {node} does not respond: its reports are missing")));
    outcome.unwrap_or_else(|_| {
        let (limit, summary) = (format_duration(limit), summary(&list.items));
        Err(Failure::failed(format!("timed out after {limit}: {summary}. All must be current, and at least {min}")))
    })
}

/// Leaves the last list in `list`.
async fn until_current(client: &Client, namespace: &str, min: usize, list: &mut InstanceList) -> Result<(), Failure> {
    let (mut unreachable, mut since) = (Vec::new(), None);
    loop {
        if unreachable != list.unreachable {
            (unreachable, since) = (list.unreachable.clone(), Some(Instant::now()));
        }
        let count = |status| list.items.iter().filter(|it| it.status == status).count();
        let is_complete = since.is_none_or(|since| since.elapsed() >= MOVED_AFTER);
        if count(InstanceStatus::Rejected) > 0 {
            return Err(Failure::failed(format!("an instance has rejected its values: {}", summary(&list.items))));
        } else if is_complete && count(InstanceStatus::Outdated) == 0 && count(InstanceStatus::Current) >= min {
            return Ok(());
        }
        *list = loop {
            sleep(PAUSE).await;
            match client.instances(namespace).await {
                Err(Error::Unavailable { why }) => output::note(&format!("still trying: {why}")),
                read => break read?,
            }
        };
    }
}

fn table(instances: &[Instance]) -> String {
    let heading: &[&str] = &["NAME", "PRINCIPAL", "PROCESSES", "LABELS", "REVISION", "STATUS", "DETAIL"];
    Screen::stdout().table(if instances.is_empty() { &[] } else { heading }, &Vec::from_iter(instances.iter().map(row)))
}

fn row(instance: &Instance) -> Vec<Cell> {
    let Instance { name, principal, processes, labels, revision, status, rollout, .. } = instance.clone();
    let labels = Vec::from_iter(labels.iter().map(|(name, value)| format!("{name}={value}"))).join(",");
    let tone = match status {
        _ if instance.fails_requests || instance.crashed => Tone::Bad,
        InstanceStatus::Current => Tone::Good,
        InstanceStatus::Rejected => Tone::Bad,
        _ => Tone::Plain,
    };
    let failing = instance.fails_requests.then(|| "nearly all requests fail".to_owned());
    let restart = restart_keys([instance]).map(|keys| format!("needs a restart: {keys}"));
    let problems: Vec<_> = failing.into_iter().chain(restart).collect();
    let alarm = (!problems.is_empty()).then(|| problems.join("; "));
    let canary = rollout.as_ref().filter(|_| processes > 0).map(|rollout| format!("canary of the rollout {rollout}"));
    let crash = instance.crashed.then(|| match &rollout {
        Some(rollout) => format!("crashed on the values of the rollout {rollout}: see its log"),
        None => "crashed: see its log".to_owned(),
    });
    let detail = rejection(instance).or(crash).or(alarm).or(canary);
    let first = [name, principal, processes.to_string(), labels, revision.unwrap_or_default()].map(plain);
    first.into_iter().chain([(status.as_str().to_owned(), tone), plain(detail.unwrap_or_default())]).collect()
}

/// Like `pool.size: invalid value`.
pub(crate) fn rejection(instance: &Instance) -> Option<String> {
    let rejected = instance.rejected.as_ref()?;
    Some(rejected.key.as_ref().map_or(rejected.error.clone(), |key| format!("{key}: {}", rejected.error)))
}

/// The keys for which these instances need a restart, like `db.url, listen`.
pub(crate) fn restart_keys<'a>(instances: impl IntoIterator<Item = &'a Instance>) -> Option<String> {
    let keys = BTreeSet::from_iter(instances.into_iter().flat_map(|it| &it.needs_restart));
    let keys = Vec::from_iter(keys.into_iter().map(|key| one_line(key)));
    (!keys.is_empty()).then(|| output::some_of(&keys, KEYS_NAMED_MAX))
}

/// Like `47 current, 2 outdated, 1 rejected: pool.size`.
fn summary(instances: &[Instance]) -> String {
    let mut counts = BTreeMap::<InstanceStatus, usize>::new();
    instances.iter().for_each(|it| *counts.entry(it.status).or_default() += 1);
    let keys = BTreeSet::from_iter(instances.iter().filter_map(|it| it.rejected.as_ref()?.key.as_deref()));
    let keys = Vec::from_iter(keys.into_iter().take(KEYS_NAMED_MAX).map(one_line)).join(" ");
    let part = |(status, count): (InstanceStatus, usize)| match status {
        InstanceStatus::Rejected if !keys.is_empty() => format!("{count} rejected: {keys}"),
        _ => format!("{count} {}", status.as_str()),
    };
    if counts.is_empty() {
        "no instance reports".to_owned()
    } else {
        let failing = instances.iter().filter(|it| it.fails_requests).count();
        let failing = if failing > 0 { format!("; {failing} failing nearly all requests") } else { String::new() };
        let waiting = instances.iter().filter(|it| !it.needs_restart.is_empty()).count();
        let waiting = restart_keys(instances).map(|keys| format!("; {waiting} in need of a restart: {keys}"));
        Vec::from_iter(counts.into_iter().map(part)).join(", ") + &failing + &waiting.unwrap_or_default()
    }
}
