//! The reads of Spring Cloud Config. Each label has the namespaces of the profiles, those of the applications, and then
//! their ancestors.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId};
use serde_json::{Map, Value};

use super::conceal::Known;
use super::environments::is_secret;
use super::erasure::Applied;
use super::erasure::Erased;
use super::layouts::{flatten, unquoted};
use super::pattern::Variables;
use super::request::{Op, Read, Role, Source, Spring, is_within};
use super::reviews::Policies;
use super::spring_sources::{AT, Layer, merged, property_sources};
use super::state::{Cut, Id, revision, text};
use super::{Model, files};
use crate::model::{Answered, Exchange, versions};

/// The strongest comes first.
type Sources<'a> = Vec<Layer<'a>>;

/// The state of each group that one label stands for.
type Cuts = BTreeMap<GroupId, Cut>;

/// A path after `/spring/`.
pub(super) fn parse_path(path: &str) -> Option<Spring> {
    let (parent, rest) = path.split_once("-/")?;
    let (rest, format) = rest.rsplit_once('.').unwrap_or((rest, ""));
    let parts = Vec::from_iter(rest.split(['/', '-']));
    let (application, profile, label) = match (format, &parts[..]) {
        (_, [application, profile]) => (application, profile, ""),
        ("", [application, profile, label]) | (_, [label, application, profile]) => (application, profile, *label),
        _ => return None,
    };
    let application = application.replace("(_)", "/");
    let named = named(parent, &application, profile);
    Some(Spring {
        named,
        applications: format!("{parent}{application}"),
        profiles: profile.to_string(),
        labels: labels(label),
        format: format.to_owned(),
    })
}

/// The namespaces of two lists, in which the last item wins.
fn named(parent: &str, applications: &str, profiles: &str) -> Vec<Source> {
    let mut all = Vec::<Source>::new();
    for profile in profiles.rsplit(',').chain([""]) {
        for application in applications.rsplit(',').chain(["application"]) {
            let mut namespace = format!("{parent}{application}");
            let mut name = namespace.clone();
            if !profile.is_empty() {
                namespace = format!("{namespace}/{profile}");
                name = format!("{namespace} ({application}-{profile})");
            }
            if all.iter().all(|stronger| stronger.namespace != namespace) {
                all.push(Source { namespace, name, is_shared: application == "application" });
            }
        }
    }
    all
}

/// Clients draw at most two labels. A version with revisions of several groups is one label.
fn labels(list: &str) -> Vec<Vec<LogId>> {
    let mut all = Vec::<Vec<LogId>>::new();
    for item in list.split(',') {
        match (item.parse::<LogId>().ok(), all.last_mut()) {
            (Some(next), Some(label)) if !label.is_empty() && label.iter().all(|it| it.group() != next.group()) => {
                label.push(next);
                label.sort_by_key(|it| it.group());
            }
            (next, _) => all.push(Vec::from_iter(next)),
        }
    }
    all.dedup();
    all.reverse();
    all
}

/// Each way to take one item from every list.
fn combinations<T: Clone>(lists: impl Iterator<Item = Vec<T>>) -> Vec<Vec<T>> {
    lists.fold(vec![Vec::new()], |all: Vec<Vec<T>>, list| {
        let longer = |item: &T| Vec::from_iter(all.iter().map(|start| [start.clone(), vec![item.clone()]].concat()));
        list.iter().flat_map(longer).collect()
    })
}

impl Spring {
    /// Whether its client may not know its profiles yet.
    pub(super) fn is_first_request(&self) -> bool {
        self.format.is_empty() && self.profiles == "default"
    }

    /// A withheld source needs no grant, unless it is the profile of a first request.
    fn needing_no_grant(&self, withheld: &BTreeSet<&str>) -> Spring {
        let mut spring = self.clone();
        spring.named.retain(|source| {
            let is_of_profile = source.name != source.namespace;
            !withheld.contains(source.namespace.as_str()) || is_of_profile && self.is_first_request()
        });
        spring
    }

