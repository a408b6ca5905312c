//! The reads of Spring Cloud Config: the namespace of a profile, that of its application, and then their ancestors.

use confman::base::LogId;
use serde_json::{Map, Value, json};

use super::pattern::Variables;
use super::request::Spring;
use super::state::{Cut, text};
use super::{Model, files};
use crate::history::{Answered, Exchange, versions};

/// The name and the entries of each source, the strongest first.
type Sources<'a> = Vec<(String, Vec<&'a Value>)>;

/// A path after `/spring/`, with one application and one profile.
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
    let (outer, inner) = (format!("{parent}{application}"), format!("{parent}{application}/{profile}"));
    let named = [(inner.clone(), format!("{inner} ({application}-{profile})")), (outer.clone(), outer)];
    Some(Spring { named, label: versions(label), format: format.to_owned() })
}

/// Adds the properties of a value. A list with gaps is a mapping of numbers.
fn flatten(key: &str, value: &Value, into: &mut Map<String, Value>) {
    let member =
        |name: &str| if name.parse::<u64>().is_ok() { format!("{key}[{name}]") } else { format!("{key}.{name}") };
    match value {
        Value::Object(all) => all.iter().for_each(|(name, it)| flatten(&member(name), it, into)),
        Value::Array(all) => all.iter().enumerate().for_each(|(n, it)| flatten(&format!("{key}[{n}]"), it, into)),
        Value::Null => {}
        _ => drop(into.insert(key.trim_start_matches('.').to_owned(), value.clone())),
    }
}

impl Model {
    pub(super) fn check_spring(&self, exchange: &Exchange, spring: &Spring, told: &Answered) -> Result<(), String> {
        let Model { state, logs, .. } = self;
        let request = &exchange.request;
        if told.is_unavailable() || self.is_refused(exchange, told, &self.shown.bounds(logs, exchange, told))? {
            return Ok(());
        }
        let caller = self.secrets.caller(&request.credential).expect("it is refused otherwise");
        let at = |versions: &[LogId], namespace: &str| {
            let group = logs.owner(namespace);
            let own = versions.iter().find(|it| it.group() == group).or(versions.first())?;
            Some(logs.cut(group, logs.index_in(group, *own).filter(|_| logs.has(*own))?))
        };
        let [inner, outer] = spring.named.each_ref().map(|(namespace, _)| match &spring.label[..] {
            [] => self.shown.during(state, logs, namespace, exchange),
            label => Vec::from_iter(at(label, namespace)),
        });
        let is_one_group = logs.owner(&spring.named[0].0) == logs.owner(&spring.named[1].0);
        let pairs = inner.iter().flat_map(|one| outer.iter().map(move |other| [one, other]));
        let mut pairs = pairs.filter(|[one, other]| !is_one_group || one.0 == other.0);
        let has_secret = |sources: &Sources<'_>| sources.iter().flat_map(|(_, all)| all).any(|it| !caller.may_see(it));
        let may_be_gone = || {
            let mut named = spring.named.iter().zip([&inner, &outer]);
            named.any(|((namespace, _), states)| self.may_lack_one_of(states, namespace, exchange))
        };
        match (told.status.as_u16(), told.slug()) {
            (200, _) => {}
            (403, "forbidden") if pairs.any(|cuts| has_secret(&self.sources_of(spring, cuts))) => return Ok(()),
            (404, "not-found") if !spring.label.is_empty() && may_be_gone() => return Ok(()),
            // It reads in several steps, between which the floor can pass the state that was current.
            (410, "compacted") if spring.label.is_empty() && may_be_gone() => return Ok(()),
            _ => return Err("it cannot have this status".to_owned()),
        }
        let mut found = told.body["propertySources"].clone();
        if !spring.format.is_empty() {
            let mut properties = Map::new();
            flatten("", &files::read(&spring.format, &told.body)?, &mut properties);
            found = properties.into();
        }
        let check = |cuts: [&Cut; 2]| {
            let sources = self.sources_of(spring, cuts);
            if has_secret(&sources) {
                return Err("it must be refused, because it has a secret".to_owned());
            }
            Variables::default().check("its properties", &rendered(&spring.format, &sources), &found)
        };
        let shown = spring.named.each_ref().map(|(of, _)| at(&versions(text(&told.body["version"])), of));
        if let [Some(inner), Some(outer)] = &shown {
            check([inner, outer])?;
        }
        let mut all = pairs.map(check);
        let first = all.next().ok_or("it must be refused, because its label is not in the history")?;
        first.or_else(|what| all.find(Result::is_ok).unwrap_or(Err(what)))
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

    /// An ancestor has only what its heirs show of it.
    fn sources_of<'a>(&'a self, spring: &Spring, cuts: [&'a Cut; 2]) -> Sources<'a> {
        let (mut names, mut entries) = (spring.named.to_vec(), Vec::new());
        for ((namespace, _), cut) in spring.named.iter().zip(cuts) {
            let lineage = self.state.sources(namespace, cut);
            entries.extend(self.state.winners(&lineage, cut).into_values().flatten());
            let has_new = entries.iter().any(|entry| names.iter().all(|(known, _)| entry["namespace"] != *known));
            for ancestor in lineage.into_iter().filter(|_| has_new) {
                if names.iter().all(|(known, _)| *known != ancestor) {
                    names.push((ancestor.clone(), ancestor));
                }
            }
        }
        let own = |of: String| Vec::from_iter(entries.iter().copied().filter(|entry| entry["namespace"] == of));
        names.into_iter().map(|(namespace, name)| (name, own(namespace))).filter(|it| !it.1.is_empty()).collect()
    }
}

fn rendered(format: &str, sources: &[(String, Vec<&Value>)]) -> Value {
    let properties = |entries: &[&Value]| {
        let mut all = Map::new();
        for entry in entries {
            // Clients draw YAML that is also JSON.
            let parsed = serde_json::from_str(text(&entry["value"])).ok().filter(|_| entry["type"] != "string");
            flatten(text(&entry["key"]), parsed.as_ref().unwrap_or(&entry["value"]), &mut all);
        }
        all
    };
    let mut merged = Map::new();
    for stronger in sources.iter().rev().map(|(_, entries)| properties(entries)) {
        // A list replaces all items of a weaker one.
        merged.retain(|key, _| stronger.keys().all(|other| other.split('[').next() != key.split('[').next()));
        merged.extend(stronger);
    }
    let merged = merged.into_iter();
    match format {
        "" => sources.iter().map(|(name, entries)| json!({ "name": name, "source": properties(entries) })).collect(),
        "properties" => merged.map(|(key, it)| (key, it.as_str().map_or(it.to_string(), str::to_owned))).collect(),
        _ => merged.collect(),
    }
}
