//! `confman audit`.

use confman_client::{Error, Pages};
use confman_core::wire::{AuditEvent, Slug};

use crate::Failure;
use crate::connection::ReadOptions;
use crate::namespaces::below;
use crate::output::{self, Cell, Listing, Screen, plain};
use crate::terminal::times;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The namespace, without those below it [default: all that the key may read, which requires an admin key].
    namespace: Option<String>,
    /// Also show the events of ancestors that have changed what the namespace inherits.
    #[arg(long, requires = "namespace")]
    effective: bool,
    /// Maximum number of events to show, newest first [default: all].
    #[arg(long, value_name = "NUMBER")]
    limit: Option<usize>,
    #[command(flatten)]
    filters: Filters,
    #[command(flatten)]
    options: ReadOptions,
}

#[derive(clap::Args)]
#[command(next_help_heading = "Filters")]
struct Filters {
    /// Only actors that contain this text, ignoring case.
    #[arg(long, value_name = "TEXT")]
    actor: Option<String>,
    /// Only keys that contain this text, ignoring case. (--key is your API key.)
    #[arg(long, value_name = "TEXT")]
    entry: Option<String>,
    /// Only this action, like config.set, or all of a kind, like config.
    #[arg(long, value_name = "ACTION")]
    action: Option<String>,
    /// Only writes with which an admin has overridden a policy.
    #[arg(long = "override")]
    only_overrides: bool,
    /// Only the writes of one command, like a large import.
    #[arg(long, value_name = "ID")]
    series: Option<String>,
    /// Only events at or after this time, like 1h or 'today 19:16'.
    #[arg(long, value_name = "TIME", value_parser = times::past)]
    since: Option<String>,
    /// Only events at or before this time.
    #[arg(long, value_name = "TIME", value_parser = times::end_of_period)]
    until: Option<String>,
}

impl Filters {
    fn is_any_set(&self) -> bool {
        let texts = [&self.actor, &self.entry, &self.action, &self.series, &self.since, &self.until];
        self.only_overrides || texts.iter().any(|text| text.is_some())
    }

    fn apply(&self, pages: Pages<AuditEvent>) -> Pages<AuditEvent> {
        pages
            .with_filter("actor", self.actor.as_deref())
            .with_filter("key", self.entry.as_deref())
            .with_filter("action", self.action.as_deref())
            .with_filter("override", self.only_overrides.then_some("true"))
            .with_filter("series", self.series.as_deref())
            .with_filter("since", self.since.as_deref())
            .with_filter("until", self.until.as_deref())
    }
}

const EXAMPLES: &str = "\
Lists changes, newest first: time, action, namespace, key, actor, revision. A terminal also shows the series, and the
reason of an override. JSON output has those, the values, their digests and the hash chain.

Examples:
  confman audit payments
  confman audit --limit 20
  confman audit payments --since 1h --actor alice --entry db.
  confman audit payments --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { namespace, effective, limit, filters, options } = arguments;
    let mut listing = Listing::new(options.format()?, &["TIME", "ACTION", "NAMESPACE", "KEY", "ACTOR", "REVISION"]);
    options.run(async |client| {
        let pages = match namespace.as_deref() {
            Some(descendant) if *effective => client.effective_audit(descendant),
            namespace => client.audit(namespace),
        };
        listing.show_names("ACTOR", &client);
        listing.print_pages(filters.apply(pages?), *limit, row, with_advice).await?;
        if listing.is_empty && filters.is_any_set() {
            output::note("no event matches the filters");
        }
        // A person could also take a few events of the namespace itself for all.
        if let Some(namespace) = namespace
            && (listing.is_empty || Screen::stdout().is_terminal())
        {
            below::note(&client, namespace).await;
        }
        Ok(())
    })?;
    listing.end()
}

fn row(event: AuditEvent) -> Vec<Cell> {
    let key = event.key.unwrap_or_default();
    let cells = [event.timestamp, event.action, event.namespace, key, event.actor, event.revision];
    // Scripts know the columns of a pipe.
    if !Screen::stdout().is_terminal() {
        return cells.map(plain).to_vec();
    }
    let series = event.series.map(|series| format!("series {series}"));
    let reason = event.override_reason.map(|reason| format!("override: \"{reason}\""));
    cells.into_iter().chain(series).chain(reason).map(plain).collect()
}

fn with_advice(error: Error) -> Failure {
    let is_forbidden = error.slug() == Some(Slug::Forbidden);
    let is_unknown_key = matches!(&error, Error::Refused(refusal) if refusal.status == 401);
    let mut failure = Failure::from(error);
    if is_forbidden {
        return failure.advise("`confman recent` shows what has changed in all namespaces that your key may read");
    }
    if is_unknown_key && let Some(advice) = &mut failure.advice {
        advice.push_str(". To filter by the key of an entry, use --entry");
    }
    failure
}
