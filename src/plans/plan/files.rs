//! What files want. Their meaning depends on the entries that exist: see [`formats::existing`].

mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use confman_core::base::Encoding;
use confman_core::model::key_matches;
use confman_core::wire::{Entry, PlanNote, ValueType};

use super::inherited::Inherited;
use super::nesting::Nesting;
use super::round_trip::Check;
use super::state::State;
use super::types::{Overridden, Typing, is_null};
use super::{Settings, Step, Wanted, general_note, goals, is_unchanged, kind, note};
use crate::formats::round_trip::{self, Original};
use crate::formats::spelling::Spelling;
use crate::formats::{self, Destination, Line, Parsed, Problems, Source, Unreadable, existing, shell_word};

/// How to read a file, and what it may change.
#[derive(Clone, Default)]
pub struct FileOptions {
    /// Helps to detect the format.
    pub name: Option<PathBuf>,
    pub format: Option<Source>,
    /// It does not apply to a file as `confman pull` writes it, or with `whole_key`.
    pub encoding: Encoding,
    /// The format if none can be detected, or if the namespace has the entries of that reading.
    pub fallback: Option<Source>,
    pub namespace: Option<String>,
    pub prefix: String,
    /// `None` is a dot.
    pub separator: Option<String>,
    pub profiles: Vec<String>,
    /// Delete the entries with the prefix that the file lacks, except secrets.
    pub prune: bool,
    /// With `prune`, accept a plain file without entries.
    pub allow_empty: bool,
    /// Patterns of the keys that become secrets.
    pub secret_keys: Vec<String>,
    /// The file is kept in a repository: it sets the description and the parents, and has no value of a secret.
    pub is_tracked: bool,
    /// Leave the entries alone.
    pub settings_only: bool,
    /// Store the file as one entry with this key, after the prefix.
    pub whole_key: Option<String>,
    /// The number of items that a file of any length may have. `None` is the limit of the commands.
    pub items_max: Option<usize>,
}

/// A file that could be parsed.
pub struct File {
    options: FileOptions,
    /// Kept if it may have to be parsed again.
    text: Option<String>,
    /// The warnings about its encoding.
    encoding: Problems,
    /// The parts that no entry holds, like comments.
    unstored_parts: Vec<&'static str>,
    /// The variables that have got the keys of existing entries.
    renamed: Vec<String>,
    pub parsed: Parsed,
}

impl FileOptions {
    pub(super) fn separator(&self) -> &str {
        self.separator.as_deref().unwrap_or(".")
    }

    fn destination<'a>(&'a self, objects: &'a [String]) -> Destination<'a> {
        let (namespace, prefix, profiles) = (self.namespace.as_deref(), &self.prefix, &self.profiles);
        let separator = self.separator();
        let items_max = self.items_max.unwrap_or(formats::ITEMS_MAX);
        Destination { namespace, prefix, separator, profiles, objects, items_max }
    }

    fn parse(&self, text: &str, format: Option<Source>, objects: &[String]) -> Result<Parsed, Unreadable> {
        formats::read(self.name.as_deref(), text, format, &self.destination(objects))
    }

    fn makes_secret(&self, key: &str) -> bool {
        self.secret_keys.iter().any(|pattern| key_matches(pattern, key))
    }
}

impl File {
    pub fn read(bytes: &[u8], options: FileOptions) -> Result<File, Unreadable> {
        if let Some(key) = &options.whole_key {
            let name = options.name.as_deref();
            let parsed = formats::whole::read(name, key, bytes, options.format, &options.destination(&[]))?;
            return Ok(File {
                text: None,
                options,
                encoding: Problems::default(),
                unstored_parts: Vec::new(),
                renamed: Vec::new(),
                parsed,
            });
        }
        // `confman pull` writes UTF-8, also beside files in another encoding.
        if options.encoding != Encoding::UTF_8
            && let Ok(file) = File::read(bytes, FileOptions { encoding: Encoding::UTF_8, ..options.clone() })
            && file.parsed.settings.is_some()
        {
            return Ok(file);
        }
        let (text, encoding) = formats::decode(options.name.as_deref(), bytes, options.format, options.encoding)?;
        let parsed = match options.parse(&text, options.format, &[]) {
            Err(_) if options.fallback.is_some() => options.parse(&text, options.fallback, &[])?,
            parsed => parsed?,
        };
        let mut file = File { text: None, options, encoding, unstored_parts: Vec::new(), renamed: Vec::new(), parsed };
        if file.has_round_trip() {
            file.unstored_parts = round_trip::unstored_parts(&text, &file.parsed);
        }
        file.text = file.may_differ().then_some(text);
        Ok(file)
    }

