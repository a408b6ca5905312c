//! Resolves the placeholders of a file.

use super::flatten::{Properties, Scalar};
use super::merge::Merged;
use super::{Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;

/// Replaces `${key}` and `${key:default}` by other properties. An unknown placeholder is kept, and `\${` is `${`.
pub(super) fn resolved(properties: &Merged<'_>) -> Result<Properties, Problem> {
    let mut expansion = Expansion { properties, open: Vec::new(), budget: Budget::full() };
    let mut resolved = Properties::new();
    for (key, value) in properties {
        let text = expansion.of_property(key, 0).map_err(|mut problem| {
            problem.detail = format!("{key:?}: {}", problem.detail);
            problem
        })?;
        resolved.push((key.to_string(), Scalar { text, ..**value }));
    }
    Ok(resolved)
}

struct Expansion<'a> {
    properties: &'a Merged<'a>,
    /// The properties that wait for the current text.
    open: Vec<&'a str>,
    /// It has counted each text of which a result consists.
    budget: Budget,
}

impl<'a> Expansion<'a> {
    fn of_property(&mut self, key: &'a str, depth: usize) -> Result<String, Problem> {
        if self.open.contains(&key) {
            return Err(Problem::invalid("placeholders are circular"));
        }
        self.open.push(key);
        let expanded = self.of_text(&self.properties[key].text, depth);
        self.open.pop();
        expanded
    }

    fn of_text(&mut self, text: &str, depth: usize) -> Result<String, Problem> {
        if depth > DEPTH_MAX.get() {
            return Err(Problem::invalid(format!("placeholders are more than {} deep", DEPTH_MAX.get())));
        }
        self.budget.spend(text.len())?;
        let (mut expanded, mut rest) = (String::new(), text);
        while let Some((before, after)) = rest.split_once("${") {
            if let Some(before) = before.strip_suffix('\\') {
                expanded.extend([before, "${"]);
                rest = after;
                continue;
            }
            let Some(end) = outside_braces(after, b'}') else { break };
            let inner = &after[..end];
            let (key, default) =
                outside_braces(inner, b':').map_or((inner, None), |at| (&inner[..at], inner.get(at + 1..)));
            let key = self.of_text(key, depth + 1)?;
            // A key can contain a colon.
            let found = self.properties.get_key_value(inner).or_else(|| self.properties.get_key_value(key.as_str()));
            expanded.push_str(before);
            match (found, default) {
                (Some((key, _)), _) => expanded.push_str(&self.of_property(key, depth + 1)?),
                (None, Some(default)) => expanded.push_str(&self.of_text(default, depth + 1)?),
                (None, None) => expanded.extend(["${", inner, "}"]),
            }
            rest = &after[end + 1..];
        }
        Ok(expanded + rest)
    }
}

/// The first position of a character that no pair of braces encloses.
fn outside_braces(text: &str, wanted: u8) -> Option<usize> {
    let mut open = 0_usize;
    text.bytes().position(|byte| {
        let is_found = open == 0 && byte == wanted;
        match byte {
            b'{' => open += 1,
            b'}' => open = open.saturating_sub(1),
            _ => {}
        }
        is_found
    })
}