    /// The namespaces that need a grant.
    pub(super) fn own_namespaces(&self) -> impl Iterator<Item = &str> {
        self.named.iter().filter(|it| !it.is_shared).map(|it| it.namespace.as_str())
    }
}

impl Model {
    pub(super) fn check_spring(&self, exchange: &Exchange, spring: &Spring, told: &Answered) -> Result<(), String> {
        if told.is_unavailable() {
            return Ok(());
        }
        let bounds = self.shown.bounds(&self.logs, exchange, told);
        let check = |withheld: BTreeSet<&str>| {
            let mut with_grants = exchange.clone();
            with_grants.request.op = Op::Read(Read::Spring(spring.needing_no_grant(&withheld)));
            if self.is_refused(&with_grants, told, &bounds)? {
                return Ok(());
            }
            let caller = self.secrets.caller(&exchange.request.credential).expect("it is refused otherwise");
            let is_given = |source: &Source| !withheld.contains(source.namespace.as_str());
            let readable = Vec::from_iter(spring.named.iter().filter(|it| is_given(it) && caller.reads(&it.namespace)));
            let mut listed = spring.clone();
            listed.named.retain(|it| is_given(it) || it.name != it.namespace || !spring.is_first_request());
            let checked = self.check_sources(exchange, &listed, &readable, told);
            checked.map_err(|what| if withheld.is_empty() { what } else { format!("without {withheld:?}, {what}") })
        };
        self.withheld(spring, exchange).into_iter().map(check).reduce(Result::or).expect("each policy has a state")
    }

