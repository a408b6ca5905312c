//! The environment variables that entries become, for each value of `confman run --names`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use confman_core::wire::layers::Target;
use confman_core::wire::{self, Entry, ValueType};
use confman_plans::formats::nesting;
use serde_json::value::RawValue;

use super::run::Variables;
use crate::output;

/// Deeper lists and mappings remain JSON.
const DEPTH_MAX: usize = 64;
/// What the variables of all JSON values may have together. No system takes a larger environment.
const EXPANDED_BYTES_MAX: usize = 32 << 20;
/// Spring reads properties with their exact names from this variable.
const SPRING_JSON: &str = "SPRING_APPLICATION_JSON";
/// The number of keys that a warning names.
const NAMED_MAX: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Names {
    Keep,
    Upper,
    Dotnet,
    Spring,
    SpringJson,
}

/// The variables of one entry, and the bytes that are left for all.
struct Expansion<'a> {
    found: Vec<(String, String)>,
    bytes_left: &'a mut usize,
}

impl Names {
    /// How the layers of a namespace merge for these names.
    pub fn target(self) -> Target<'static> {
        match self {
            Names::Keep | Names::Upper => Target::Flat,
            Names::Dotnet => Target::Dotnet,
            Names::Spring | Names::SpringJson => Target::Spring,
        }
    }

    /// The error has a line for each key that cannot be a variable.
    pub fn variables(self, entries: &[Entry]) -> Result<Variables, String> {
        let (mut keys, mut variables, mut wrong) = (BTreeMap::new(), Variables::new(), Vec::new());
        let (mut properties, mut bytes_left) = (BTreeMap::new(), EXPANDED_BYTES_MAX);
        for entry @ Entry { key, .. } in entries {
            // Spring binds a key like `DB_URL` only from a variable.
            if self == Names::SpringJson && !is_variable(key) {
                properties.extend(self.variables_of(entry, &mut bytes_left)?);
                continue;
            }
            let style = if self == Names::SpringJson { Names::Spring } else { self };
            if let Err(why) = style.name(entry) {
                wrong.push(why);
                continue;
            }
            for (name, value) in style.variables_of(entry, &mut bytes_left)? {
                if wire::Variables::is_of_system(&name, key) {
                    continue;
                }
                // .NET ignores the case of names.
                let folded = if self == Names::Dotnet { name.to_lowercase() } else { name.clone() };
                if name.is_empty() || name.contains(['=', '\0']) {
                    wrong.push(format!(
                        "the key {key:?} yields an invalid variable name: empty, or with = or a zero byte"
                    ));
                } else if let Some(other) = keys.insert(folded, key) {
                    // The rest of the name comes from the value, which may be a secret.
                    wrong.push(format!("the keys {other:?} and {key:?} would be one variable, {}", self.name(entry)?));
                } else if value.contains('\0') {
                    wrong.push(format!("the value of the key {key:?} has a zero byte, which ends a variable"));
                }
                variables.insert(name, value);
            }
        }
        if !properties.is_empty() {
            let json = serde_json::to_string(&properties).expect("strings always become JSON");
            if variables.insert(SPRING_JSON.to_owned(), json).is_some() {
                wrong.push(format!("the key {SPRING_JSON} cannot stand beside other keys, which need that variable"));
            }
        }
        wrong.dedup();
        if wrong.is_empty() { Ok(variables) } else { Err(wrong.join("\n")) }
    }

    /// Names the keys that set no variable, because theirs belongs to the system.
    pub fn left_out(self, entries: &[Entry]) -> Vec<String> {
        let note = |entry: &Entry| {
            let key = &entry.key;
            let name = self.name(entry).ok().filter(|name| wire::Variables::is_of_system(name, key))?;
            Some(format!(
                "left out the key {key:?}, which would replace {name}. To set that variable, name the key {name}"
            ))
        };
        entries.iter().filter_map(note).collect()
    }

    /// Names the keys that the program may get under another name. A variable cannot show which names are keys of a map.
    pub fn warning(self, entries: &[Entry]) -> Option<String> {
        let (is_in_doubt, problem, advice): (fn(&Entry) -> bool, _, _) = match self {
            Names::Spring => (
                loses_spelling,
                "variables cannot carry hyphens and capitals, so Spring renames the keys of maps among",
                "--names spring-json keeps them",
            ),
            Names::Dotnet => (
                |entry| entry.key.contains('.') && divides_at_slash(entry),
                "a slash divides the first name of",
                "Write : between the names of a key to keep its slashes",
            ),
            _ => return None,
        };
        let mut keys = Vec::from_iter(entries.iter().filter(|entry| is_in_doubt(entry)).map(|it| it.key.clone()));
        // Maps are mostly deeper than other settings.
        keys.sort_by_key(|key| Reverse(key.matches('.').count()));
        let named = output::one_line(&output::some_of(&keys, NAMED_MAX));
        (!keys.is_empty()).then(|| format!("warning: {problem} {named}. {advice}"))
    }

    fn variables_of(self, entry: &Entry, bytes_left: &mut usize) -> Result<Vec<(String, String)>, String> {
        let name = self.name(entry)?;
        if entry.value_type != ValueType::Json {
            return Ok(vec![(name, entry.value.clone())]);
        }
        let mut expansion = Expansion { found: Vec::new(), bytes_left };
        self.expand(name, &entry.value, 0, &mut expansion).map(|()| expansion.found).ok_or_else(|| {
            format!("with the key {:?}, the variables would have more than {} MiB", entry.key, EXPANDED_BYTES_MAX >> 20)
        })
    }

    fn name(self, entry @ Entry { key, labels, .. }: &Entry) -> Result<String, String> {
        Ok(match self {
            Names::Keep | Names::SpringJson => key.to_owned(),
            Names::Upper => wire::Variables::name_of(key, wire::Variables::keeps_name(labels.as_ref()))?,
            // With .NET's own separators, a dot belongs to a name: `Logging:LogLevel:Microsoft.AspNetCore`.
            Names::Dotnet if key.contains(':') || key.contains("__") => key.replace(':', "__"),
            Names::Dotnet => {
                let mut names =
                    Vec::from_iter(nesting::names(key, ".", labels.as_ref()).into_iter().map(str::to_owned));
                if divides_at_slash(entry) {
                    names[0] = names[0].replace('/', "__");
                }
                names.join("__")
            }
            Names::Spring => spring(key),
        })
    }

    /// Adds the variables of a JSON value. .NET and Spring read lists and mappings from a variable for each item. `None` if
    /// they are too large: each repeats the names above it.
    fn expand(self, name: String, json: &str, depth: usize, all: &mut Expansion<'_>) -> Option<()> {
        *all.bytes_left = all.bytes_left.checked_sub(name.len())?;
        let is_framework = !matches!(self, Names::Keep | Names::Upper);
        let is_list = json.trim_start().starts_with('[');
        match (is_framework && depth < DEPTH_MAX).then(|| members(json)).flatten() {
            Some(members) if members.is_empty() => all.found.extend(is_list.then_some((name, String::new()))),
            Some(members) => {
                for (member, value) in members {
                    let name = match self {
                        Names::Spring => format!("{name}_{}", spring(&member)),
                        Names::SpringJson if is_list => format!("{name}[{member}]"),
                        Names::SpringJson if member.starts_with('[') => format!("{name}{member}"),
                        Names::SpringJson => format!("{name}.{member}"),
                        _ => format!("{name}__{}", member.replace(':', "__")),
                    };
                    self.expand(name, value.get(), depth + 1, all)?;
                }
            }
            None => {
                let string = serde_json::from_str(json).ok().filter(|_| is_framework);
                all.found.push((name, string.unwrap_or_else(|| ValueType::Json.as_text(json).to_owned())));
            }
        }
        Some(())
    }
}

