//! The text of a file.

use std::path::Path;

use confman_core::base::Encoding;

use super::{Problems, Remedy, Source, Unreadable, detect};

/// Decodes a file, and warns if Java programs may decode it differently.
pub fn decode(
    name: Option<&Path>,
    bytes: &[u8],
    source: Option<Source>,
    encoding: Encoding,
) -> Result<(String, Problems), Unreadable> {
    let text = encoding.decode(bytes).map_err(not_text)?;
    let is_properties = source.or_else(|| detect::by_name(name)) == Some(Source::Properties);
    let is_plain_utf8 = text.as_bytes() == bytes;
    let mut warnings = Problems::default();
    if is_properties
        && is_plain_utf8
        && let Some(index) =
            text.lines().position(|line| !line.is_ascii() && !line.trim_start().starts_with(['#', '!']))
    {
        warnings.add(index + 1, r"read as UTF-8, but some Java programs read ISO-8859-1: use \u escapes");
    }
    Ok((text, warnings))
}

pub(super) fn not_text(why: impl std::fmt::Display) -> Unreadable {
    Unreadable::new(format!("cannot read the file: {why}")).advise("Save it as UTF-8").remedy(Remedy::Encoding)
}
