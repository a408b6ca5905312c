//! The formats of files on the command line: the options that help with a file.

use std::path::Path;

use confman_core::base::Encoding;
use confman_core::wire::ValueType;
use confman_plans::formats::export::StoreFormat;
use confman_plans::formats::layout::Layout;
use confman_plans::formats::{self, Destination, Problems, Remedy, Source, Unreadable};

use crate::Failure;

/// How `export` and `render` write the keys of `--format`.
#[derive(clap::Args, Default, PartialEq)]
pub(crate) struct LayoutOptions {
    /// Write json or yaml as a nested document: the key db.url is url within db. toml is always nested.
    #[arg(long, requires = "format")]
    nested: bool,
    /// The separator between the names in the keys of a nested document [default: .].
    #[arg(long, value_name = "TEXT", requires = "format")]
    pub separator: Option<String>,
    /// Write lists in properties as Spring reads them, with one line for each item.
    #[arg(long, requires = "format")]
    indexed: bool,
}

impl LayoutOptions {
    /// Whether they suit the format of a store. Only an INI file has a separator.
    pub fn suit(&self, store: StoreFormat) -> bool {
        let suits = |separator: &String| store == StoreFormat::Ini && !separator.is_empty();
        !self.nested && !self.indexed && self.separator.as_ref().is_none_or(suits)
    }

    pub fn of(&self, format: &str) -> Result<Layout, Failure> {
        Layout::new(format, self.nested, self.indexed, self.separator.as_deref())
            .map_err(|why| Failure::invalid(format!("--{why}")))
    }
}

/// The advice of `confman import`.
pub(super) fn advice_for(remedy: Remedy) -> &'static str {
    match remedy {
        Remedy::Namespace => "Set it with --namespace",
        Remedy::Format => "Select the format with --format",
        Remedy::Encoding => "Or name its encoding with --encoding",
        Remedy::SpringProfile => "Select profiles with --spring-profile",
        Remedy::NoProfile => "Omit --spring-profile",
        Remedy::Separator => "Omit --separator",
    }
}

/// With the options of `confman import`.
impl From<Unreadable> for Failure {
    fn from(Unreadable { what, advice, option, .. }: Unreadable) -> Failure {
        let advice = Vec::from_iter(advice.as_deref().into_iter().chain(option.map(advice_for)));
        if advice.is_empty() { Failure::invalid(what) } else { Failure::invalid(what).advise(advice.join(". ")) }
    }
}

/// What an import reads from a file. Not a stable interface.
#[derive(Debug)]
pub struct ProbedFile {
    /// Key, type and value.
    pub entries: Vec<(String, ValueType, String)>,
    /// The line of each entry.
    pub numbers: Vec<usize>,
    /// Each with its line.
    pub problems: Vec<(usize, String)>,
    pub warnings: Vec<(usize, String)>,
}

/// Reads a file as `confman import` does, in the format of this name or a detected one. It is for the fuzzer and for
/// tests against other readers, and not a stable interface.
pub fn probe_file(name: &str, bytes: &[u8], format: Option<&str>, encoding: Encoding) -> Result<ProbedFile, String> {
    let (name, source) = (Some(Path::new(name)), format.and_then(Source::named));
    let (text, mut warnings) = formats::decode(name, bytes, source, encoding).map_err(|error| error.what)?;
    let parsed = formats::read(name, &text, source, &Destination::namespace("n")).map_err(|error| error.what)?;
    warnings.extend(parsed.warnings);
    warnings.extend(parsed.changes);
    let entries = parsed.lines.into_iter().map(|line| (line.key, line.value_type, line.value)).collect();
    let owned = |problems: Problems| problems.iter().map(|(line, why)| (line, why.to_owned())).collect();
    Ok(ProbedFile { entries, numbers: parsed.numbers, problems: owned(parsed.problems), warnings: owned(warnings) })
}
