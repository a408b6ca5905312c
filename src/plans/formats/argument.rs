//! The formats as values of `--format`.

use clap::ValueEnum;
use clap::builder::PossibleValue;

use super::Source;

impl ValueEnum for Source {
    fn value_variants<'a>() -> &'a [Source] {
        &Source::SELECTABLE
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let help = match self {
            Source::Entries => "The output of `confman export` or `confman list -o json`",
            Source::Env => "A .env file, or variables for a shell",
            Source::Properties => "Java properties",
            Source::Ini => "An INI file",
            Source::Yaml => "A YAML document",
            Source::Json => "A JSON document, like appsettings.json",
            Source::Toml => "A TOML document",
            Source::Consul => "The output of `consul kv export`",
            Source::Etcd => r#"The output of `etcdctl get --prefix "" -w json`"#,
            Source::Azure => "The output of `az appconfig kv list` or `az appconfig kv export`",
            Source::Kubernetes => "ConfigMaps and Secrets, in YAML or JSON",
            Source::Pulled => return None,
        };
        Some(PossibleValue::new(self.name()).aliases(self.alias()).help(help))
    }
}
