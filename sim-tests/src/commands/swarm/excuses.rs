//! The part of a swarm's table that says which responses were not computed.

use std::fmt::{self, Write as _};

use crate::commands::columns::grouped;
use crate::exemptions::{Counts, Gap, TABLE};

/// A small swarm may have this many excuses of a row beyond its limit.
const CHANCE: u64 = 3;

/// Each row for responses, with the number that it has excused, and the most that it may.
fn uses(counts: &Counts) -> impl Iterator<Item = (&'static str, u64, u64)> {
    TABLE.iter().filter_map(|row| {
        let Gap::Responses { of, per_100k_max } = row.gap else { return None };
        let cases: u64 = counts.0.iter().filter(|(kind, _)| kind.starts_with(of)).map(|(_, cases)| cases.all).sum();
        Some((row.name, counts.of_row(row), CHANCE + cases * per_100k_max / 100_000))
    })
}

/// The rows that have excused more responses than they may.
pub fn overused(counts: &Counts) -> Vec<&'static str> {
    uses(counts).filter(|(_, excused, limit)| excused > limit).map(|(name, ..)| name).collect()
}

/// Writes how many responses each row has excused.
pub fn write(text: &mut String, counts: &Counts) -> fmt::Result {
    if counts.0.is_empty() {
        return Ok(());
    }
    let all = counts.0.values().map(|cases| cases.all).sum();
    let excused = counts.0.values().map(|cases| cases.excused).sum();
    writeln!(text, "  excused    {} of {} responses, by the rows of exemptions.rs:", grouped(excused), grouped(all))?;
    for (name, excused, limit) in uses(counts) {
        writeln!(text, "  {:>10}  {name}, of at most {}", grouped(excused), grouped(limit))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exemptions::Exemption;

    #[test]
    fn a_row_is_overused_beyond_its_share_of_its_kind_in_all_runs() {
        let mut run = Counts::default();
        for _ in 0..98 {
            run.count("harmless rollout".to_owned(), &[].into());
            run.count("read Entry".to_owned(), &[].into());
        }
        for _ in 0..2 {
            run.count("harmless rollout".to_owned(), &[Exemption::FalseAlarm].into());
        }
        let mut counts = Counts::default();
        (0..3).for_each(|_| counts.add(&run));
        let mut text = String::new();
        write(&mut text, &counts).unwrap();
        assert!(text.contains(" 6  FalseAlarm, of at most 6\n") && overused(&counts).is_empty(), "{text}");
        counts.add(&run);
        assert_eq!(overused(&counts), ["FalseAlarm"]);
    }
}
