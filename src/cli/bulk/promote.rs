//! `confman promote`: copies the entries of one environment to the next.

use confman_core::wire::PlanPromotion;
use confman_plans::plan::{Goal, Pace, kind};

use super::plan::{self, PlanOptions};
use crate::connection::ConnectionOptions;
use crate::namespaces::below;
use crate::review::change::ReviewOptions;
use crate::review::staged::Purpose;
use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The namespace to copy from.
    from: String,
    /// The namespace to copy to.
    to: String,
    /// Only these keys [default: all, except secrets].
    keys: Vec<String>,
    /// Also delete the entries that the first namespace does not have.
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    plan: PlanOptions,
    #[command(flatten)]
    review: ReviewOptions,
    #[command(flatten)]
    connection: ConnectionOptions,
}

const EXAMPLES: &str = "\
Shows the old and the new values, asks on a terminal, and writes one transaction. That fails if somebody has changed
the second namespace in the meantime. Where a policy wants approvals, it creates a draft instead. Inherited entries are
not copied. Entries with the label promote:never on either side are skipped, and so are secrets that you do not name,
also if they are inherited.

Examples:
  confman promote staging/shop prod/shop --dry-run
  confman promote staging/shop prod/shop
  confman promote staging/shop prod/shop timeout retries

Exit codes: 0 success, 1 not found, cancelled or aborted, 2 usage, 3 refused, 4 unavailable, 5 outcome unknown.";

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { from, to, keys, prune, plan: options, review, connection } = arguments;
    let format = connection.format()?;
    if from == to {
        return Err(Failure::invalid(format!("both namespaces are {from}")));
    }
    let promotion = PlanPromotion { from: from.clone(), keys: keys.clone(), secrets: keys.clone(), prune: *prune };
    connection.run_linearizable(async |client| {
        let plan = plan::make(&client, Goal::Promotion(to.clone(), promotion), Pace::Atomic).await;
        let plan = below::note_if_missing(&client, from, plan).await?;
        if plan.is_empty() {
            below::note(&client, from).await;
        }
        let reason = format!("Promote {from} to {to}");
        let made = plan::carry_out(&client, &plan, (options, review, format), &reason, Purpose::NewValues).await;
        if plan.notes.skipped.iter().any(|note| note.kind == kind::SECRET) {
            output::note("name the key of a secret to include it");
        }
        plan::report(&plan, &made?, format, to, &format!("promoted {from} to {to}"))
    })
}