    /// Whether the entries that exist can change its meaning, and so its problems.
    pub fn may_differ(&self) -> bool {
        self.parsed.is_nested || self.has_other_format()
    }

    /// Whether an export is meant to replace it. A tracked file stays in its repository, and a prefix stays in the keys.
    fn has_round_trip(&self) -> bool {
        let FileOptions { is_tracked, prefix, whole_key, .. } = &self.options;
        let is_for_programs = self.parsed.source.is_some_and(round_trip::is_for_programs);
        is_for_programs && !is_tracked && prefix.is_empty() && whole_key.is_none()
    }

    fn check_of_round_trip(&self) -> Option<Check> {
        if !self.has_round_trip() || !self.renamed.is_empty() || self.parsed.lines.is_empty() {
            return None;
        }
        Some(Check {
            namespace: self.options.namespace.clone()?,
            original: Original::new(&self.parsed, self.parsed.source?, self.options.separator()),
            unstored_parts: self.unstored_parts.clone(),
            tells_nesting: self.tells_nesting(),
            spellings: BTreeMap::new(),
        })
    }

    /// Whether the first name of each key is its section.
    fn has_sections(&self) -> bool {
        self.parsed.source == Some(Source::Ini)
            && self.options.prefix.is_empty()
            && !self.options.separator().is_empty()
    }

    fn tells_nesting(&self) -> bool {
        self.options.whole_key.is_none() && (self.parsed.tells_nesting() || self.has_sections())
    }

    /// Gives a line what the file cannot say, from the entry that it replaces or overrides.
    fn fit(&self, line: &mut Line, entry: &Entry, source: Source) {
        if self.options.whole_key.is_none() {
            existing::fit(line, entry, source);
        } else if entry.value_type.check_new(&line.value).is_ok() {
            line.value_type = entry.value_type;
        }
    }

    fn has_other_format(&self) -> bool {
        self.parsed.settings.is_none() && self.options.fallback.is_some_and(|it| Some(it) != self.parsed.source)
    }

    /// The items that cannot be entries.
    pub fn problems(&self) -> Vec<PlanNote> {
        let mut all = self.notes(&self.parsed.problems, "problems");
        all.extend((self.parsed.is_partial && self.options.prune).then(|| self.partial()));
        let is_empty = all.is_empty() && self.parsed.lines.is_empty() && self.parsed.settings.is_none();
        if is_empty && self.options.prune && !self.options.allow_empty {
            all.push(PlanNote { kind: kind::EMPTY.to_owned(), ..self.note(None, "the file has no entries") });
        }
        all
    }

    pub fn warnings(&self) -> Vec<PlanNote> {
        let mut all = [self.notes(&self.encoding, "warnings"), self.notes(&self.parsed.warnings, "warnings")].concat();
        all.extend(self.notes(&self.parsed.changes, "changes of meaning").into_iter().map(changing_meaning));
        all.sort_by_key(|note| note.line);
        all.extend(self.parsed.is_partial.then(|| changing_meaning(self.partial())));
        let is_unused = |pattern: &&String| {
            !self.parsed.lines.iter().map(|line| &line.key).chain(&self.renamed).any(|key| key_matches(pattern, key))
        };
        let unused = self.options.secret_keys.iter().filter(|pattern| *pattern != "*").filter(is_unused);
        all.extend(unused.map(|pattern| self.note(None, &format!("no key matches {pattern:?}, which names secrets"))));
        all
    }

    fn partial(&self) -> PlanNote {
        self.note(None, "the file is only a part of a longer list")
    }

    fn notes(&self, problems: &Problems, noun: &str) -> Vec<PlanNote> {
        let (count, listed) = (problems.count(), problems.iter().len());
        let total = (count > listed)
            .then(|| self.note(None, &format!("the file has {count} {noun}, of which {listed} follow")));
        total.into_iter().chain(problems.iter().map(|(line, why)| self.note(Some(line), why))).collect()
    }

    fn note(&self, line: Option<usize>, message: &str) -> PlanNote {
        let namespace = self.options.namespace.clone();
        PlanNote { namespace, line, ..general_note(kind::FILE, message.to_owned()) }
    }

    pub(super) fn namespaces(&self) -> BTreeSet<&str> {
        let mut all = BTreeSet::from_iter(self.options.namespace.as_deref());
        self.parsed.lines.iter().for_each(|line| _ = all.insert(&line.namespace));
        all
    }

    /// The parents that it sets.
    pub(super) fn parents(&self) -> &[String] {
        self.parsed.settings.as_ref().filter(|_| self.options.is_tracked).map_or(&[], |settings| &settings.parents)
    }

