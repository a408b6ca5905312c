//! Resolves the placeholders of a file.

use super::flatten::{Properties, Scalar};
use super::merge::Merged;
use super::{Budget, DEPTH_MAX};
use crate::http::response::problem::Problem;

/// Replaces `${key}` and `${key:default}` by other properties. An unknown placeholder is kept, and `\${` is `${`.
pub(super) fn resolved(properties: &Merged<'_>) -> Result<Properties, Problem> {
    let (mut budget, mut resolved) = (Budget::full(), Properties::new());
    for (key, value) in properties {
        let text = expand(&value.text, properties, 0, &mut budget).map_err(|mut problem| {
            problem.detail = format!("{key:?}: {}", problem.detail);
            problem
        })?;
        resolved.push((key.to_string(), Scalar { text, ..**value }));
    }
    Ok(resolved)
}

/// The result consists of texts that the budget has counted.
fn expand(text: &str, properties: &Merged<'_>, depth: usize, budget: &mut Budget) -> Result<String, Problem> {
    if depth > DEPTH_MAX.get() {
        return Err(Problem::invalid(format!("placeholders are circular, or more than {} deep", DEPTH_MAX.get())));
    }
    budget.spend(text.len())?;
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
        let key = expand(key, properties, depth + 1, budget)?;
        // A key can contain a colon.
        let found = properties.get(inner).or_else(|| properties.get(key.as_str()));
        expanded.push_str(before);
        match found.map(|value| value.text.as_str()).or(default) {
            Some(value) => expanded.push_str(&expand(value, properties, depth + 1, budget)?),
            None => expanded.extend(["${", inner, "}"]),
        }
        rest = &after[end + 1..];
    }
    Ok(expanded + rest)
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