    /// The sources that are less protected than the application, for each state of each policy during a request.
    fn withheld<'a>(&self, spring: &'a Spring, exchange: &Exchange) -> BTreeSet<BTreeSet<&'a str>> {
        if !self.has_setting("protocols.springSources", "reviewed") {
            return [BTreeSet::new()].into();
        }
        let named = || spring.named.iter().map(|it| it.namespace.as_str());
        let is_application = |path: &str| spring.named.iter().any(|it| !it.is_shared && it.name == path);
        let is_profile = |prefix: &&str| prefix.rsplit_once('/').is_some_and(|(above, _)| is_application(above));
        let profiles = Vec::from_iter(self.state.policies().filter(|it| spring.is_first_request() && is_profile(it)));
        let is_read = |prefix: &&str| profiles.contains(prefix) || named().any(|it| is_within(it, prefix));
        let states = self.state.policies().filter(is_read).map(|prefix| {
            let cuts = self.shown.during(&self.state, &self.logs, prefix, exchange);
            let row = |cut| Some((prefix.to_owned(), self.state.row(&Id::Policy(prefix.to_owned()), cut)?));
            let mut rows = Vec::from_iter(cuts.iter().map(row));
            rows.dedup();
            rows
        });
        let withheld = |policies: Vec<Option<(String, &Value)>>| {
            let above =
                |path| Policies(policies.iter().flatten().filter(|it| is_within(path, &it.0)).cloned().collect());
            let needed = Vec::from_iter(spring.own_namespaces().chain(profiles.clone()).map(above));
            named().filter(|source| !needed.iter().all(|own| above(source).cover(own))).collect()
        };
        combinations(states).into_iter().map(withheld).collect()
    }

    /// `named` are the sources whose entries the caller gets.
    fn check_sources(
        &self,
        exchange: &Exchange,
        spring: &Spring,
        named: &[&Source],
        told: &Answered,
    ) -> Result<(), String> {
        let caller = self.secrets.caller(&exchange.request.credential).expect("it is refused otherwise");
        let choices = |labels: &[Vec<LogId>]| combinations(labels.iter().map(|it| self.cuts_of(it, named, exchange)));
        let states = choices(&spring.labels);
        let possible = Vec::from_iter(states.iter().map(|labels| self.sources_of_labels(spring, named, labels)));
        // For each entry whose secrets the caller may not read: whether it can read as one, or as a plain value.
        let guarded = |sources: &Sources<'_>| {
            let entries = sources.iter().flat_map(|layer| &layer.entries);
            let entries = entries.filter(|entry| !caller.has(Role::Secrets, Some(text(&entry["namespace"]))));
            Vec::from_iter(entries.map(|entry| self.secrecies(entry, exchange)))
        };
        let may_have_secret = |sources: &Sources<'_>| guarded(sources).iter().any(|it| it.contains(&true));
        let may_be_gone = |label: &[LogId]| {
            let mut all = named.iter().map(|it| it.namespace.as_str());
            all.any(|it| self.may_lack_one_of(&self.states_of_label(label, it, exchange), it, exchange))
        };
        let erased = |sources: &Sources<'_>| {
            self.has_erased_value(sources.iter().flat_map(|layer| &layer.entries).copied(), exchange)
        };
        let erased = Vec::from_iter(possible.iter().map(erased));
        match (told.status.as_u16(), told.slug()) {
            (404, "not-found") | (410, "compacted") if erased.iter().any(|it| *it != Erased::No) => return Ok(()),
            (200, _) if erased.iter().min() == Some(&Erased::Yes) => return Err("it needs an erased value".to_owned()),
            (200 | 400, _) => {}
            (403, "forbidden") if possible.iter().any(may_have_secret) => return Ok(()),
            (404, "not-found") if spring.labels.iter().any(|it| !it.is_empty() && may_be_gone(it)) => return Ok(()),
            // It reads in several steps, between which the floor can pass the state that was current.
            (410, "compacted") if spring.labels.iter().any(|it| it.is_empty() && may_be_gone(it)) => return Ok(()),
            _ => return Err("it cannot have this status".to_owned()),
        }
        let found = found(&spring.format, told)?;
        let check = |sources: &Sources<'_>| {
            if guarded(sources).iter().any(|it| !it.contains(&false)) {
                return Err("it must be refused, because it has a secret".to_owned());
            }
            match (rendered(spring, sources, exchange.request.resolves), &found) {
                (Some(expected), Some(found)) => Variables::default().check("its properties", &expected, found),
                (None, None) => Ok(()),
                (None, Some(_)) => Err("it must be 400, because its placeholders are circular".to_owned()),
                (Some(_), None) => Err("the status must be 200".to_owned()),
            }
        };
        // Only a weaker `main` leaves a choice.
        let shown = labels_shown(told).map(|labels| choices(&labels)).unwrap_or_default();
        let shown = shown.iter().map(|labels| check(&self.sources_of_labels(spring, named, labels)));
        shown.reduce(Result::or).transpose()?;
        let mut differences = Vec::new();
        for sources in &possible {
            let Err(what) = check(sources) else { return Ok(()) };
            differences.push(what);
        }
        differences.dedup();
        match &differences[..] {
            [] => Err("it must be refused, because its label is not in the history".to_owned()),
            [only] => Err(only.clone()),
            [oldest, .., newest] => Err(format!("{oldest}\n  or in the newest state that it can have: {newest}")),
        }
    }

    /// The states that a label can stand for in the group of a namespace.
    fn states_of_label(&self, label: &[LogId], namespace: &str, exchange: &Exchange) -> Vec<Cut> {
        let Model { state, logs, shown, .. } = self;
        let group = logs.owner(namespace);
        match label.iter().find(|it| it.group() == group).or(label.first()) {
            None => shown.during(state, logs, namespace, exchange),
            Some(own) if logs.has(*own) => Vec::from_iter(logs.index_in(group, *own).map(|it| logs.cut(group, it))),
            Some(_) => Vec::new(),
        }
    }

    /// The same for all namespaces of a request. Those of one group have one state.
    fn cuts_of(&self, label: &[LogId], named: &[&Source], exchange: &Exchange) -> Vec<Cuts> {
        let mut groups = BTreeMap::<GroupId, Vec<&str>>::new();
        for source in named {
            groups.entry(self.logs.owner(&source.namespace)).or_default().push(&source.namespace);
        }
        let is_same = |namespace: &str, one: &Cut, other: &Cut| {
            let lineage = self.state.sources(namespace, one);
            lineage == self.state.sources(namespace, other)
                && self.state.winners(&lineage, one) == self.state.winners(&lineage, other)
        };
        let lists = groups.values().map(|namespaces| {
            let mut states = self.states_of_label(label, namespaces[0], exchange);
            // Changes of other namespaces would only multiply the combinations.
            states.dedup_by(|one, other| namespaces.iter().all(|it| is_same(it, one, other)));
            states
        });
        combinations(lists).into_iter().map(|cuts| groups.keys().copied().zip(cuts).collect()).collect()
    }

    fn sources_of_labels<'a>(&'a self, spring: &Spring, named: &[&Source], labels: &'a [Cuts]) -> Sources<'a> {
        let mut all = self.sources_of(spring, named, &labels[0]);
        for weaker in &labels[1..] {
            all.extend(self.sources_of(spring, named, weaker).into_iter().map(|it| Layer { name: it.name + AT, ..it }));
        }
        all
    }

    /// Whether a revision of an entry reads as a secret, in each state that the node can have had during a request. An old
    /// plain value does while its entry is a secret, and from level 7 on after that too.
    fn secrecies(&self, entry: &Value, exchange: &Exchange) -> Vec<bool> {
        let Model { state, logs, shown, .. } = self;
        let namespace = text(&entry["namespace"]);
        let group = logs.owner(namespace);
        let known = shown.before(exchange.node, exchange.began).chain(revision(entry));
        let least = known.filter_map(|version| logs.index_in(group, version)).max().unwrap_or(0);
        let id = Id::Entry((namespace.to_owned(), text(&entry["key"]).to_owned()));
        let states = state.states(logs, group, least, exchange.ended());
        let mut all: Vec<bool> =
            states.iter().map(|cut| is_secret(entry) || state.row(&id, cut).is_some_and(is_secret)).collect();
        let applied = Applied { least: shown.before(exchange.node, exchange.began).collect(), until: exchange.ended() };
        match state.is_concealed(logs, entry, &applied) {
            Known::No => {}
            Known::Maybe => all.push(true),
            Known::Yes => all.fill(true),
        }
        all
    }

    /// Whether the history can lack the state that a read of a namespace has, which is one of these.
    fn may_lack_one_of(&self, states: &[Cut], namespace: &str, exchange: &Exchange) -> bool {
        let Model { state, logs, .. } = self;
        let group = logs.owner(namespace);
        let floor = logs.floor_by(group, exchange.ended());
        let is_gone =
            |cut: &Cut| cut.index(group) < floor || state.may_lack_a_parent(logs, namespace, cut, exchange.ended());
        states.is_empty() || states.iter().any(is_gone)
    }

    /// An ancestor has only what its descendants show of it. A named source that the caller may not read is empty.
    fn sources_of<'a>(&'a self, spring: &Spring, readable: &[&Source], cuts: &'a Cuts) -> Sources<'a> {
        let is_of_profile = |source: &Source| source.name != source.namespace;
        let mut ancestors = Vec::new();
        let mut under_any_profile = Vec::new();
        let mut entries = Vec::<&Value>::new();
        for source in readable {
            let cut = &cuts[&self.logs.owner(&source.namespace)];
            let lineage = self.state.sources(&source.namespace, cut);
            entries.extend(self.state.winners(&lineage, cut).into_values().flatten());
            if !is_of_profile(source) {
                under_any_profile.extend(lineage.clone());
            }
            for ancestor in lineage {
                if !ancestors.contains(&ancestor) && readable.iter().all(|it| it.namespace != ancestor) {
                    ancestors.push(ancestor);
                }
            }
        }
        entries.sort_by_key(|entry| text(&entry["key"]));
        let own = |of: &str| Vec::from_iter(entries.iter().copied().filter(|entry| entry["namespace"] == of));
        let named = spring.named.iter().map(|source| Layer {
            name: source.name.clone(),
            entries: if readable.contains(&source) { own(&source.namespace) } else { Vec::new() },
            is_ancestor: false,
            is_of_profile: is_of_profile(source),
        });
        let ancestors = ancestors.into_iter().map(|name| Layer {
            entries: own(&name),
            is_ancestor: true,
            is_of_profile: !under_any_profile.contains(&name),
            name,
        });
        named.chain(ancestors).collect()
    }
}

