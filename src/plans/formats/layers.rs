//! How the layers of a namespace merge in each layout.

use std::borrow::Cow;

use confman_core::wire::layers::{self, Target};
use confman_core::wire::{Entry, FileFormat};

use super::layout::Layout;

impl Layout {
    /// `None` for the files that have a member for each entry, like a list.
    pub fn target(&self) -> Option<Target<'_>> {
        match self {
            Layout::Flat(FileFormat::Json | FileFormat::Yaml) => None,
            Layout::Flat(_) => Some(Target::Flat),
            Layout::Indexed => Some(Target::Spring),
            Layout::Json(separator) | Layout::Yaml(separator) | Layout::Toml(separator) => {
                Some(Target::Document(separator))
            }
        }
    }

    /// What a file gets of the effective entries. See [`layers::merge`].
    pub fn merged<'a>(&self, entries: &'a [Entry], ancestors: &[String]) -> Cow<'a, [Entry]> {
        match self.target() {
            Some(target) => layers::merge(entries, ancestors, target),
            None => Cow::Borrowed(entries),
        }
    }
}

#[cfg(test)]
mod tests;
