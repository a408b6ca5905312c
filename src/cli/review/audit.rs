//! `confman audit`.

use crate::cli::Failure;
use crate::cli::connection::ReadOptions;
use crate::cli::output::{Listing, plain};
use crate::wire::AuditEvent;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(in crate::cli) struct Arguments {
    /// The namespace [default: all that the key may read, which requires an admin key].
    namespace: Option<String>,
    /// Also show the events of ancestors that have changed what the namespace inherits.
    #[arg(long, requires = "namespace")]
    effective: bool,
    /// Maximum number of events to show, newest first [default: all].
    #[arg(long, value_name = "NUMBER")]
    limit: Option<usize>,
    #[command(flatten)]
    options: ReadOptions,
}

const EXAMPLES: &str = "\
Lists changes, newest first: time, action, namespace, key, actor, revision. JSON output also has the values, their
digests and the hash chain.

Examples:
  confman audit payments
  confman audit --limit 20
  confman audit payments --output json

Exit codes: 0 success, 2 usage, 3 refused, 4 unavailable.";

pub(in crate::cli) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { namespace, effective, limit, options } = arguments;
    let mut listing = Listing::new(options.format()?, &["TIME", "ACTION", "NAMESPACE", "KEY", "ACTOR", "REVISION"]);
    let row = |event: AuditEvent| {
        let key = event.key.unwrap_or_default();
        [event.timestamp, event.action, event.namespace, key, event.actor, event.revision].map(plain).to_vec()
    };
    options.run(async |client| {
        let pages = match namespace.as_deref() {
            Some(heir) if *effective => client.effective_audit(heir),
            namespace => client.audit(namespace),
        };
        listing.print_pages(pages?, *limit, row, Failure::from).await
    })?;
    listing.end()
}