/// The versions that a response states for its labels. A file has none.
fn labels_shown(told: &Answered) -> Option<Vec<Vec<LogId>>> {
    let sources = told.body["propertySources"].as_array()?;
    let weaker = sources.iter().filter_map(|source| Some(text(&source["name"]).split_once(AT)?.1));
    let mut all = Vec::from_iter(weaker.map(versions));
    all.dedup();
    all.insert(0, versions(text(&told.body["version"])));
    (!all[0].is_empty()).then_some(all)
}

/// Removes the versions that [`labels_shown`] reads from the names of sources.
fn without_versions(mut sources: Value) -> Value {
    for source in sources.as_array_mut().into_iter().flatten() {
        if let Some((name, _)) = text(&source["name"]).split_once(AT) {
            source["name"] = format!("{name}{AT}").into();
        }
    }
    sources
}

/// The sources or the properties of a response. `None` if it is the refusal of circular placeholders.
fn found(format: &str, told: &Answered) -> Result<Option<Value>, String> {
    Ok(Some(match format {
        _ if told.status == 400 => return Ok(None),
        "" => without_versions(told.body["propertySources"].clone()),
        "properties" => {
            let lines = text(&told.body).lines().map(|line| line.split_once(": ").unwrap_or((line, "")));
            lines.map(|(key, value)| (key, unescaped(value))).collect()
        }
        _ => {
            let mut properties = Map::new();
            flatten("", &files::read(format, &told.body)?, &mut properties);
            properties.into()
        }
    }))
}