/// A path like `db/host` has slashes between its names. After a dot, and in a key of a nested file, they belong to a name.
fn divides_at_slash(Entry { key, labels, .. }: &Entry) -> bool {
    let is_nested = labels.as_ref().is_some_and(|labels| labels.contains_key(nesting::LABEL));
    let has_own_separators = key.contains(':') || key.contains("__");
    !is_nested && !has_own_separators && key.split('.').next().is_some_and(|first| first.contains('/'))
}

/// Whether a key is spelled like `DB_URL`.
fn is_variable(key: &str) -> bool {
    key.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_')
}

/// Whether Spring reads another spelling from the variable of a name below the first one.
fn loses_spelling(entry: &Entry) -> bool {
    let is_lost =
        |name: &str| name.chars().any(|c| !(c.is_ascii_lowercase() || c.is_ascii_digit() || ".[]".contains(c)));
    let has_lost_name = |name: &str| name.find(['.', '[']).is_some_and(|at| is_lost(&name[at..]));
    let properties = Names::SpringJson.variables_of(entry, &mut { EXPANDED_BYTES_MAX });
    properties.is_ok_and(|all| all.iter().any(|(name, _)| has_lost_name(name)))
}

/// The members of a mapping, or the items of a list with their indexes.
fn members(json: &str) -> Option<BTreeMap<String, &RawValue>> {
    match serde_json::from_str::<Vec<&RawValue>>(json) {
        Ok(items) => Some((0usize..).map(|index| index.to_string()).zip(items).collect()),
        Err(_) => serde_json::from_str(json).ok(),
    }
}

