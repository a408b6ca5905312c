//! The formats that can be read.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Entries,
    Env,
    Properties,
    Ini,
    Yaml,
    Json,
    Toml,
    Consul,
    Etcd,
    Azure,
    Kubernetes,
    /// A YAML or JSON file with the marker that `confman pull` writes.
    Pulled,
}

impl Source {
    /// The formats that a user can select.
    pub const SELECTABLE: [Source; 11] = {
        use Source::{Azure, Consul, Entries, Env, Etcd, Ini, Json, Kubernetes, Properties, Toml, Yaml};
        [Entries, Env, Properties, Ini, Yaml, Json, Toml, Consul, Etcd, Azure, Kubernetes]
    };

    /// The selectable format with this name or alias.
    pub fn named(name: &str) -> Option<Source> {
        Source::SELECTABLE.into_iter().find(|source| source.name() == name || source.alias() == Some(name))
    }

    pub fn name(self) -> &'static str {
        match self {
            Source::Entries => "entries",
            Source::Env => "env",
            Source::Properties => "properties",
            Source::Ini => "ini",
            Source::Yaml => "yaml",
            Source::Json => "json",
            Source::Toml => "toml",
            Source::Consul => "consul",
            Source::Etcd => "etcd",
            Source::Azure => "azure",
            Source::Kubernetes => "kubernetes",
            Source::Pulled => "pulled",
        }
    }

    pub fn alias(self) -> Option<&'static str> {
        (self == Source::Env).then_some("dotenv")
    }
}