fn unescaped(value: &str) -> String {
    let parts = value.split(r"\\").map(|part| part.replace(r"\n", "\n").replace(r"\r", "\r").replace('\\', ""));
    Vec::from_iter(parts).join(r"\")
}

/// `None` if placeholders are circular. Only a file has its placeholders replaced.
fn rendered(spring: &Spring, sources: &[Layer<'_>], resolves: bool) -> Option<Value> {
    let format = spring.format.as_str();
    if format.is_empty() {
        return Some(property_sources(spring, sources));
    }
    let merged = merged(sources);
    let shown = |(key, value): (&String, &Value)| {
        let value = match value.as_str() {
            Some(text) if resolves => expanded(text, &merged, &[key])?.into(),
            _ if format == "properties" => unquoted(value).into(),
            _ => value.clone(),
        };
        Some((key.clone(), value))
    };
    merged.iter().map(shown).collect()
}

/// A text with its placeholders replaced. `open` has the properties that wait for it. `None` if it needs one of them.
fn expanded(text: &str, properties: &Map<String, Value>, open: &[&str]) -> Option<String> {
    let Some((before, after)) = text.split_once("${") else { return Some(text.to_owned()) };
    if let Some(before) = before.strip_suffix('\\') {
        return Some(format!("{before}${{{}", expanded(after, properties, open)?));
    }
    let is_balanced = |end: &usize| after[..*end].matches('{').count() == after[..*end].matches('}').count();
    let Some(end) = after.match_indices('}').map(|(end, _)| end).find(is_balanced) else {
        return Some(text.to_owned());
    };
    let placeholder = &after[..end];
    let (key, default) = placeholder.split_once(':').map_or((placeholder, None), |(key, rest)| (key, Some(rest)));
    let replacement = match (properties.get(key), default) {
        _ if open.contains(&key) => return None,
        (Some(value), _) => expanded(&unquoted(value), properties, &[open, &[key]].concat())?,
        (None, Some(default)) => expanded(default, properties, open)?,
        (None, None) => format!("${{{placeholder}}}"),
    };
    Some(format!("{before}{replacement}{}", expanded(&after[end + 1..], properties, open)?))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn placeholders_have_defaults_and_escapes_and_no_cycles() {
        let properties = json!({ "a": 1, "b": "<${a}>", "c": "${c}" });
        let expand = |text| expanded(text, properties.as_object().unwrap(), &[]);
        assert_eq!(expand(r"${b} ${x:${a}} ${x} \${a} ${a").unwrap(), "<1> 1 ${x} ${a} ${a");
        assert_eq!(expand("${c}"), None);
    }
}
