//! `confman txn`.

use confman_client::Client;
use confman_core::wire::{self, TxnOutcome, TxnRequest};

use super::warnings::Warnings;
use crate::bulk::plan::consent::WarningOptions;
use crate::connection::{Format, WriteOptions};
use crate::input::InputOptions;
use crate::review::change::{self, ReviewOptions};
use crate::review::staged;
use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A file with the transaction in JSON, or - for standard input.
    file: String,
    #[command(flatten)]
    input: InputOptions,
    #[command(flatten)]
    warnings: WarningOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    options: WriteOptions,
}

const EXAMPLES: &str = "\
Applies several changes at one revision, or none if a comparison fails. A comparison has the
expected revision of an entry, or null if the entry must not exist:
  {\"compare\":[{\"namespace\":\"payments\",\"key\":\"a\",\"revision\":\"5:42\"}],\"ops\":[...]}

Examples:
  confman txn change.json
  echo '{\"ops\":[{\"set\":{\"namespace\":\"payments\",\"key\":\"a\",\"value\":\"1\"}},
                {\"delete\":{\"namespace\":\"payments\",\"key\":\"b\"}}]}' | confman txn -

Exit codes: 0 success, 1 rollout aborted, 2 usage, 3 refused (for example, a comparison failed), 4 unavailable
(nothing was changed), 5 outcome unknown (read the entries before you try again).";

/// Reads a transaction from a file, or from standard input if the name is `-`.
pub(crate) fn read(file: &str, input: &InputOptions) -> Result<TxnRequest, Failure> {
    let text = match file {
        "-" => input.stdin_of_request()?,
        file => input.file(file.as_ref()).map_err(|error| Failure::invalid(format!("cannot read {file}: {error}")))?,
    };
    wire::from_json(&text).map_err(|error| {
        Failure::invalid(format!("invalid transaction in {file}: {error}")).advise("See `confman txn --help`")
    })
}

/// Fails unless the warnings allow the transaction. Returns those that are not printed yet.
async fn check(client: &Client, txn: &mut TxnRequest, options: &WarningOptions) -> Result<Warnings, Failure> {
    let warnings = Warnings::after_offer(client, &mut txn.ops, options).await?;
    warnings.pass(options, Some("Add \"secret\":true to store a value encrypted"))
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { file, input, warnings, review, options } = arguments;
    let format = options.format()?;
    let mut txn = read(file, input)?;
    if let Some(reason) = &review.propose {
        let draft = options.run(async move |client| {
            let warnings = check(&client, &mut txn, warnings).await?;
            let draft = change::propose(&client, review, reason, txn).await?;
            warnings.print();
            Ok(draft)
        })?;
        return change::print_created(format, &draft);
    }
    let response = options.run(async |client| {
        let warnings = check(&client, &mut txn, warnings).await?;
        let response = staged::unless_required(review.writer(client).txn(&txn).await)?;
        warnings.print();
        Ok(response)
    })?;
    let response = match response {
        Some(response) => response,
        None => staged::run(options, txn)?.response(),
    };
    if matches!(format, Format::Json) {
        return output::print_json(&response);
    }
    let mut text = String::new();
    for result in &response.results {
        let action = match result.outcome {
            TxnOutcome::Created => "created",
            TxnOutcome::Set => "updated",
            TxnOutcome::Deleted => "deleted",
            TxnOutcome::Absent => "not found:",
        };
        let version = result.version.map(|version| format!(": version {version}")).unwrap_or_default();
        text.push_str(&format!("{action} {}/{}{version}\n", result.namespace, result.key));
    }
    output::print(&(text + &format!("revision {}\n", response.revision)))
}
