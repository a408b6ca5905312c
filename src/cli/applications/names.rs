//! The environment variables that entries become, for each value of `confman run --names`.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::run::Variables;
use crate::formats::nesting;
use crate::wire::layers::Target;
use crate::wire::{self, Entry, ValueType};

/// Deeper lists and mappings remain JSON.
const DEPTH_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Names {
    Keep,
    Upper,
    Dotnet,
    Spring,
}

impl Names {
    /// How the layers of a namespace merge for these names.
    pub fn target(self) -> Target<'static> {
        match self {
            Names::Keep | Names::Upper => Target::Flat,
            Names::Dotnet => Target::Dotnet,
            Names::Spring => Target::Spring,
        }
    }

    /// The error has a line for each key that cannot be a variable.
    pub fn variables(self, entries: &[Entry]) -> Result<Variables, String> {
        let (mut keys, mut variables, mut wrong) = (BTreeMap::new(), Variables::new(), Vec::new());
        for entry @ Entry { key, value_type, value, .. } in entries {
            let mut found = Vec::new();
            match self.name(entry) {
                Ok(name) if *value_type == ValueType::Json => self.expand(name, value, 0, &mut found),
                Ok(name) => found.push((name, value.to_owned())),
                Err(why) => wrong.push(why),
            }
            for (name, value) in found {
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
        wrong.dedup();
        if wrong.is_empty() { Ok(variables) } else { Err(wrong.join("\n")) }
    }

    fn name(self, Entry { key, labels, .. }: &Entry) -> Result<String, String> {
        Ok(match self {
            Names::Keep => key.to_owned(),
            Names::Upper => wire::Variables::name(key)?,
            // With .NET's own separators, a dot belongs to a name: `Logging:LogLevel:Microsoft.AspNetCore`.
            Names::Dotnet if key.contains(':') || key.contains("__") => key.replace(':', "__"),
            Names::Dotnet => nesting::names(key, ".", labels.as_ref()).join("__").replace('/', "__"),
            Names::Spring => spring(key),
        })
    }

    /// Adds the variables of a JSON value. .NET and Spring read lists and mappings from a variable for each item.
    fn expand(self, name: String, json: &str, depth: usize, found: &mut Vec<(String, String)>) {
        let is_framework = matches!(self, Names::Dotnet | Names::Spring);
        match (is_framework && depth < DEPTH_MAX).then(|| members(json)).flatten() {
            Some(members) if members.is_empty() => {
                found.extend(json.contains('[').then_some((name, String::new())));
            }
            Some(members) => {
                for (member, value) in members {
                    let name = match self {
                        Names::Spring => format!("{name}_{}", spring(&member)),
                        _ => format!("{name}__{}", member.replace(':', "__")),
                    };
                    self.expand(name, value.get(), depth + 1, found);
                }
            }
            None => {
                let string = serde_json::from_str(json).ok().filter(|_| is_framework);
                found.push((name, string.unwrap_or_else(|| ValueType::Json.as_text(json).to_owned())));
            }
        }
    }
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
            (Names::Spring, "my.pool[0].max-size", "1", "MY_POOL_0_MAXSIZE=1"),
            (Names::Spring, "a.\u{540d}", "[]", "A_\u{540d}="),
            (Names::Spring, "a", list, "A_0_AB_C=x A_1=1.10 A_2="),
        ] {
            let variables = names.variables(&[entry(key, json)]).unwrap();
            assert_eq!(Vec::from_iter(variables.iter().map(|(name, it)| format!("{name}={it}"))).join(" "), expected);
        }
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