    /// The entries that it would set or repeat even if they are secrets.
    pub(super) fn secrets_to_set<'a>(&'a self, state: &'a State) -> impl Iterator<Item = (&'a str, &'a str)> {
        let inherited = self.inherited(state);
        let lines = self.parsed.lines.iter().filter(|line| self.may_set_secret(&line.key));
        lines.map(move |line| match inherited.as_ref().and_then(|inherited| inherited.entry(line)) {
            Some(entry) => (entry.namespace.as_str(), entry.key.as_str()),
            None => (line.namespace.as_str(), line.key.as_str()),
        })
    }

    /// `None` if the file lists the entries that a namespace is meant to store, even if it inherits their values.
    fn inherited<'a>(&self, state: &'a State) -> Option<Inherited<'a>> {
        let source = self.parsed.source.filter(|source| !matches!(source, Source::Entries | Source::Pulled))?;
        let is_own = self.options.is_tracked || self.parsed.settings.is_some() || self.options.whole_key.is_some();
        let tells_nesting = self.parsed.tells_nesting() && self.options.prefix.is_empty();
        (!is_own).then(|| Inherited::new(state, &self.options, source, tells_nesting))
    }

    fn may_set_secret(&self, key: &str) -> bool {
        (!self.options.is_tracked && self.parsed.settings.is_none()) || self.options.makes_secret(key)
    }

    /// Parses it again if the namespace has it in another format, or if one of its mappings may be one entry.
    pub(super) fn fitted(mut self, state: &State) -> File {
        let (Some(text), Some(namespace)) = (self.text.take(), &self.options.namespace) else { return self };
        if self.has_other_format()
            && let Ok(plain) = self.options.parse(&text, self.options.fallback, &[])
        {
            let keys = BTreeSet::from_iter(self.parsed.lines.iter().map(|line| &line.key));
            if plain.lines.iter().any(|line| !keys.contains(&line.key) && state.own(namespace, &line.key).is_some()) {
                self.parsed = plain;
            }
        }
        let separator = self.options.separator();
        // An inherited object counts unless the namespace has its members as entries.
        let is_divided = |key: &str| {
            let (start, own) = (format!("{key}{separator}"), state.stored.get(namespace));
            own.and_then(|own| own.entries.range(start.clone()..).next()).is_some_and(|(it, _)| it.starts_with(&start))
        };
        let all = state.family.lineage(namespace).into_iter().flat_map(|source| state.entries(source));
        // Keys merge with the other members of an inherited object. Names that are no valid keys cannot.
        let keys = BTreeSet::from_iter(self.parsed.lines.iter().map(|line| line.key.as_str()));
        let is_merged =
            |entry: &Entry| self.parsed.problems.is_empty() && existing::has_other_members(entry, &keys, separator);
        let shown = all.filter(|entry| {
            entry.namespace == *namespace
                || (state.effective(namespace, &entry.key) == Some(*entry)
                    && !is_divided(&entry.key)
                    && !is_merged(entry))
        });
        let objects = existing::objects(shown);
        if !objects.is_empty() && self.parsed.is_nested {
            match self.options.parse(&text, self.parsed.source, &objects) {
                Ok(parsed) => self.parsed = parsed,
                Err(unreadable) => {
                    self.parsed.lines.clear();
                    self.parsed.problems.add(1, unreadable.what);
                }
            }
        }
        self
    }

    /// Returns the lines of the items whose values the namespace already has.
    fn want_entries(&mut self, state: &State, wanted: &mut Wanted) -> BTreeSet<usize> {
        let source = self.parsed.source.unwrap_or(Source::Entries);
        let (lines, numbers) = (std::mem::take(&mut self.parsed.lines), std::mem::take(&mut self.parsed.numbers));
        if self.tells_nesting()
            && let Some(namespace) = &self.options.namespace
        {
            let separator = Some(self.options.separator().to_owned());
            wanted.nesting.insert(namespace.clone(), Nesting { separator, prefix: self.options.prefix.clone() });
        }
        wanted.steps.reserve(lines.len());
        let lacks_types = self.options.whole_key.is_none() && existing::lacks_types(source);
        let names = lines.iter().map(|line| (line.namespace.as_str(), line.key.as_str()));
        let enclosed = if lacks_types { state.enclosed(names) } else { BTreeMap::new() };
        let mut inherited = self.inherited(state);
        let mut changed_lines = BTreeSet::new();
        let mut known_lines: BTreeSet<usize> = numbers.iter().copied().collect();
        let has_spellings = self.options.whole_key.is_none() && self.parsed.settings.is_none();
        for (n, (mut line, number)) in lines.into_iter().zip(numbers).enumerate() {
            let is_secret = self.fit_variables(&mut line, state) || self.options.makes_secret(&line.key);
            let spelling = has_spellings.then(|| Spelling::take(&mut line.labels, source)).flatten();
            if inherited.as_mut().is_some_and(|inherited| inherited.has(&line, spelling.as_ref(), is_secret)) {
                wanted.notes.unchanged += 1;
                continue;
            }
            let is_untyped = lacks_types && line.value_type == ValueType::String;
            let old = state.own(&line.namespace, &line.key);
            let effective = state.effective(&line.namespace, &line.key);
            if let Some(entry) = effective
                && self.has_sections()
                && self.tells_nesting()
            {
                existing::fit_section(&mut line, entry, self.options.separator());
            }
            match (old, effective) {
                (Some(own), _) => self.fit(&mut line, own, source),
                (_, Some(inherited)) if existing::adds_no_member(&line, inherited, source) => {
                    wanted.notes.unchanged += 1;
                    continue;
                }
                // An override does not take the labels of what it overrides.
                (_, Some(inherited)) => self.fit(&mut line, &Entry { labels: None, ..inherited.clone() }, source),
                _ => {}
            }
            let overridden = match effective {
                None => enclosed.get(&n).and_then(|enclosed| enclosed.member),
                Some(entry) if old.is_none() && !entry.secret && is_null(entry.value_type, &entry.value) => {
                    Some(Overridden { value_type: ValueType::Json, is_null: true, is_inherited: true })
                }
                Some(_) => None,
            };
            // The type of what the line replaces, if its value does not parse as that.
            let mut misfit = effective
                .filter(|entry| is_untyped && entry.value_type != line.value_type)
                .filter(|entry| entry.secret || !is_null(entry.value_type, &entry.value))
                .map(|entry| entry.value_type.as_str());
            if is_untyped && overridden.is_some() {
                let typing = Typing::over(overridden, is_secret, |_| &line.value);
                line.value_type = typing.value_type;
                misfit = typing.lost.map(ValueType::as_str);
            }
            let (namespace, key, mut new) = line.into_parts();
            if is_secret {
                new.secret = Some(true);
            }
            if !old.is_some_and(|old| !old.masked && old.value_type == new.value_type && old.value == new.value) {
                changed_lines.insert(number);
            }
            if effective.is_none() {
                wanted.notes.warnings.extend(self.keep_name(&key, &mut new, number));
            }
            let is_respelled = |spelling: &Spelling| {
                !spelling.is_in(None) || !spelling.is_in(effective.and_then(|entry| entry.labels.as_ref()))
            };
            if let Some(spelling) = spelling.filter(is_respelled) {
                wanted.spellings.entry(namespace.clone()).or_default().insert(key.clone(), spelling);
            }
            // A pulled file may have an old value that is not valid as a new one.
            let is_new = self.parsed.settings.is_some() && !old.is_some_and(|old| is_unchanged(old, &new));
            let problem =
                if (old.is_some_and(|old| old.secret) || new.secret == Some(true)) && !self.may_set_secret(&key) {
                    Some((kind::SECRET, "it is a secret. Remove its value from the file".to_owned()))
                } else if let Some(name) = misfit {
                    let remedy = "Correct it, or change the type with `confman set --type`";
                    Some((
                        kind::INVALID,
                        format!("the entry has the type {name}, and the value does not parse as that. {remedy}"),
                    ))
                } else {
                    is_new.then(|| goals::check_new(&new).err()).flatten().map(|why| (kind::INVALID, why))
                };
            let step = Step { namespace, key, new: Some(new), line: Some(number), origin: None, is_unread: false };
            match problem {
                Some((kind, why)) => wanted.notes.problems.push(step.note(kind, why)),
                None => wanted.steps.push(step),
            }
        }
        known_lines.retain(|line| !changed_lines.contains(line));
        known_lines
    }

    /// The entries that the file lacks.
    fn unlisted<'s>(&self, state: &'s State) -> Vec<&'s Entry> {
        let stored = Vec::from_iter(self.namespaces().into_iter().flat_map(|namespace| state.entries(namespace)));
        if stored.is_empty() {
            return stored;
        }
        let listed = BTreeSet::from_iter(self.parsed.lines.iter().map(|line| (&line.namespace, &line.key)));
        let is_unlisted = |entry: &&Entry| {
            let key = entry.key.strip_prefix(&self.options.prefix);
            key.is_some_and(|key| !self.parsed.secrets.contains(key))
                && !listed.contains(&(&entry.namespace, &entry.key))
        };
        stored.into_iter().filter(is_unlisted).collect()
    }

    /// What a pulled file has besides entries.
    fn want_settings(&self, state: &State, wanted: &mut Wanted) {
        let (Some(new), Some(namespace)) = (&self.parsed.settings, &self.options.namespace) else { return };
        for name in &self.parsed.secrets {
            let key = format!("{}{name}", self.options.prefix);
            let why = match state.effective(namespace, &key) {
                Some(entry) if entry.secret => continue,
                Some(_) => "is a plain entry",
                None => "does not exist",
            };
            let notes = if self.options.is_tracked { &mut wanted.notes.problems } else { &mut wanted.notes.skipped };
            let why = format!("the secret {key} {why}. Run `confman set {namespace} {} --secret`", shell_word(&key));
            notes.push(note(kind::SECRET, namespace, None, why));
        }
        if self.options.is_tracked {
            wanted.settings.insert(namespace.clone(), new.clone());
        } else if *new != state.namespaces.get(namespace).map(Settings::from).unwrap_or_default() {
            let why = "the description and the parents of the file: only `confman apply` sets them";
            wanted.notes.skipped.push(note(kind::SETTINGS, namespace, None, why));
        }
    }
}

