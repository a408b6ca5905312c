//! A namespace as a file that programs read: `env`, `dotenv`, `properties`, `yaml` or `json`.
//!
//! One entry is one variable, property or member, in the order of the keys' bytes. Where a format has types, a
//! `number`, a `boolean` and a `json` value is one of its own; everything else is text, a `yaml` value too. Where it has
//! none, JSON's `null` is empty. What a format cannot say is an error that names the key.

mod dotenv;
#[cfg(feature = "node")]
mod dotenv_references;
mod env;
mod json;
mod properties;
mod yaml;

pub use self::env::Variables;
use super::ValueType;

/// What a namespace can be written as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileFormat {
    /// Assignments that `sh` reads: `set -a; . ./file`. Plain values are as `docker --env-file` takes them.
    Env,
    /// A `.env` file as Node and python-dotenv read it.
    DotEnv,
    /// `java.util.Properties`, in ASCII alone.
    Properties,
    /// YAML 1.2 that YAML 1.1 reads the same.
    Yaml,
    Json,
}

impl FileFormat {
    pub const ALL: [FileFormat; 5] =
        [FileFormat::Env, FileFormat::DotEnv, FileFormat::Properties, FileFormat::Yaml, FileFormat::Json];

    /// Its name in a query.
    pub fn as_str(self) -> &'static str {
        match self {
            FileFormat::Env => "env",
            FileFormat::DotEnv => "dotenv",
            FileFormat::Properties => "properties",
            FileFormat::Yaml => "yaml",
            FileFormat::Json => "json",
        }
    }

    pub fn parse(text: &str) -> Option<FileFormat> {
        FileFormat::ALL.into_iter().find(|format| format.as_str() == text)
    }

    /// Its media type (RFC 9512 for YAML; nobody registered one for the others).
    pub fn media_type(self) -> &'static str {
        match self {
            FileFormat::Env | FileFormat::DotEnv => "text/plain",
            FileFormat::Properties => "text/x-java-properties",
            FileFormat::Yaml => "application/yaml",
            FileFormat::Json => "application/json",
        }
    }
}

/// A file being written, entry by entry, in the order of the keys.
pub struct FileWriter {
    format: FileFormat,
    text: String,
    /// See [`FileWriter::taken`].
    taken: usize,
    has_entries: bool,
    /// Those of an `env` or `dotenv` file.
    variables: Variables,
}

/// What a format cannot say.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{why}")]
pub struct Unrepresentable {
    /// Of these keys.
    pub keys: Vec<String>,
    pub why: String,
}

impl FileWriter {
    pub fn new(format: FileFormat) -> FileWriter {
        FileWriter { format, text: String::new(), taken: 0, has_entries: false, variables: Variables::default() }
    }

    /// Continues a file whose first entries were written by another writer.
    pub fn continued(format: FileFormat) -> FileWriter {
        FileWriter { has_entries: true, ..FileWriter::new(format) }
    }

    /// Writes the next entry. The value parses as its type.
    pub fn add(&mut self, key: &str, value_type: ValueType, value: &str) -> Result<(), Unrepresentable> {
        self.add_named(key, false, value_type, value)
    }

    /// Like [`FileWriter::add`], for an entry that may [keep its name](Variables::keeps_name) as a variable.
    #[doc(hidden)]
    pub fn add_named(
        &mut self,
        key: &str,
        keeps_name: bool,
        value_type: ValueType,
        value: &str,
    ) -> Result<(), Unrepresentable> {
        let unrepresentable = |why: String| Unrepresentable { keys: vec![key.to_owned()], why };
        let is_first = !std::mem::replace(&mut self.has_entries, true);
        let has_types = matches!(self.format, FileFormat::Yaml | FileFormat::Json);
        let value = if has_types { value } else { value_type.as_text(value) };
        match self.format {
            FileFormat::Env => {
                let name = self.variables.add_named(key, keeps_name, value)?;
                env::settable(key, &name).map_err(unrepresentable)?;
                env::write(&mut self.text, &name, value);
                Ok(())
            }
            FileFormat::DotEnv => {
                let name = self.variables.add_named(key, keeps_name, value)?;
                dotenv::write(&mut self.text, &name, value, dotenv::Quoting::default())
                    .map_err(|why| unrepresentable(format!("the value of the key {key:?} {why}")))
            }
            FileFormat::Properties => {
                properties::write(&mut self.text, key, value);
                Ok(())
            }
            FileFormat::Yaml => yaml::write(&mut self.text, key, value_type, value)
                .map_err(|why| unrepresentable(format!("the value of the key {key:?} {why}"))),
            FileFormat::Json => {
                self.text.push_str(if is_first { "{\n" } else { ",\n" });
                json::write(&mut self.text, key, value_type, value);
                Ok(())
            }
        }
    }

    /// The bytes so far.
    pub fn bytes(&self) -> usize {
        self.taken + self.text.len()
    }

    /// Removes and returns the text so far.
    pub fn take(&mut self) -> String {
        self.taken += self.text.len();
        std::mem::take(&mut self.text)
    }

    /// The number of bytes that [`FileWriter::take`] has returned.
    pub fn taken(&self) -> usize {
        self.taken
    }

    /// The file to its end, without the text that was taken.
    pub fn finish(self) -> String {
        match self.format {
            FileFormat::Yaml | FileFormat::Json if !self.has_entries => "{}\n".to_owned(),
            FileFormat::Json => self.text + "\n}\n",
            _ => self.text,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file of these entries.
    pub(super) fn file(format: FileFormat, entries: &[(&str, ValueType, &str)]) -> Result<String, Unrepresentable> {
        let mut writer = FileWriter::new(format);
        for (key, value_type, value) in entries {
            writer.add(key, *value_type, value)?;
        }
        Ok(writer.finish())
    }

    #[test]
    fn a_namespace_without_entries_is_a_file_of_nothing() {
        let files = FileFormat::ALL.map(|format| file(format, &[]).expect("nothing can be said by all"));
        assert_eq!(files, ["", "", "", "{}\n", "{}\n"]);
    }

    #[test]
    fn formats_have_names() {
        for format in FileFormat::ALL {
            assert_eq!(FileFormat::parse(format.as_str()), Some(format));
        }
        assert_eq!(FileFormat::parse("toml"), None);
    }
}
