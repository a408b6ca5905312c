//! `confman login` and `logout`: profiles. A profile has the addresses and the API key of a cluster. After a sign-in at
//! an identity provider it has no key, and `sso/` keeps its tokens.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, IsTerminal};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use confman_real::{Readers, replace_file};
use serde::{Deserialize, Serialize};

use super::sso::{self, Flow, Renewer};
use crate::connection::choice::{self, Choice, Key, Source};
use crate::connection::target::ClusterChoice;
use crate::connection::{ConnectionOptions, Endpoints, TlsFiles};
use crate::terminal::secret;
use crate::{Failure, input, output};

/// The default name of a profile.
const NAME_DEFAULT: &str = "default";

#[derive(clap::Args)]
#[command(after_help = LOGIN_EXAMPLES)]
pub(crate) struct Login {
    /// The name of the profile [env: CONFMAN_PROFILE] [default: default].
    name: Option<String>,
    /// Node addresses, separated by commas [env: CONFMAN_ADDRESS] [default: those of the profile].
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    address: Vec<String>,
    /// A file that contains the API key [default: CONFMAN_KEY, or the key is read from the terminal or standard input].
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Sign in at the identity provider of the cluster, in the browser [env: BROWSER].
    #[arg(long, conflicts_with = "key_file")]
    sso: bool,
    /// Sign in with a code, in a browser on any machine. Use this over ssh.
    #[arg(long, requires = "sso")]
    device: bool,
    #[command(flatten)]
    tls: TlsFiles,
}

const LOGIN_EXAMPLES: &str = "\
Checks the API key, and saves the addresses and the key as a profile. Later commands use the profile of the last
login, unless an option, an environment variable or a `confman dev` folder selects another cluster. Without --address,
switches to an existing profile. Profiles are stored in ~/.config/confman/profiles.toml, which only you can read.

With --sso, you sign in at the identity provider of the cluster, and need no API key. The tokens are stored in
tokens.toml beside the profiles, and commands renew them. For the provider, --ca adds to the authorities
of the system.

Examples:
  confman login --sso --address https://config-1:7400
  confman login prod --sso --device
  confman login --address http://10.0.0.1:7400,http://10.0.0.2:7400
  confman login staging --address http://staging:7400 --key-file staging.key
  confman login staging
  confman login prod --address https://config-1:7400 --ca authority.pem
  confman get payments db.url --profile staging

Exit codes: 0 success, 1 no such profile, 2 usage, 3 refused, 4 unavailable.";

#[derive(clap::Args)]
#[command(after_help = LOGOUT_EXAMPLES)]
pub(crate) struct Logout {
    /// The name of the profile [env: CONFMAN_PROFILE] [default: that of the last login].
    name: Option<String>,
}

const LOGOUT_EXAMPLES: &str = "\
After `confman login --sso`, it also removes the tokens, and asks the identity provider to revoke the refresh token.

Examples:
  confman logout
  confman logout staging";

/// The addresses and the API key of a cluster, and the files for HTTPS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Profile {
    pub addresses: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    #[serde(default, skip_serializing_if = "TlsFiles::is_empty")]
    pub tls: TlsFiles,
}

/// The content of `profiles.toml`.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Profiles {
    /// The profile in use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    current: Option<String>,
    #[serde(default)]
    profiles: BTreeMap<String, Profile>,
}

impl Profiles {
    /// The path of `profiles.toml` (XDG Base Directory Specification).
    fn path() -> Option<PathBuf> {
        let folder = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let config = folder("XDG_CONFIG_HOME").or_else(|| Some(folder("HOME")?.join(".config")))?;
        Some(config.join("confman/profiles.toml"))
    }

    fn read(path: &Path) -> Result<Profiles, Failure> {
        let cannot = |why: &dyn std::fmt::Display| Failure::invalid(format!("cannot read {}: {why}", path.display()));
        match input::file(path) {
            Ok(text) => toml::from_str(&text).map_err(|error| cannot(&error.message())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Profiles::default()),
            Err(error) => Err(cannot(&error)),
        }
    }

    /// Replaces the file atomically.
    fn write(&self, path: &Path) -> Result<(), Failure> {
        let text = toml::to_string(self).expect("text and lists of text are TOML");
        let write = || {
            let folder = path.parent().unwrap_or(Path::new("."));
            fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
            replace_file(path, text.as_bytes(), Readers::Owner)
        };
        write().map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))
    }
}

pub(super) fn path() -> Result<PathBuf, Failure> {
    Profiles::path().ok_or_else(|| Failure::invalid("cannot find the folder for profiles: HOME is not set"))
}

fn unknown(name: &str, profiles: &Profiles) -> Failure {
    let known: Vec<&str> = profiles.profiles.keys().map(String::as_str).collect();
    let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
    Failure::not_found(format!("profile not found: {name} (existing profiles: {known})"))
        .advise("Create it with `confman login NAME --address URL`")
}

/// A profile with its name. Without a name, the profile in use, if there is one.
pub(crate) fn find(name: Option<&str>) -> Result<Option<(String, Profile)>, Failure> {
    let Some(path) = Profiles::path() else { return Ok(None) };
    let profiles = Profiles::read(&path)?;
    let Some(wanted) = name.or(profiles.current.as_deref()) else { return Ok(None) };
    match profiles.profiles.get(wanted) {
        Some(profile) => Ok(Some((wanted.to_owned(), profile.clone()))),
        None if name.is_none() => Ok(None),
        None => Err(Failure { exit_code: 2, ..unknown(wanted, &profiles) }),
    }
}

