//! Which cluster a command goes to, and how it tells the user.

use std::fmt;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use super::{ADDRESS, DEV, PROFILE, variable};
use crate::cli::access::profile::{self, Profile};
use crate::cli::{Failure, output};

/// The default address of `confman serve`.
const ADDRESS_DEFAULT: &str = "http://127.0.0.1:7400";

/// The default folder of `confman dev`.
const DEV_DEFAULT: &str = "confman-data";

/// The cluster of a command.
pub(in crate::cli) struct Target {
    pub choice: ClusterChoice,
    /// The profile of the last login, if the working directory alone has overridden it.
    hidden_login: Option<String>,
}

#[derive(Clone)]
pub(in crate::cli) enum ClusterChoice {
    Addresses(Vec<String>),
    /// The folder of a `confman dev` cluster.
    Dev(PathBuf),
    /// A profile with its name.
    Profile(String, Profile),
}

impl Target {
    /// Precedence: these options, environment variables, a `confman dev` folder, the profile of the last login, the
    /// default address.
    pub fn choose(addresses: &[String], dev: Option<&Path>, profile: Option<&str>) -> Result<Target, Failure> {
        let find = |name: Option<&str>| {
            Ok::<_, Failure>(profile::find(name)?.map(|(name, it)| ClusterChoice::Profile(name, it)))
        };
        let mut hidden_login = None;
        let choice = if !addresses.is_empty() {
            Some(ClusterChoice::Addresses(addresses.to_vec()))
        } else if let Some(folder) = dev {
            Some(ClusterChoice::Dev(folder.to_owned()))
        } else if profile.is_some() {
            find(profile)?
        } else if let Some(addresses) = variable(ADDRESS) {
            Some(ClusterChoice::Addresses(addresses.split(',').map(str::to_owned).collect()))
        } else if let Some(folder) = variable(DEV) {
            Some(ClusterChoice::Dev(folder.into()))
        } else if let Some(name) = variable(PROFILE) {
            find(Some(&name))?
        } else if Path::new(DEV_DEFAULT).join("dev.json").exists() {
            hidden_login = profile::find(None).ok().flatten().map(|(name, _)| name);
            Some(ClusterChoice::Dev(DEV_DEFAULT.into()))
        } else {
            find(None)?
        };
        let choice = choice.unwrap_or_else(|| ClusterChoice::Addresses(vec![ADDRESS_DEFAULT.to_owned()]));
        Ok(Target { choice, hidden_login })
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
