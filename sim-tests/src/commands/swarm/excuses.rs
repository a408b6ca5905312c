//! The part of a swarm's table that says which responses were not computed.

use std::fmt::{self, Write as _};

use crate::commands::columns::grouped;
use crate::exemptions::{Counts, Gap, TABLE};

/// A kind of response is named if more than this percentage of its cases is excused.
const EXCUSED_PERCENT_MAX: u64 = 1;

/// Writes how many responses each row has excused, and the kinds of responses that are excused too often.
pub fn write(text: &mut String, counts: &Counts) -> fmt::Result {
    if counts.0.is_empty() {
        return Ok(());
    }
    let all = counts.0.values().map(|cases| cases.all).sum();
    let excused = counts.0.values().map(|cases| cases.excused).sum();
    writeln!(text, "  excused    {} of {} responses, by the rows of exemptions.rs:", grouped(excused), grouped(all))?;
    for row in TABLE.iter().filter(|row| matches!(row.gap, Gap::Responses)) {
        writeln!(text, "  {:>10}  {}", grouped(counts.of_row(row)), row.name)?;
    }
    for (kind, cases) in &counts.0 {
        if cases.excused * 100 > cases.all * EXCUSED_PERCENT_MAX {
            let percent = cases.excused as f64 * 100.0 / cases.all as f64;
            let rows = Vec::from_iter(cases.rows.iter().map(|(row, count)| format!("{row} {}", grouped(*count))));
            writeln!(text, "    often    {kind}: {percent:.1} % of {} ({})", grouped(cases.all), rows.join(", "))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exemptions::Exemption;

    #[test]
    fn rows_are_summed_over_runs_and_a_kind_is_named_above_one_percent() {
        let mut run = Counts::default();
        for _ in 0..99 {
            run.count("read Entry".to_owned(), &[].into());
        }
        run.count("read Entry".to_owned(), &[Exemption::Damage].into());
        run.count("read List".to_owned(), &[].into());
        run.count("read List".to_owned(), &[Exemption::Damage, Exemption::ClockOfNode].into());
        let mut counts = run.clone();
        counts.add(&run);

        let mut text = String::new();
        write(&mut text, &counts).unwrap();
        assert!(text.starts_with("  excused    4 of 204 responses"), "{text}");
        assert!(text.contains(" 4  Damage\n") && text.contains(" 0  Unavailable\n"), "{text}");
        assert!(text.ends_with("    often    read List: 50.0 % of 4 (ClockOfNode 2, Damage 2)\n"), "{text}");
        assert!(!text.contains("read Entry"), "{text}");
    }
}
