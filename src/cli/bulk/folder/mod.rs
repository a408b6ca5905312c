//! A folder with a file for each namespace: `confman pull` writes it, and `confman apply` makes the cluster match it.
//!
//! | file | contents |
//! |---|---|
//! | `layout.rs` | which file belongs to which namespace |
//! | `file.rs` | a file as `apply` needs it |
//! | `pull.rs`, `apply.rs` | the commands |
//! | `plan.rs`, `report.rs` | what differs between files and cluster; that as text, Markdown and JSON |
//! | `checks.rs` | schemas, quotas and dry runs, before anything is written |
//! | `proposal.rs` | the change that holds a plan for review |

mod apply;
mod checks;
mod file;
mod layout;
mod plan;
mod proposal;
mod pull;
mod report;

pub(in crate::cli) use self::apply::{Apply, apply};
pub(in crate::cli) use self::pull::{Pull, pull};
use crate::cli::Failure;

/// The number of namespaces that are read at the same time.
const READS_MAX: usize = 8;
/// The maximum number of problems that an error lists.
const PROBLEMS_SHOWN: usize = 50;

/// Fails if there are problems. `kind` gives the exit code.
fn refuse_any(mut problems: Vec<String>, kind: fn(String) -> Failure) -> Result<(), Failure> {
    if problems.is_empty() {
        return Ok(());
    }
    if let more @ 1.. = problems.len().saturating_sub(PROBLEMS_SHOWN) {
        problems.truncate(PROBLEMS_SHOWN);
        problems.push(format!("and {more} more"));
    }
    Err(kind(problems.join("\n")).advise("Nothing was written"))
}

#[cfg(test)]
mod tests;
