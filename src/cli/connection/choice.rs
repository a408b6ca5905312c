//! Chooses the cluster and the identity of a command.
//!
//! Both follow one order: an option beats a variable, and a variable beats a folder or a login. Saved credentials go
//! only to the cluster that they are saved with.

use std::path::{Path, PathBuf};

use super::target::ClusterChoice;
use super::{ADDRESS, CA, CLIENT_CERT, CLIENT_KEY, ConnectionOptions, DEV, KEY, KEY_FILE, PROFILE, TlsFiles, read_key};
use crate::Failure;
use crate::access::profile::{self, Profile};
use crate::nodes::dev;

/// The default address of `confman serve`.
const ADDRESS_DEFAULT: &str = "http://127.0.0.1:7400";

/// What the options say, or what the variables say.
#[derive(Clone, Default)]
pub(crate) struct Source {
    pub addresses: Vec<String>,
    pub dev: Option<PathBuf>,
    pub profile: Option<String>,
    pub key: Option<Key>,
    pub tls: TlsFiles,
}

/// An API key or a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Key {
    Text(String),
    File(PathBuf),
}

/// The cluster and the identity of a command.
pub(crate) struct Choice {
    pub cluster: ClusterChoice,
    pub addresses: Vec<String>,
    pub key: Option<Key>,
    pub tls: TlsFiles,
    /// Whether the identity is that of the profile or the folder.
    pub is_saved_identity: bool,
    /// Whether `--profile` has overridden an identity in variables that name no other cluster.
    pub overrides_variables: bool,
}

impl Key {
    pub fn read(&self) -> Result<String, Failure> {
        match self {
            Key::Text(key) => Ok(key.clone()),
            Key::File(file) => read_key(file),
        }
    }
}

impl Source {
    pub(super) fn of_options(options: &ConnectionOptions) -> Source {
        Source {
            addresses: options.address.clone(),
            dev: options.dev.clone(),
            profile: options.profile.clone(),
            key: options.key.clone().map(Key::Text).or_else(|| options.key_file.clone().map(Key::File)),
            tls: options.tls.clone(),
        }
    }

    pub fn of_variables() -> Source {
        let path = |name: &str| super::variable(name).map(PathBuf::from);
        let addresses = super::variable(ADDRESS);
        Source {
            addresses: addresses.iter().flat_map(|list| list.split(',')).map(str::to_owned).collect(),
            dev: path(DEV),
            profile: super::variable(PROFILE),
            key: super::variable(KEY).map(Key::Text).or_else(|| path(KEY_FILE).map(Key::File)),
            tls: TlsFiles { ca: path(CA), client_cert: path(CLIENT_CERT), client_key: path(CLIENT_KEY) },
        }
    }

    pub fn names_cluster(&self) -> bool {
        !self.addresses.is_empty() || self.dev.is_some() || self.profile.is_some()
    }

    fn has_identity(&self) -> bool {
        self.key.is_some() || self.tls.has_certificate()
    }

    fn cluster(&self) -> Result<Option<ClusterChoice>, Failure> {
        if !self.addresses.is_empty() {
            Ok(Some(ClusterChoice::Addresses(self.addresses.clone())))
        } else if let Some(folder) = &self.dev {
            Ok(Some(ClusterChoice::Dev(folder.clone())))
        } else if let Some(name) = &self.profile {
            saved_profile(Some(name))
        } else {
            Ok(None)
        }
    }

    /// What is saved with a cluster.
    fn saved_with(cluster: &ClusterChoice) -> Result<Source, Failure> {
        let (addresses, key, tls) = match cluster.clone() {
            ClusterChoice::Addresses(addresses) => (addresses, None, TlsFiles::default()),
            ClusterChoice::Profile(_, Profile { addresses, key, tls }) => (addresses, key, tls),
            ClusterChoice::Dev(folder) => {
                let dev::Access { addresses, admin_key, authority } = dev::access(&folder)?;
                (addresses, Some(admin_key), TlsFiles { ca: authority, ..TlsFiles::default() })
            }
        };
        Ok(Source { addresses, key: key.map(Key::Text), tls, ..Source::default() })
    }
}

fn saved_profile(name: Option<&str>) -> Result<Option<ClusterChoice>, Failure> {
    Ok(profile::find(name)?.map(|(name, profile)| ClusterChoice::Profile(name, profile)))
}

