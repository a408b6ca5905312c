//! What a run was, on one screen: its kind, its faults, the work of its clients, and the laws that were checked.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;

use super::columns::{columns, grouped};
use crate::run::Report;
use crate::schedule::Feature;
use crate::trace::moment;

/// Two cells of this width fit a line of 120 characters.
const CELL_CHARS_MAX: usize = 58;
/// Only the most frequent kinds of requests are named.
const KINDS_NAMED: usize = 7;

pub fn overview(report: &Report) -> String {
    [cluster, faults, clients, laws].map(|section| section(report)).join("\n")
}

fn cluster(Report { schedule, .. }: &Report) -> String {
    let features = Feature::value_variants().iter().rev().filter(|feature| feature.is_in(schedule));
    let mut lines = vec![features.map(|feature| feature.name()).collect::<Vec<_>>().join(", ")];
    lines.extend(
        (schedule.spares > 0).then(|| format!("spare machines up to node {}", schedule.nodes + schedule.spares)),
    );
    lines.extend(schedule.unusual());
    lines.iter().filter(|line| !line.is_empty()).map(|line| format!("  with {line}\n")).collect()
}

fn faults(Report { schedule, played, trace, .. }: &Report) -> String {
    let strikes = trace.strikes();
    let mut heading = format!("faults: {}", strikes.len());
    let missed = schedule.faults.iter().filter(|fault| !played.faults.contains(&fault.id));
    let missed: BTreeSet<_> = missed.map(|fault| fault.what.name()).collect();
    if !missed.is_empty() {
        heading += &format!(". Their moment never came: {}", missed.into_iter().collect::<Vec<_>>().join(", "));
    }
    let cells = strikes.iter().map(|strike| format!("{:>9}  {}: {}", moment(strike.at), strike.name, strike.extent()));
    format!("{heading}\n{}", in_two_columns(cells.collect()))
}

fn clients(report: &Report) -> String {
    let counts = report.trace.counts();
    let count = |name: &str| grouped(counts.get(name).copied().unwrap_or(0));
    let mut text = format!(
        "clients:\n  writes: {} acknowledged, {} refused, {} unknown\n  reads: {} answered, {} refused\n",
        count("writes acknowledged"),
        count("writes refused"),
        count("writes unknown"),
        count("reads answered"),
        count("reads refused"),
    );
    let mut kinds = BTreeMap::new();
    for operation in &report.operations {
        *kinds.entry(operation.kind.as_str()).or_default() += 1;
    }
    let frequent = most_frequent_first(&kinds).take(KINDS_NAMED).map(|(kind, count)| format!("{count} {kind}"));
    let scenes = report.scenes.iter().map(|scene| scene.name());
    let fleets =
        counts.iter().filter_map(|(name, count)| Some(format!("{} ({count})", name.strip_prefix("fleets: ")?)));
    let lists: [(_, Vec<_>); _] =
        [("mostly", frequent.collect()), ("fleets", fleets.collect()), ("scenes played", scenes.collect())];
    for (heading, names) in lists {
        if !names.is_empty() {
            text += &format!("  {heading}: {}\n", names.join(", "));
        }
    }
    text
}

fn laws(report: &Report) -> String {
    let cells = most_frequent_first(&report.checks).map(|(law, count)| format!("{:>7}  {law}", grouped(count)));
    format!("checks of {} laws:\n{}", report.checks.len(), in_two_columns(cells.collect()))
}

fn most_frequent_first<'a>(counts: &BTreeMap<&'a str, u64>) -> impl Iterator<Item = (&'a str, u64)> {
    let mut sorted: Vec<_> = counts.iter().map(|(name, count)| (*name, *count)).collect();
    sorted.sort_by_key(|(_, count)| Reverse(*count));
    sorted.into_iter()
}

fn in_two_columns(mut cells: Vec<String>) -> String {
    for cell in cells.iter_mut().filter(|cell| cell.chars().count() > CELL_CHARS_MAX) {
        *cell = format!("{cell:.*}...", CELL_CHARS_MAX - 3);
    }
    let (left, right) = cells.split_at(cells.len().div_ceil(2));
    columns(left, right)
}
