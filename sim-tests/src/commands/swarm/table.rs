use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use super::excuses;
use super::progress::span;
use super::tally::Tally;
use crate::commands::columns::{columns, grouped};

/// The maximum number of seeds or points to list.
const NAMED_MAX: usize = 10;

/// The summary of a swarm that took `took`.
pub fn table(tally: &Tally, took: Duration, all_cold: bool) -> String {
    let mut text = String::new();
    // Writing to a String does not fail.
    let _ = write(&mut text, tally, took, all_cold);
    text
}

fn write(text: &mut String, tally: &Tally, took: Duration, all_cold: bool) -> std::fmt::Result {
    let verdicts: Vec<String> = tally.verdicts.iter().map(|(verdict, count)| format!("{count} {verdict}")).collect();
    writeln!(text, "{} seeds in {}: {}", tally.done, span(took), verdicts.join(", "))?;
    for (law, seeds) in &tally.laws {
        writeln!(text, "  violated in {:4} seeds: {law} ({})", seeds.len(), named(seeds))?;
    }
    for (verdict, seeds) in &tally.unfinished {
        writeln!(text, "  {verdict} in {:4} seeds ({})", seeds.len(), named(seeds))?;
    }
    let pace = tally.whole_pace();
    let by_size = tally.pace.iter().map(|(nodes, pace)| format!("{nodes} nodes {:.0}", pace.times_real_time()));
    let per_hour = tally.done as f64 * 3_600.0 / took.as_secs_f64().max(1e-9);
    writeln!(text, "  simulated  {:.1} hours", pace.simulated_s / 3_600.0)?;
    writeln!(
        text,
        "  pace       {:.0} times real time per core ({}), {per_hour:.0} seeds per hour",
        pace.times_real_time(),
        by_size.collect::<Vec<_>>().join(", ")
    )?;
    let rate = tally.disturbed_operations as f64 / pace.cpu_s.max(1e-9);
    writeln!(text, "  rate       {rate:.0} operations during the faults per second of processor time")?;
    if let Some((cpu_s, seed)) = tally.slowest {
        writeln!(text, "  slowest    seed {seed}, {cpu_s:.1} s of processor time")?;
    }
    let blank = String::new();
    let heading = |name: &str| format!("{blank:>10}  {name}");
    let mut left = vec![heading("operations")];
    left.extend(cells(&tally.operations));
    if !tally.others.is_empty() {
        left.extend([blank.clone(), heading("besides")]);
        left.extend(cells(&tally.others));
    }
    let mut right = vec![heading("faults")];
    right.extend(cells(&tally.faults));
    text.push_str(&columns(&left, &right));
    excuses::write(text, &tally.responses)?;
    covered(text, "points warm", tally.coverage.len(), &tally.cold(), all_cold)?;
    if !tally.rare.is_empty() {
        let had = tally.rare.values().filter(|seeds| **seeds > 0).count();
        writeln!(text, "  coverage   {had} of {} rare outcomes, in so many seeds:", tally.rare.len())?;
        for (name, seeds) in &tally.rare {
            let seeds = if *seeds == 0 { "never".to_owned() } else { grouped(*seeds) };
            writeln!(text, "    {seeds:>5}    {name}")?;
        }
    }
    if !tally.statements.is_empty() {
        covered(text, "log statements reached", tally.statements.len(), &tally.unreached(), all_cold)?;
    }
    if tally.pairs > 0 {
        let never_met = Vec::from_iter(tally.never_met.iter().map(String::as_str));
        covered(text, "pairs of feature, step and fault met", tally.pairs, &never_met, all_cold)?;
    }
    Ok(())
}

/// Writes how many of `all` were reached, and lists the others.
fn covered(text: &mut String, what: &str, all: usize, cold: &[&str], name_all: bool) -> std::fmt::Result {
    writeln!(text, "  coverage   {} of {all} {what}{}", all - cold.len(), if cold.is_empty() { "" } else { ", not:" })?;
    let shown = if name_all { cold.len() } else { NAMED_MAX };
    for name in cold.iter().take(shown) {
        writeln!(text, "    never    {name}")?;
    }
    if cold.len() > shown {
        writeln!(text, "    and {} more", cold.len() - shown)?;
    }
    Ok(())
}

fn named(seeds: &BTreeSet<u64>) -> String {
    let named: Vec<String> = seeds.iter().take(NAMED_MAX).map(u64::to_string).collect();
    let (s, more) = (if seeds.len() == 1 { "" } else { "s" }, if seeds.len() > NAMED_MAX { ", ..." } else { "" });
    format!("seed{s} {}{more}", named.join(", "))
}

fn cells(counts: &BTreeMap<String, u64>) -> Vec<String> {
    counts.iter().map(|(name, count)| format!("{:>10}  {name}", grouped(*count))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::tally::tests::{summary, violated};
    use super::*;

    #[test]
    fn the_table_tells_it_all() {
        let mut tally = Tally::new();
        tally.coverage = BTreeMap::from([("a frame was lost".to_owned(), 0)]);
        let mut good = summary(1, "holds");
        good.counts = BTreeMap::from([
            ("writes acknowledged".to_owned(), 1_200),
            ("reads answered".to_owned(), 30),
            ("pages read".to_owned(), 7),
        ]);
        good.faults = BTreeMap::from([("crash".to_owned(), 5)]);
        good.warm = BTreeMap::from([("an answer was lost".to_owned(), 1)]);
        good.disturbed_operations = 1_200;
        tally.add(&good);
        for seed in 20..31 {
            tally.add(&violated(seed, "nothing goes back"));
        }
        let expected = "\
12 seeds in 1m 30s: 1 holds, 11 violated
  violated in   11 seeds: nothing goes back (seeds 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, ...)
  simulated  0.2 hours
  pace       60 times real time per core (3 nodes 60), 480 seeds per hour
  rate       100 operations during the faults per second of processor time
  slowest    seed 1, 1.0 s of processor time
              operations                       faults
          30  reads answered                5  crash
       1,200  writes acknowledged

              besides
           7  pages read
  coverage   1 of 2 points warm, not:
    never    a frame was lost
";
        assert_eq!(table(&tally, Duration::from_secs(90), false), expected);
    }

    #[test]
    fn many_cold_points_are_counted_and_named_when_asked() {
        let mut tally = Tally::new();
        tally.coverage = (0..30).map(|number| (format!("point {number:02}"), 0)).collect();
        tally.add(&summary(1, "holds"));
        assert!(table(&tally, Duration::ZERO, false).contains("and 20 more"));
        let all = table(&tally, Duration::ZERO, true);
        assert!(all.contains("point 29") && !all.contains("more"));
    }
}