/// The cluster of the options, or else that of the variables, the working directory, or the last login.
pub(crate) fn cluster(options: &Source, variables: &Source) -> Result<ClusterChoice, Failure> {
    let named = if options.names_cluster() { options } else { variables };
    let found = match named.cluster()? {
        None if dev::is_cluster(Path::new(dev::FOLDER_DEFAULT)) => Some(ClusterChoice::Dev(dev::FOLDER_DEFAULT.into())),
        None => saved_profile(None)?,
        found => found,
    };
    Ok(found.unwrap_or_else(|| ClusterChoice::Addresses(vec![ADDRESS_DEFAULT.to_owned()])))
}

/// The name of the profile that the options or the variables name, for commands that are about a profile.
pub(crate) fn profile_name(option: Option<&str>) -> Option<String> {
    option.map(str::to_owned).or_else(|| super::variable(PROFILE))
}

/// The cluster and the identity.
pub(crate) fn choose(options: &Source, variables: &Source) -> Result<Choice, Failure> {
    let cluster = cluster(options, variables)?;
    let saved = Source::saved_with(&cluster)?;
    Ok(with_identity(cluster, options, variables, &saved))
}

fn with_identity(cluster: ClusterChoice, options: &Source, variables: &Source, saved: &Source) -> Choice {
    // `--profile` names an identity too. `--dev` replaces the cluster of the variables, and their credentials with it.
    let skips_variables = options.profile.is_some() || (options.dev.is_some() && variables.names_cluster());
    let only_authority =
        Source { tls: TlsFiles { ca: variables.tls.ca.clone(), ..TlsFiles::default() }, ..Source::default() };
    let order = if skips_variables { [options, saved, &only_authority] } else { [options, variables, saved] };
    // A node ignores the certificate of a request with a key. So a weaker key must not join a stronger certificate.
    let key = order.iter().find(|source| source.has_identity()).and_then(|source| source.key.clone());
    let certified = order.iter().position(|source| source.tls.has_certificate());
    // The private key of a profile fits only its own certificate.
    let given_private_key =
        options.tls.client_key.as_ref().or(order[1].tls.client_key.as_ref().filter(|_| !skips_variables));
    let tls = TlsFiles {
        ca: order.iter().find_map(|source| source.tls.ca.clone()),
        client_cert: certified.and_then(|place| order[place].tls.client_cert.clone()),
        client_key: given_private_key.or(certified.and_then(|place| order[place].tls.client_key.as_ref())).cloned(),
    };
    let is_saved_identity = !options.has_identity() && (skips_variables || !variables.has_identity());
    Choice {
        cluster,
        addresses: saved.addresses.iter().map(|address| address.trim().to_owned()).collect(),
        key,
        tls,
        is_saved_identity,
        overrides_variables: is_saved_identity && variables.has_identity() && !variables.names_cluster(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A source with the things that the words name. Its credentials have its name.
    fn source(name: &str, words: &str) -> Source {
        let given = |word: &str| words.contains(word).then(|| name.to_owned());
        let path = |word: &str| given(word).map(PathBuf::from);
        Source {
            addresses: given("address").into_iter().collect(),
            dev: path("dev"),
            profile: given("profile"),
            key: given("key").map(Key::Text),
            tls: TlsFiles { ca: path("authority"), client_cert: path("certificate"), client_key: path("certificate") },
        }
    }

    #[test]
    fn an_option_beats_a_variable_and_that_beats_what_is_saved() {
        // The options, the variables and what is saved. Then the source of the key, the certificate and the authority.
        for (options, variables, saved, expected) in [
            ("", "", "key authority", "saved - saved"),
            ("", "key authority", "key authority", "variable - variable"),
            ("", "profile key", "key certificate", "variable saved -"),
            ("", "certificate", "key certificate", "- variable -"),
            ("key", "key", "key", "option - -"),
            ("certificate", "key", "key", "- option -"),
            ("address", "address key", "", "variable - -"),
            ("dev", "key", "key", "variable - -"),
            ("dev", "address key certificate authority", "key authority", "saved - saved"),
            ("profile", "key certificate authority", "key", "saved - variable"),
            ("profile key", "certificate", "key", "option - -"),
        ] {
            let sources = [source("option", options), source("variable", variables), source("saved", saved)];
            let Choice { key, tls, .. } =
                with_identity(ClusterChoice::Addresses(Vec::new()), &sources[0], &sources[1], &sources[2]);
            assert_eq!(tls.client_key, tls.client_cert, "{options}; {variables}; {saved}");
            let name = |path: Option<PathBuf>| path.map(|path| path.display().to_string());
            let found = [key.map(|key| key.read().unwrap()), name(tls.client_cert), name(tls.ca)];
            let found = found.map(|name| name.unwrap_or_else(|| "-".to_owned())).join(" ");
            assert_eq!(found, expected, "{options}; {variables}; {saved}");
        }
    }
}
