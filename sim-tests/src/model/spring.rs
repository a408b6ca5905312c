//! The reads of Spring Cloud Config: the namespace of a profile, that of its application, and then their ancestors.

use confman::base::LogId;
use serde_json::{Map, Value, json};

use super::environments::is_secret;
use super::erasure::Erased;
use super::layouts::{self, flatten, unquoted};
use super::pattern::Variables;
use super::request::{Role, Spring};
use super::state::{Cut, Id, revision, text};
use super::{Model, files};
use crate::model::{Answered, Exchange, versions};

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
    let shared = [format!("{parent}application/{profile}"), format!("{parent}application")];
    Some(Spring { named, shared, label: versions(label), format: format.to_owned() })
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
        let states = |namespace: &str| match &spring.label[..] {
            [] => self.shown.during(state, logs, namespace, exchange),
            label => Vec::from_iter(at(label, namespace)),
        };
        let [inner, outer] = spring.named.each_ref().map(|(namespace, _)| states(namespace));
        let is_one_group = logs.owner(&spring.named[0].0) == logs.owner(&spring.named[1].0);
        let pairs = inner.iter().flat_map(|one| outer.iter().map(move |other| [one, other]));
        let mut pairs = pairs.filter(|[one, other]| !is_one_group || one.0 == other.0);
        // For each entry whose secrets the caller may not read: whether it can read as one, or as a plain value.
        let guarded = |sources: &Sources<'_>| {
            let entries = sources.iter().flat_map(|(_, all)| all);
            let entries = entries.filter(|entry| !caller.has(Role::Secrets, Some(text(&entry["namespace"]))));
            Vec::from_iter(entries.map(|entry| self.secrecies(entry, exchange)))
        };
        let may_have_secret = |cuts| guarded(&self.sources_of(spring, cuts)).iter().any(|it| it.contains(&true));
        let may_be_gone = || {
            let all = spring.named.iter().map(|(namespace, _)| namespace).chain(&spring.shared);
            all.filter(|it| caller.reads(it)).any(|it| self.may_lack_one_of(&states(it), it, exchange))
        };
        let erased = |cuts| {
            let sources = self.sources_of(spring, cuts);
            self.has_erased_value(sources.iter().flat_map(|(_, all)| all).copied(), exchange)
        };
        let erased = Vec::from_iter(pairs.clone().map(erased));
        match (told.status.as_u16(), told.slug()) {
            (404, "not-found") | (410, "compacted") if erased.iter().any(|it| *it != Erased::No) => return Ok(()),
            (200, _) if erased.iter().min() == Some(&Erased::Yes) => return Err("it needs an erased value".to_owned()),
            (200 | 400, _) => {}
            (403, "forbidden") if pairs.any(may_have_secret) => return Ok(()),
            (404, "not-found") if !spring.label.is_empty() && may_be_gone() => return Ok(()),
            // It reads in several steps, between which the floor can pass the state that was current.
            (410, "compacted") if spring.label.is_empty() && may_be_gone() => return Ok(()),
            _ => return Err("it cannot have this status".to_owned()),
        }
        let found = found(&spring.format, told)?;
        let check = |cuts: [&Cut; 2]| {
            let sources = self.sources_of(spring, cuts);
            if guarded(&sources).iter().any(|it| !it.contains(&false)) {
                return Err("it must be refused, because it has a secret".to_owned());
            }
            match (rendered(&spring.format, &sources, exchange.request.resolves), &found) {
                (Some(expected), Some(found)) => Variables::default().check("its properties", &expected, found),
                (None, None) => Ok(()),
                (None, Some(_)) => Err("it must be 400, because its placeholders are circular".to_owned()),
                (Some(_), None) => Err("the status must be 200".to_owned()),
            }
        };
        let shown = spring.named.each_ref().map(|(of, _)| at(&versions(text(&told.body["version"])), of));
        if let [Some(inner), Some(outer)] = &shown {
            check([inner, outer])?;
        }
        let mut all = pairs.map(check);
        let first = all.next().ok_or("it must be refused, because its label is not in the history")?;
        first.or_else(|what| all.find(Result::is_ok).unwrap_or(Err(what)))
    }

    /// Whether a revision of an entry reads as a secret, in each state that the node can have had during a request. An old
    /// plain value does while its entry is a secret.
    fn secrecies(&self, entry: &Value, exchange: &Exchange) -> Vec<bool> {
        let Model { state, logs, shown, .. } = self;
        let namespace = text(&entry["namespace"]);
        let group = logs.owner(namespace);
        let known = shown.before(exchange.node, exchange.began).chain(revision(entry));
        let least = known.filter_map(|version| logs.index_in(group, version)).max().unwrap_or(0);
        let id = Id::Entry((namespace.to_owned(), text(&entry["key"]).to_owned()));
        let states = state.states(logs, group, least, exchange.ended());
        states.iter().map(|cut| is_secret(entry) || state.row(&id, cut).is_some_and(is_secret)).collect()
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
        let (mut names, mut entries) = (spring.named.to_vec(), Vec::<&Value>::new());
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
        entries.sort_by_key(|entry| text(&entry["key"]));
        let own = |of: String| Vec::from_iter(entries.iter().copied().filter(|entry| entry["namespace"] == of));
        names.into_iter().map(|(namespace, name)| (name, own(namespace))).filter(|it| !it.1.is_empty()).collect()
    }
}

/// The sources or the properties of a response. `None` if it is the refusal of circular placeholders.
fn found(format: &str, told: &Answered) -> Result<Option<Value>, String> {
    Ok(Some(match format {
        _ if told.status == 400 => return Ok(None),
        "" => told.body["propertySources"].clone(),
        // Only line breaks are escaped, in what clients draw.
        "properties" => {
            let lines = text(&told.body).lines().map(|line| line.split_once(": ").unwrap_or((line, "")));
            lines.map(|(key, value)| (key, value.replace("\\n", "\n"))).collect()
        }
        _ => {
            let mut properties = Map::new();
            flatten("", &files::read(format, &told.body)?, &mut properties);
            properties.into()
        }
    }))
}

/// `None` if placeholders are circular. Only a file has its placeholders replaced.
fn rendered(format: &str, sources: &[(String, Vec<&Value>)], resolves: bool) -> Option<Value> {
    // An entry with a longer key comes later, and overrides a part of a document.
    let properties = |entries: &[&Value]| Map::from_iter(entries.iter().flat_map(|entry| layouts::properties(entry)));
    if format.is_empty() {
        return Some(sources.iter().map(|(name, all)| json!({ "name": name, "source": properties(all) })).collect());
    }
    let mut merged = Map::new();
    for stronger in sources.iter().rev().map(|(_, entries)| properties(entries)) {
        // A list replaces all items of a weaker one.
        merged.retain(|key, _| stronger.keys().all(|other| other.split('[').next() != key.split('[').next()));
        merged.extend(stronger);
    }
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
    use super::*;

    #[test]
    fn placeholders_have_defaults_and_escapes_and_no_cycles() {
        let properties = json!({ "a": 1, "b": "<${a}>", "c": "${c}" });
        let expand = |text| expanded(text, properties.as_object().unwrap(), &[]);
        assert_eq!(expand(r"${b} ${x:${a}} ${x} \${a} ${a").unwrap(), "<1> 1 ${x} ${a} ${a");
        assert_eq!(expand("${c}"), None);
    }
}
