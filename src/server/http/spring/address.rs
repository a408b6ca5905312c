//! The paths of Spring Cloud Config, and the namespaces that they name.

use confman_core::base::limits::limits;
use confman_core::base::{LogId, VersionVector};
use confman_core::model::{Namespace, SpringSource};
use confman_core::wire::Slug;

use crate::http::response::problem::Problem;

limits! {
    /// The maximum number of sources that a path names. Each takes a read.
    SOURCES_MAX: usize = 128;
}

pub(super) const SHARED: &str = SpringSource::SHARED;
pub(super) const DEFAULT_PROFILE: &str = SpringSource::DEFAULT_PROFILE;

#[derive(Clone, Copy)]
pub(super) enum Format {
    Yaml,
    Properties,
    Json,
}

#[derive(PartialEq)]
pub(super) enum Label {
    Current,
    /// One revision for each group.
    At(VersionVector),
}

/// A namespace that a path names.
pub(super) struct Named {
    pub namespace: Namespace,
    /// The name of its property source.
    pub name: String,
    /// Whether it is left out for a caller that may not read it.
    pub is_optional: bool,
    pub is_of_profile: bool,
    /// Whether its source stays empty, because it needs less of a review than the application.
    pub is_withheld: bool,
}

pub(super) struct Address {
    /// What precedes the applications in their namespaces. It is empty, or ends with a slash.
    pub parent: String,
    pub name: String,
    pub profiles: Vec<String>,
    pub label: Option<String>,
    /// `None` for the property sources.
    pub format: Option<Format>,
    /// Strongest first.
    pub labels: Vec<Label>,
    /// Strongest first.
    pub namespaces: Vec<Named>,
}

impl Address {
    pub fn parse(path: &str) -> Result<Address, Problem> {
        let segments = Vec::from_iter(path.split('/').filter(|segment| !segment.is_empty()).skip(1));
        let end = segments.iter().position(|segment| *segment == "-").ok_or_else(unknown_path)?;
        let parent = String::from_iter(segments[..end].iter().flat_map(|segment| [*segment, "/"]));
        if let Some(parent) = parent.strip_suffix('/') {
            Namespace::parse(parent).map_err(|invalid| Problem::invalid(invalid.0))?;
        }
        let file = segments.last().and_then(|last| file_name(last));
        let ((name, profiles), label, format) = match (&segments[end + 1..], file) {
            (&[_], Some((stem, format))) => (stem.rsplit_once('-').ok_or_else(unknown_path)?, None, Some(format)),
            (&[label, _], Some((stem, format))) => {
                (stem.rsplit_once('-').ok_or_else(unknown_path)?, Some(label), Some(format))
            }
            (&[name, profiles], None) => ((name, profiles), None, None),
            (&[name, profiles, label], _) => ((name, profiles), Some(label), None),
            _ => return Err(unknown_path()),
        };
        let (name, label) = (name.replace("(_)", "/"), label.map(|label| label.replace("(_)", "/")));
        let labels = labels(label.as_deref().unwrap_or("main"))?;
        let (applications, profiles) = (Vec::from_iter(items(&name)), Vec::from_iter(items(profiles)));
        if applications.is_empty() || profiles.is_empty() {
            return Err(unknown_path());
        }
        let count = (applications.len() + 1).saturating_mul(profiles.len() + 1).saturating_mul(labels.len());
        if count > SOURCES_MAX.get() {
            let most = SOURCES_MAX.get();
            return Err(Problem::invalid(format!("the path names {count} property sources: the limit is {most}")));
        }
        let namespaces = namespaces(&parent, &applications, &profiles);
        let profiles = profiles.into_iter().map(str::to_owned).collect();
        Ok(Address { parent, name, profiles, label, format, labels, namespaces })
    }

    /// Whether Spring's client sends this request before it knows its profiles. It keeps the response under any profile.
    pub fn is_first_request(&self) -> bool {
        self.format.is_none() && self.profiles == [DEFAULT_PROFILE]
    }
}

fn unknown_path() -> Problem {
    let detail = "unknown path. After /spring/- or /spring/{namespace}/-, use /{app}/{profiles}[/{label}], or \
                  [/{label}]/{app}-{profiles} with .yml, .yaml, .properties or .json";
    Problem::new(Slug::NotFound, detail)
}

pub(super) fn unknown_label(why: &str) -> Problem {
    Problem::new(Slug::NotFound, format!("unknown label: {why}"))
}

fn file_name(segment: &str) -> Option<(&str, Format)> {
    match segment.rsplit_once('.')? {
        (stem, "yml" | "yaml") => Some((stem, Format::Yaml)),
        (stem, "properties") => Some((stem, Format::Properties)),
        (stem, "json") => Some((stem, Format::Json)),
        _ => None,
    }
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|item| !item.is_empty())
}

/// Adjacent revisions of different groups are one label: the version of a response has that form.
fn labels(list: &str) -> Result<Vec<Label>, Problem> {
    let mut labels = Vec::new();
    for item in list.split(',').map(str::trim) {
        match (item.parse::<LogId>(), labels.last_mut()) {
            (Ok(revision), Some(Label::At(versions))) if versions.get(revision.group()).is_none() => {
                versions.extend([revision]);
            }
            (Ok(revision), _) => labels.push(Label::At(VersionVector::from_iter([revision]))),
            (Err(_), _) if matches!(item, "main" | "master") => labels.push(Label::Current),
            (Err(_), _) => return Err(unknown_label("use main, master, or a revision like 5:42")),
        }
    }
    let mut distinct = Vec::new();
    for label in labels.into_iter().rev() {
        if !distinct.contains(&label) {
            distinct.push(label);
        }
    }
    Ok(distinct)
}

/// The order of Spring's `JdbcEnvironmentRepository`. An invalid name has no entries, and is left out.
fn namespaces(parent: &str, applications: &[&str], profiles: &[&str]) -> Vec<Named> {
    let mut all = Vec::<Named>::new();
    for profile in profiles.iter().rev().map(Some).chain([None]) {
        for application in applications.iter().rev().chain([&SHARED]) {
            let path = format!("{parent}{application}{}", profile.map(|it| format!("/{it}")).unwrap_or_default());
            let Ok(namespace) = Namespace::parse(&path) else { continue };
            // Spring's client recognizes the source of a profile by a hyphen before the profile.
            let name = profile.map(|profile| format!("{path} ({application}-{profile})")).unwrap_or(path);
            if all.iter().all(|named| named.namespace != namespace) {
                let is_optional = !applications.contains(application);
                all.push(Named { namespace, name, is_optional, is_of_profile: profile.is_some(), is_withheld: false });
            }
        }
    }
    all
}
