//! `confman search`.

use confman_core::wire::SearchItem;

use crate::Failure;
use crate::connection::ReadOptions;
use crate::output::{Listing, plain};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The text. No character has a special meaning.
    text: String,
    /// Maximum number of entries to show [default: all].
    #[arg(long, value_name = "NUMBER")]
    limit: Option<usize>,
    #[command(flatten)]
    options: ReadOptions,
}

const EXAMPLES: &str = "\
Finds a text in the keys and values of all namespaces that your key may read, ignoring case. Prints namespace, key, and
the matching part of the value. The values of secrets are not searched.

Examples:
  confman search db-1.example.org
  confman search timeout --output json

Exit codes: 0 success (also without a match), 2 usage, 3 refused, 4 unavailable.";

pub(crate) fn run(Arguments { text, limit, options }: &Arguments) -> Result<(), Failure> {
    let mut listing = Listing::new(options.format()?, &["NAMESPACE", "KEY", "MATCH"]);
    let row = |item: SearchItem| [item.namespace, item.key, item.matching].map(plain).to_vec();
    options.run(async |client| listing.print_pages(client.search(text), *limit, row, Failure::from).await)?;
    listing.end()
}