/// See "Binding From Environment Variables" in the reference of Spring Boot.
fn spring(key: &str) -> String {
    // In a dotted name, Spring ignores `_` as it ignores `-`. Other keys may be variable names already.
    let ignored: &[char] = if key.contains('.') { &['-', '_'] } else { &['-'] };
    let key = key.replace(ignored, "").to_ascii_uppercase();
    let parts = key.split(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && c != '_');
    Vec::from_iter(parts.filter(|part| !part.is_empty())).join("_")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(key: &str, json: &str) -> Entry {
        Entry { key: key.to_owned(), value_type: ValueType::Json, value: json.to_owned(), ..Entry::default() }
    }

    #[test]
    fn a_name_of_a_nested_file_keeps_its_dots_for_dotnet() {
        let labels = Some([(nesting::LABEL.to_owned(), "2".to_owned())].into());
        assert_eq!(Names::Dotnet.name(&Entry { labels, ..entry("Log.App.Web", "1") }).unwrap(), "Log__App.Web");
    }

    #[test]
    fn each_style_has_the_names_of_its_programs() {
        let list = r#"[{"a-b.c":"x"},1.10,null]"#;
        for (names, key, json, expected) in [
            (Names::Keep, "%prod.\u{540d} x", "[1]", "%prod.\u{540d} x=[1]"),
            (Names::Upper, "db.pool-size", "\"a\"", "DB_POOL_SIZE=\"a\""),
            (Names::Dotnet, "Log:Microsoft.Hosting", "1", "Log__Microsoft.Hosting=1"),
            (Names::Dotnet, "A.b", list, "A__b__0__a-b.c=x A__b__1=1.10 A__b__2="),
            (Names::Dotnet, "Limits.image/png", "1", "Limits__image/png=1"),
            (Names::Dotnet, "app/db.host", "1", "app__db__host=1"),
            (Names::SpringJson, "DB_URL", "1", "DB_URL=1"),
            (Names::SpringJson, "a", list, r#"SPRING_APPLICATION_JSON={"a[0].a-b.c":"x","a[1]":"1.10","a[2]":""}"#),
            (Names::Spring, "my.pool[0].max-size", "1", "MY_POOL_0_MAXSIZE=1"),
            (Names::Spring, "a.\u{540d}", "[]", "A_\u{540d}="),
            (Names::Spring, "a", list, "A_0_AB_C=x A_1=1.10 A_2="),
        ] {
            let variables = names.variables(&[entry(key, json)]).unwrap();
            assert_eq!(Vec::from_iter(variables.iter().map(|(name, it)| format!("{name}={it}"))).join(" "), expected);
        }
    }

    #[test]
    fn a_warning_names_the_keys_that_may_be_renamed() {
        for (names, key, json, warns) in [
            (Names::Spring, "a.table-owner", "1", true),
            (Names::Spring, "a", r#"{"OrderService":1}"#, true),
            (Names::Spring, "my-app.hosts[0]", "[1]", false),
            (Names::Spring, "DB_URL", "1", false),
            (Names::SpringJson, "a.table-owner", "1", false),
            (Names::Dotnet, "image/png.max", "1", true),
            (Names::Dotnet, "db/host", "1", false),
        ] {
            assert_eq!(names.warning(&[entry(key, json)]).is_some_and(|it| it.contains(key)), warns, "{key}");
        }
    }

    #[test]
    fn only_a_key_with_its_very_name_sets_a_variable_of_the_system() {
        let entries = ["PATH", "home", "ld.preload", "ld.sdk-key", "path", "user"].map(|key| entry(key, "1"));
        for (names, expected, left_out) in
            [(Names::Upper, "LD_SDK_KEY PATH USER", 3), (Names::Spring, "LD_SDKKEY PATH USER", 3)]
        {
            let variables: Vec<String> = names.variables(&entries).unwrap().into_keys().collect();
            assert_eq!(variables.join(" "), expected);
            assert_eq!(names.left_out(&entries).len(), left_out);
        }
        assert_eq!(Names::Keep.variables(&entries).unwrap().len(), entries.len());
    }

    #[test]
    fn a_value_that_expands_too_far_is_refused() {
        let json = format!(r#"{{"{}":[{}1]}}"#, "n".repeat(100_000), "1,".repeat(1000));
        assert!(Names::Dotnet.variables(&[entry("a", &json)]).unwrap_err().contains("more than 32 MiB"));
    }

    #[test]
    fn invalid_and_equal_names_are_refused() {
        for (names, keys) in
            [(Names::Keep, "a=b"), (Names::Dotnet, "a.b A:B"), (Names::Spring, "a-b ab"), (Names::Spring, "%")]
        {
            assert!(names.variables(&Vec::from_iter(keys.split(' ').map(|key| entry(key, "1")))).is_err(), "{keys}");
        }
    }
}
