//! The parsers of `confman import` without a cluster, for the fuzzer and for tests against other readers.

use std::path::Path;

use super::{Destination, Problems, Source};
use crate::wire::ValueType;

/// What an import reads from a file. Not a stable interface.
#[derive(Debug)]
pub struct ProbedFile {
    /// Key, type and value.
    pub entries: Vec<(String, ValueType, String)>,
    /// Each with its line.
    pub problems: Vec<(usize, String)>,
    pub warnings: Vec<(usize, String)>,
}

/// Reads a file as `confman import` does, in the format of this name or a detected one. Not a stable interface.
pub fn probe_file(name: &str, bytes: &[u8], format: Option<&str>) -> Result<ProbedFile, String> {
    let (name, source) = (Some(Path::new(name)), format.and_then(Source::named));
    let (text, mut warnings) = super::decode(name, bytes, source).map_err(|error| error.to_string())?;
    let parsed = super::read(name, &text, source, &Destination::namespace("n")).map_err(|failure| failure.what)?;
    warnings.extend(parsed.warnings);
    let entries = parsed.lines.into_iter().map(|line| (line.key, line.value_type, line.value)).collect();
    let (Problems(problems), Problems(warnings)) = (parsed.problems, warnings);
    Ok(ProbedFile { entries, problems, warnings })
}
