//! What a setting is, and how it is found and named.

mod table;

use std::time::Duration;

pub use self::table::{LOG_DEFAULT, SETTINGS};
use super::units::{format_bytes, format_duration};

/// A setting.
pub struct Setting {
    /// The table and the key in the file, like `http.listen`.
    pub name: &'static str,
    pub form: Form,
    pub fallback: Fallback,
    /// The option of `confman serve`, if there is one.
    pub flag: Option<&'static str>,
    /// Whether SIGHUP applies a change, without a restart.
    pub reloads: bool,
    /// The description, in Markdown.
    pub about: &'static str,
}

/// The type of a value.
#[derive(Clone, Copy)]
pub enum Form {
    /// A string. The description says which ones are valid.
    Text,
    /// A string that is never printed.
    Secret,
    /// Host and port.
    Address,
    /// `http://` or `https://`, host and port.
    Url,
    /// A file or a folder.
    Path,
    Number {
        min: u64,
        max: u64,
    },
    Duration {
        min: Duration,
        max: Duration,
    },
    Size {
        min: u64,
        max: u64,
    },
    OneOf(&'static [&'static str]),
}

/// The value of a setting that is not set.
#[derive(Clone, Copy)]
pub enum Fallback {
    /// The setting is required.
    Required,
    /// This value, as in a configuration file.
    Value(&'static str),
    /// The value is derived from other settings. This text describes it.
    Other(&'static str),
}

impl Setting {
    /// Whether the setting belongs to a list of tables. Such settings have no variable, because it could not say which
    /// element it is for.
    pub fn is_in_list(&self) -> bool {
        ["members.", "auth.apiKeys.", "auth.clientCertificates.", "auth.oidc.grants.", "auth.issuers."]
            .iter()
            .any(|list| self.name.starts_with(list))
    }

    /// The environment variable, like `CONFMAN_HTTP_LISTEN`, if there is one.
    pub fn variable(&self) -> Option<String> {
        if self.is_in_list() {
            return None;
        }
        let mut variable = PREFIX.to_owned();
        for c in self.name.chars() {
            match c {
                '.' => variable.push('_'),
                c if c.is_ascii_uppercase() => variable.extend(['_', c]),
                c => variable.push(c.to_ascii_uppercase()),
            }
        }
        Some(variable)
    }

    pub fn is_secret(&self) -> bool {
        matches!(self.form, Form::Secret)
    }
}

/// The prefix of the environment variables.
pub const PREFIX: &str = "CONFMAN_";

/// The setting with this name.
pub fn find(name: &str) -> &'static Setting {
    let found = SETTINGS.iter().find(|setting| setting.name == name);
    found.unwrap_or_else(|| panic!("{name} is missing in the table of settings"))
}

/// The keys that are allowed in a table of the file, in the order of the reference page. `""` is the top level.
pub fn keys_of(table: &str) -> Vec<&'static str> {
    let mut keys = Vec::new();
    for setting in SETTINGS {
        let inside = match table {
            "" => Some(setting.name),
            table => setting.name.strip_prefix(table).and_then(|rest| rest.strip_prefix('.')),
        };
        let Some(key) = inside.and_then(|inside| inside.split('.').next()) else { continue };
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    keys
}

impl Form {
    /// The allowed values, as the end of a sentence that begins with "it must be".
    pub fn rule(&self) -> String {
        match self {
            Form::Text | Form::Secret => "a string".to_owned(),
            Form::Path => "a path".to_owned(),
            Form::Address => "host and port, like \"127.0.0.1:7400\"".to_owned(),
            Form::Url => {
                "http:// or https:// with host and port, and no path, like \"http://10.0.0.1:7400\"".to_owned()
            }
            Form::Number { min, max } => format!("a whole number from {min} to {max}"),
            Form::Duration { min, max } => {
                let (min, max) = (format_duration(*min), format_duration(*max));
                format!("a duration from {min} to {max}, like \"500ms\", \"3s\" or \"5m\"")
            }
            Form::Size { min, max } => {
                let (min, max) = (format_bytes(*min), format_bytes(*max));
                format!("a size from {min} to {max}, like \"64KiB\" or \"16MiB\", or a number of bytes")
            }
            Form::OneOf(words) => format!("one of {}", words.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_derived_from_names() {
        let variable = |name| find(name).variable();
        assert_eq!(variable("node").as_deref(), Some("CONFMAN_NODE"));
        assert_eq!(variable("http.listen").as_deref(), Some("CONFMAN_HTTP_LISTEN"));
        assert_eq!(variable("raft.electionTimeoutMin").as_deref(), Some("CONFMAN_RAFT_ELECTION_TIMEOUT_MIN"));
        assert_eq!(variable("members.id"), None);
    }

    #[test]
    fn names_variables_and_flags_are_unique() {
        let mut seen = std::collections::BTreeSet::new();
        for setting in SETTINGS {
            let names = [Some(setting.name.to_owned()), setting.variable(), setting.flag.map(str::to_owned)];
            for name in names.into_iter().flatten() {
                assert!(seen.insert(name.clone()), "duplicate name {name}");
            }
        }
    }

    #[test]
    fn keys_of_a_table_are_found() {
        assert_eq!(keys_of("auth"), ["apiKeys", "clientCertificates", "oidc", "issuers"]);
        assert_eq!(keys_of("members"), ["id", "peer", "url"]);
        assert!(keys_of("").starts_with(&["cluster", "node", "dataDir", "log", "http", "peer", "members"]));
    }
}
