//! After a violation: finds the first revision at which the store of a node went wrong. A law often notices much later.

mod state;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId};

use self::state::State;
use crate::cluster::Cluster;
use crate::cluster::leaders::newest_registry;
use crate::laws::rows;
use crate::model::{Does, Model, shorten};

/// The most lines below one heading.
const LINES_MAX: usize = 8;

/// The states of each node, oldest first. A store has one after each batch of log entries.
type Pasts = BTreeMap<u64, Vec<State>>;

/// Lines for the report of a violation with this text.
pub fn where_to_look(cluster: &Cluster, violation: &str) -> String {
    let model = cluster.history().laws().take_model();
    let mut words = violation.split(|c: char| !c.is_alphanumeric() && c != ':');
    let named = words.find_map(|word| word.trim_end_matches(':').parse::<LogId>().ok());
    let mut lines = String::new();
    for group in newest_registry(cluster).ids() {
        let pasts = pasts(cluster, group);
        if let Some(found) = first_difference(cluster, &pasts, model.as_ref()).or_else(|| in_memory(cluster, &pasts)) {
            return found;
        }
        // The model has told the rules for a wrong response.
        if let Some(named) = named.filter(|it| it.group() == group && !violation.contains("the rules in force"))
            && let Some(before) = pasts.values().flatten().filter(|it| it.at < named).max_by_key(|it| it.at)
        {
            lines = circumstances(cluster, before, named);
        }
    }
    if model.is_some() && !cluster.observe().is_empty() {
        lines += "\n  the stores agree with each other, and have the entries of the model";
    }
    lines
}

/// Leaves out the nodes whose rows a scene has damaged.
fn pasts(cluster: &Cluster, group: GroupId) -> Pasts {
    let mut pasts = Pasts::new();
    for node in cluster.world().nodes() {
        let shelf = cluster.world().shelf(node);
        if !shelf.has_changed_row() {
            let mut states = Vec::from_iter(shelf.past().into_iter().filter_map(|rows| State::new(group, rows)));
            states.sort_by_key(|state| state.at);
            states.dedup_by_key(|state| state.at);
            pasts.insert(node, states);
        }
    }
    pasts
}

fn first_difference(cluster: &Cluster, pasts: &Pasts, model: Option<&Model>) -> Option<String> {
    let mut found = Vec::new();
    for (&node, states) in pasts {
        let check = |state: &State| rows::check(node, state.group, &state.all_rows());
        // This check is slow, and rows that contradict each other hardly ever recover.
        let consistent = states.partition_point(|state| check(state).is_ok());
        found.extend(states.iter().enumerate().find_map(|(place, state)| {
            let contradiction = if place == consistent { check(state).err() } else { None };
            let what = contradiction.or_else(|| from_model(state, model?)).or_else(|| from_others(state, pasts))?;
            Some((state, node, states[..place].last(), what))
        }));
    }
    let (state, node, before, what) =
        found.into_iter().min_by_key(|(state, _, before, _)| (state.at, before.is_some()))?;
    let first = format!("\n  the first difference is at {}, in the store of node {node}: {what}", state.at);
    let Some(before) = before else {
        return Some(
            first
                + "\n  the store began there, from a snapshot or a split"
                + &list("the rules in force", state.rules()),
        );
    };
    let changed = list(&format!("the rows that have changed since {}", before.at), before.differences(&state.rows));
    Some(first + &changed + &circumstances(cluster, before, state.at))
}

fn from_model(state: &State, model: &Model) -> Option<String> {
    let stored = state.entries();
    let expected = model.entries_at(state.at).filter(|_| state.at.group() == state.group)?;
    BTreeSet::from_iter(stored.keys().chain(expected.keys().copied())).into_iter().find_map(|name| {
        let (namespace, key) = name;
        let must_be = expected.get(name).map_or("none", |row| row["revision"].as_str().unwrap_or_default());
        let is = stored.get(name).map_or("none".to_owned(), |entry| entry.revision.to_string());
        if !model.is_in_group_of(namespace, state.at) {
            return None;
        }
        if must_be != is {
            return Some(format!("the revision of {namespace}/-/{key} must be {must_be}, and is {is}"));
        }
        let content = &stored[name].content;
        let value = expected[name]["value"].as_str().filter(|value| !content.is_sealed && **value != *content.value)?;
        Some(format!("the value of {namespace}/-/{key} must be \"{value:.30}\", and is \"{:.30}\"", content.value))
    })
}

fn from_others(state: &State, pasts: &Pasts) -> Option<String> {
    pasts.iter().find_map(|(node, states)| {
        let other = states.iter().find(|it| it.at == state.at && it.summary.state_hash != state.summary.state_hash)?;
        Some(format!(
            "node {node} has other rows{}",
            list(&format!("here -> on node {node}"), state.differences(&other.rows))
        ))
    })
}

/// A node reads most rows from a copy in its memory.
fn in_memory(cluster: &Cluster, pasts: &Pasts) -> Option<String> {
    pasts.iter().find_map(|(node, states)| {
        let group = states.last()?.group;
        let read = State::new(group, cluster.node(*node)?.1.rows(group)?.into_iter().collect())?;
        let differences = states.iter().find(|state| state.at == read.at)?.differences(&read.rows);
        let heading = format!("at {}, node {node} has other rows in memory. In its store -> in memory", read.at);
        (!differences.is_empty()).then(|| list(&heading, differences) + &list("the rules in force", read.rules()))
    })
}

/// The log entries after a state, and the rules that they have met.
fn circumstances(cluster: &Cluster, before: &State, until: LogId) -> String {
    let (exchanges, _) = cluster.history().end();
    let (mut entries, mut rules) = (Vec::new(), Vec::new());
    for (at, logged) in cluster.history().laws().log_up_to(until).into_iter().filter(|(at, _)| *at > before.at) {
        if logged.does != Does::Nothing {
            rules = before.rules();
        }
        entries.push(match exchanges.iter().find(|it| matches!(&logged.does, Does::Request(id) if *id == it.id)) {
            Some(exchange) => format!("{at} {} ({})", exchange.text, exchange.id),
            None if logged.does == Does::Nothing => format!("{at} an entry of the leader itself"),
            None => format!("{at} {}", shorten(&format!("{:?}", logged.does))),
        });
    }
    list(&format!("the log entries up to {until}"), entries) + &list("the rules in force before them", rules)
}

fn list(heading: &str, mut lines: Vec<String>) -> String {
    if lines.len() > LINES_MAX {
        let more = lines.split_off(LINES_MAX).len();
        lines.push(format!("and {more} more"));
    }
    if lines.is_empty() { String::new() } else { format!("\n  {heading}:\n    {}", lines.join("\n    ")) }
}
