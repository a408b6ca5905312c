//! How a command tells the user which cluster it goes to.

use std::fmt;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use crate::access::profile::{self, Profile};
use crate::output;

/// The cluster of a command.
pub(crate) struct Target {
    choice: ClusterChoice,
    /// The profile of the last login, if the working directory alone has overridden it.
    hidden_login: Option<String>,
}

#[derive(Clone)]
pub(crate) enum ClusterChoice {
    Addresses(Vec<String>),
    /// The folder of a `confman dev` cluster.
    Dev(PathBuf),
    /// A profile with its name.
    Profile(String, Profile),
}

impl Target {
    /// `is_named` says whether an option or a variable has chosen the cluster.
    pub fn new(choice: ClusterChoice, is_named: bool) -> Target {
        let hides_login = !is_named && matches!(choice, ClusterChoice::Dev(_));
        let login = if hides_login { profile::find(None).ok().flatten() } else { None };
        Target { choice, hidden_login: login.map(|(name, _)| name) }
    }

    /// Says where a write went: to a person, and to anybody whose login was not used.
    pub fn tell_of_write(&self, node: &str) {
        match (&self.choice, &self.hidden_login) {
            (choice, Some(login)) => {
                output::note(&format!("sent to {choice} ({node}), not to the profile {login}: see --profile"))
            }
            _ if !io::stderr().is_terminal() => {}
            (ClusterChoice::Addresses(_), None) => output::note(&format!("sent to {node}")),
            (choice, None) => output::note(&format!("sent to {choice} ({node})")),
        }
    }
}

impl fmt::Display for ClusterChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClusterChoice::Addresses(addresses) => f.write_str(&addresses.join(", ")),
            ClusterChoice::Dev(folder) => write!(f, "the `confman dev` cluster in {}", folder.display()),
            ClusterChoice::Profile(name, _) => write!(f, "the profile {name}"),
        }
    }
}