fn changing_meaning(note: PlanNote) -> PlanNote {
    of_kind(kind::CHANGES_MEANING, note)
}

fn of_kind(kind: &str, note: PlanNote) -> PlanNote {
    PlanNote { kind: kind.to_owned(), stops: kind::stops(kind), ..note }
}

pub(super) fn wanted(state: &State, files: Vec<File>) -> Wanted {
    let mut wanted = Wanted::default();
    for mut file in files {
        let (before, options) = (wanted.notes.problems.len(), file.options.clone());
        wanted.notes.problems.extend(file.problems());
        let first_warning = wanted.notes.warnings.len();
        wanted.notes.warnings.extend(file.warnings());
        wanted.notes.remedies.extend(file.parsed.problems.remedies.union(&file.parsed.warnings.remedies));
        wanted.notes.with_credentials.extend(options.namespace.clone().filter(|_| file.parsed.has_secrets));
        let has_plain_values = options.is_tracked || file.parsed.settings.is_some();
        wanted.notes.with_plain_values.extend(options.namespace.clone().filter(|_| has_plain_values));
        wanted.notes.of_spring.extend(options.namespace.clone().filter(|_| file.parsed.is_of_spring));
        wanted.notes.format = file.parsed.source.map(Source::name);
        file.want_settings(state, &mut wanted);
        if options.settings_only {
            continue;
        }
        let (secrets, plain): (Vec<_>, Vec<_>) = file.unlisted(state).into_iter().partition(|entry| entry.secret);
        let check = file.check_of_round_trip();
        let first_step = wanted.steps.len();
        let known_lines = file.want_entries(state, &mut wanted);
        wanted.notes.warnings.extend(file.copied_credentials(&wanted.steps[first_step..], state));
        // An item with a problem is in the file all the same.
        if !options.prune || wanted.notes.problems.len() > before {
            wanted.notes.unlisted += plain.len();
        } else {
            wanted.steps.extend(plain.into_iter().map(|entry| Step::new(&entry.namespace, &entry.key, None)));
            let kept = |it: &Entry| note(kind::SECRET, &it.namespace, Some(&it.key), "a file does not delete a secret");
            wanted.notes.skipped.extend(secrets.into_iter().map(kept));
        }
        if let Some(mut check) = check {
            check.spellings = wanted.spellings.get(&check.namespace).cloned().unwrap_or_default();
            check.run(state, &wanted.steps[first_step..], &mut wanted.notes);
        }
        // A line whose value is refused makes no round trip.
        let invalid = wanted.notes.problems[before..].iter().filter(|problem| problem.kind == kind::INVALID);
        let refused_lines: BTreeSet<usize> = invalid.filter_map(|problem| problem.line).collect();
        let mut warnings = wanted.notes.warnings.split_off(first_warning);
        warnings.retain(|warning| warning.line.is_none_or(|line| !refused_lines.contains(&line)));
        wanted.notes.warnings.append(&mut warnings);
        // An item that writes nothing changes nothing for its program.
        for warning in &mut wanted.notes.warnings[first_warning..] {
            if warning.kind == kind::CHANGES_MEANING && warning.line.is_some_and(|line| known_lines.contains(&line)) {
                *warning = of_kind(kind::FILE, std::mem::take(warning));
            }
        }
    }
    wanted
}
