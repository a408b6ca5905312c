//! The sources of settings. Each overrides the ones before it: defaults, the file, environment variables, command line
//! options.

use std::path::Path;
use std::{fmt, io};

use super::section::closest;
use super::settings::{PREFIX, SETTINGS};

/// The sources of a configuration.
pub struct Sources<'a> {
    /// The path of the file. Relative paths in the file are relative to its folder.
    pub file: &'a Path,
    pub text: &'a str,
    /// Environment variables. Only those that begin with `CONFMAN_` are used.
    pub environment: &'a [(String, String)],
    /// Command line options: the name of the setting, and its value.
    pub flags: &'a [(&'static str, String)],
    /// Reads a `secretFile`.
    pub read: &'a dyn Fn(&Path) -> io::Result<String>,
}

/// The source of a value. Later variants override earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    Default,
    /// Another setting.
    Derived(&'static str),
    /// File name and line number.
    File(String),
    Variable(String),
    Flag(&'static str),
}

impl Origin {
    /// Higher values override lower ones.
    pub(super) fn precedence(&self) -> u8 {
        match self {
            Origin::Default | Origin::Derived(_) => 0,
            Origin::File(_) => 1,
            Origin::Variable(_) => 2,
            Origin::Flag(_) => 3,
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::Default => f.write_str("default"),
            Origin::Derived(what) => write!(f, "from {what}"),
            Origin::File(place) => f.write_str(place),
            Origin::Variable(name) => f.write_str(name),
            Origin::Flag(name) => f.write_str(name),
        }
    }
}

/// A setting with its effective value, for display.
#[derive(Clone, PartialEq, Eq)]
pub struct Effective {
    pub name: String,
    /// The value, as in a configuration file. Secrets are hidden.
    pub value: String,
    pub origin: Origin,
}

/// Values that override those of the file.
pub(super) struct Overrides {
    /// The values, by setting, and their sources.
    pub given: Vec<(&'static str, Origin, String)>,
    /// Unknown variables that are probably typos, with the correct name.
    pub typos: Vec<(String, String)>,
    /// Other unknown variables.
    pub ignored: Vec<String>,
}

impl Overrides {
    pub fn read(environment: &[(String, String)], flags: &[(&'static str, String)]) -> Overrides {
        let mut overrides = Overrides { given: Vec::new(), typos: Vec::new(), ignored: Vec::new() };
        for (name, value) in flags {
            let flag = super::settings::find(name).flag.expect("the setting has a flag");
            overrides.given.push((name, Origin::Flag(flag), value.clone()));
        }
        for (variable, value) in environment {
            let Some(bare) = variable.strip_prefix(PREFIX) else { continue };
            let setting = SETTINGS.iter().find(|setting| setting.variable().as_ref() == Some(variable));
            match setting {
                // An empty variable counts as unset, because many tools cannot unset one.
                Some(_) if value.is_empty() => {}
                // An option overrides the variable.
                Some(setting) if overrides.given.iter().any(|(name, ..)| *name == setting.name) => {}
                Some(setting) => {
                    overrides.given.push((setting.name, Origin::Variable(variable.clone()), value.clone()));
                }
                None => {
                    let known: Vec<String> = SETTINGS.iter().filter_map(|setting| setting.variable()).collect();
                    let known: Vec<&str> = known.iter().filter_map(|name| name.strip_prefix(PREFIX)).collect();
                    match closest(bare, &known) {
                        Some(meant) => overrides.typos.push((variable.clone(), format!("{PREFIX}{meant}"))),
                        None => overrides.ignored.push(variable.clone()),
                    }
                }
            }
        }
        overrides
    }
}
