//! `confman erase`.

use crate::Failure;
use crate::connection::WriteOptions;
use crate::terminal::output;

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The namespace.
    namespace: String,
    /// The key.
    key: String,
    /// Do not ask. Without a terminal, this is required.
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    options: WriteOptions,
}

const EXAMPLES: &str = "\
Removes all earlier values from the history, the audit log, changes and the files of all nodes. The current value stays,
so replace it first. Afterwards, the namespace cannot be read or rolled back as a whole at a time when it had such a
value. Requires the role admin.

Examples:
  confman set payments db.password --secret
  confman erase payments db.password

Exit codes: 0 success, 1 not found or cancelled, 2 usage, 3 refused, 4 unavailable (run it again), 5 outcome unknown.";

pub(crate) fn run(Arguments { namespace, key, yes, options }: &Arguments) -> Result<(), Failure> {
    let format = options.format()?;
    let erase = |is_dry_run| {
        options.run(async |client| client.erase(namespace, key, is_dry_run).await.map_err(Failure::of_resource))
    };
    erase(true)?.warnings.iter().for_each(|warning| output::note(warning));
    output::confirm_loss(&format!("Erase all earlier values of {namespace}/{key} for good?"), *yes)?;
    let erasure = erase(false)?;
    let text = format!("erased the earlier values of {namespace}/{key}: revision {}\n", erasure.revision);
    output::print_result(format, &erasure, &text)
}