pub(crate) fn login(arguments: &Login) -> Result<(), Failure> {
    let Login { name: given_name, address, key_file, sso, device, tls } = arguments;
    let name = &choice::profile_name(given_name.as_deref()).unwrap_or_else(|| NAME_DEFAULT.to_owned());
    let path = path()?;
    let profiles = Profiles::read(&path)?;
    let previous = profiles.profiles.get(name);
    let variables = Source::of_variables();
    let key = key_file.clone().map(Key::File);
    let mut options = Source { addresses: address.clone(), key, tls: tls.clone(), ..Source::default() };
    // A name on the command line beats CONFMAN_ADDRESS, like --profile.
    let known = previous.filter(|_| address.is_empty() && (given_name.is_some() || variables.addresses.is_empty()));
    if known.is_some() {
        options.profile = Some(name.clone());
    } else if address.is_empty() && variables.addresses.is_empty() {
        return Err(unknown(name, &profiles));
    }
    let Choice { addresses, key, tls, .. } = choice::choose(&options, &variables)?;
    let mut profile = match known {
        Some(known) if key_file.is_none() && options.tls.is_empty() => known.clone(),
        _ => Profile { addresses, key: None, tls: tls.absolute() },
    };
    if !sso {
        profile.key = key.as_ref().map(Key::read).transpose()?;
    }
    let cluster = if *sso {
        profile.key = None;
        sso::sign_in(name, &profile, if *device { Flow::Device } else { Flow::Browser })?
    } else if known.is_some() && key_file.is_none() && !options.tls.has_certificate() {
        match Renewer::of(name, &profile, &profile.tls, ConnectionOptions::default_timeout()?)? {
            Some(renewer) => sso::check(Endpoints::of(&profile)?.with_renewer(renewer))?,
            None => check_key(&profile)?,
        }
    } else {
        // A client certificate can replace the key.
        if profile.key.is_none() && !profile.tls.has_certificate() {
            profile.key = Some(read_key()?);
        }
        let cluster = check_key(&profile)?;
        sso::sign_out(name, previous.unwrap_or(&profile))?;
        cluster
    };
    // A sign-in takes minutes, in which another command may have changed the file.
    let mut profiles = Profiles::read(&path)?;
    profiles.profiles.insert(name.clone(), profile);
    profiles.current = Some(name.clone());
    profiles.write(&path)?;
    match choice::choose(&Source::default(), &variables) {
        Ok(Choice { cluster: ClusterChoice::Profile(used, _), is_saved_identity, .. }) if used == *name => {
            if !is_saved_identity {
                output::note(&format!(
                    "commands use the key or the certificate of this environment, unless they have --profile {name}"
                ));
            }
        }
        Ok(Choice { cluster: other, .. }) => output::note(&format!(
            "with this folder and environment, commands still go to {other}, unless they have --profile {name}"
        )),
        Err(_) => {}
    }
    output::print(&format!("using cluster {cluster} (profile {name})\n"))
}

/// Asks the cluster whether it accepts the API key or the certificate. Returns its name.
fn check_key(profile: &Profile) -> Result<String, Failure> {
    Endpoints::of(profile)?.run(async |client| Ok(client.cluster().await?.cluster))
}

/// The API key for a new profile, from the terminal or standard input.
fn read_key() -> Result<String, Failure> {
    let key = if io::stdin().is_terminal() {
        secret::prompt("API key: ")?
    } else {
        input::stdin().map_err(|error| Failure::invalid(format!("cannot read the API key: {error}")))?
    };
    match key.trim() {
        "" => Err(Failure::invalid("the API key is empty")),
        key if key.contains('\n') => Err(Failure::invalid("invalid API key: it has several lines")),
        key => Ok(key.to_owned()),
    }
}

pub(crate) fn logout(arguments: &Logout) -> Result<(), Failure> {
    let path = path()?;
    let profiles = Profiles::read(&path)?;
    let name = choice::profile_name(arguments.name.as_deref()).or(profiles.current.clone());
    let name = name.unwrap_or_else(|| NAME_DEFAULT.to_owned());
    sso::sign_out(&name, profiles.profiles.get(&name).ok_or_else(|| unknown(&name, &profiles))?)?;
    // The provider may have taken seconds, in which another command may have changed the file.
    let mut profiles = Profiles::read(&path)?;
    profiles.profiles.remove(&name);
    profiles.current = profiles.current.filter(|current| *current != name);
    profiles.write(&path)?;
    output::print(&format!("removed profile {name}\n"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn profiles_survive_a_round_trip_and_are_private() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("confman/profiles.toml");
        assert_eq!(Profiles::read(&path).expect("none yet"), Profiles::default());
        let profile = Profile {
            addresses: vec!["http://a:1".to_owned()],
            key: Some("a \"key\"".to_owned()),
            tls: TlsFiles::default(),
        };
        let written = Profiles { current: Some("a b".to_owned()), profiles: [("a b".to_owned(), profile)].into() };
        written.write(&path).expect("it is written");
        assert_eq!(Profiles::read(&path).expect("they are there"), written);
        let mode = |path: &Path| fs::metadata(path).expect("it is there").permissions().mode() & 0o777;
        assert_eq!((mode(&path), mode(path.parent().expect("a folder"))), (0o600, 0o700));
        fs::write(&path, "profiles = 1").expect("a file");
        assert!(Profiles::read(&path).is_err());
    }
}
