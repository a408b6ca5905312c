//! `confman watch`.

use std::pin::pin;

use confman_client::{Client, Error, Watch};
use confman_core::wire::{WatchAction, WatchEvent, WatchMessage};
use futures_util::future::{Either, select};

use super::feed::RECOVERED;
use crate::Failure;
use crate::connection::{ConnectionOptions, Format};
use crate::entries::{for_output, inheriting};
use crate::namespaces::below;
use crate::output::{self, Screen, plain};
use crate::signals::{self, Signals};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The namespace [default: all].
    namespace: Option<String>,
    /// Watch only keys with this prefix.
    #[arg(long, value_name = "PREFIX", default_value = "")]
    prefix: String,
    /// Start after this revision, like 5:42 [default: now].
    #[arg(long, value_name = "REVISION")]
    from: Option<String>,
    /// Leave out what the namespace inherits.
    #[arg(long)]
    own: bool,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Prints a line for each change: revision, action (set, secret or deleted), namespace, key and value, separated by tabs. With
--output json, prints a line for each revision, with the old and the new state of each entry. Each change is printed
once and in order, even if nodes fail. Stop with Ctrl-C: it prints the revision to resume with. In a watch of several
Raft groups, that is a revision of each, which lines of JSON also have as position.

Examples:
  confman watch payments
  confman watch payments --prefix db. --from 5:42
  confman watch -o json | jq -r '.events[].key'

Exit codes: 0 stopped, 2 usage, 3 refused, 4 unavailable at the start (later it waits for a node), 6 the requested
history is no longer kept.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { namespace, prefix, from, own, connection } = arguments;
    let format = connection.format()?;
    connection.run(async |client| {
        let mut signals = Signals::catch().map_err(signals::unhandled)?;
        let client = for_output(inheriting(client, *own), format);
        let began = pin!(async {
            let watch = client.watch(namespace.as_deref(), prefix, from.as_deref()).await;
            if let (Ok(_), Some(namespace)) = (&watch, namespace) {
                below::note(&client, namespace).await;
            }
            watch
        });
        let mut watch = match select(began, pin!(signals.next_stop())).await {
            Either::Left((watch, _)) => watch.map_err(watch_failure)?.reporting_outages(),
            Either::Right(_) => return Ok(()),
        };
        let (signal, closed) = (pin!(signals.next_stop()), pin!(output::closed()));
        let by_signal = match select(pin!(print(&client, &mut watch, format)), select(signal, closed)).await {
            Either::Left((Err(failure), _)) => return Err(failure),
            Either::Right((end, _)) => matches!(end, Either::Left(_)),
        };
        if by_signal {
            output::remark(&format!("resume with: --from {}", watch.position()));
        }
        Ok(())
    })
}

/// A line of JSON.
#[derive(serde::Serialize)]
struct Line<'a> {
    #[serde(flatten)]
    message: WatchMessage,
    /// Where to resume, if the revision does not say that.
    #[serde(skip_serializing_if = "Option::is_none")]
    position: Option<&'a str>,
}

/// Prints changes until an error occurs.
async fn print(client: &Client, watch: &mut Watch, format: Format) -> Result<std::convert::Infallible, Failure> {
    let mut is_reported = client.take_staleness().inspect(|it| output::remark(&it.to_string())).is_some();
    loop {
        // A message that was received earlier says nothing new about the nodes.
        let polls = watch.is_drained();
        let (message, warning) = match (watch.step().await, client.take_staleness()) {
            (Ok(message), staleness) => (message, staleness.map(|staleness| staleness.to_string())),
            (Err(Error::Unavailable { why }), _) => {
                (None, Some(format!("no node responds, waiting to resume after {}: {why}", watch.position())))
            }
            (Err(error), _) => return Err(watch_failure(error)),
        };
        // An outage has one line at its start, and one at its end.
        if warning.is_some() != is_reported && (warning.is_some() || polls) {
            is_reported = warning.is_some();
            output::remark(warning.as_deref().unwrap_or(RECOVERED));
        }
        match message {
            Some(message) if format == Format::Json => {
                let position = Some(watch.position()).filter(|position| position.contains(','));
                output::print_json(&Line { message, position })?;
            }
            Some(message) => output::print(&table(message))?,
            None => {}
        }
    }
}

fn watch_failure(error: Error) -> Failure {
    let is_compacted = error.oldest().is_some();
    let failure = Failure::from(error);
    if !is_compacted {
        return failure;
    }
    failure.advise("Start a new watch without --from, then read the current entries with `confman list`")
}

fn table(message: WatchMessage) -> String {
    let row = |event: WatchEvent| {
        let action = match event.action {
            WatchAction::Set if event.entry.as_ref().is_some_and(|entry| entry.masked) => "secret",
            WatchAction::Set => "set",
            WatchAction::Delete => "deleted",
        };
        let value = event.entry.map(|entry| entry.value).unwrap_or_default();
        [event.revision, action.to_owned(), event.namespace, event.key, value].map(plain).to_vec()
    };
    Screen::stdout().table(&[], &message.events.into_iter().map(row).collect::<Vec<_>>())
}
