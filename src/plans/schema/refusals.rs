//! Turns the library's errors about a schema into messages with a place and a cause.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{Draft, ReferencingError, ValidationError};
use serde_json::Value;

use super::document::{at, draft_name, draft_of, is_only_reference, locate, parts, quote, shorten};
use super::graph::BASE;

pub fn of_reference(error: &ReferencingError) -> String {
    match error {
        ReferencingError::Unretrievable { uri, .. } => {
            format!("remote references are never fetched: {}", quote(uri.trim_start_matches(BASE)))
        }
        ReferencingError::PointerToNowhere { pointer: target }
        | ReferencingError::InvalidArrayIndex { pointer: target, .. }
        | ReferencingError::NoSuchAnchor { anchor: target } => {
            format!("the target of a reference does not exist: {}", quote(&format!("#{target}")))
        }
        _ => format!("invalid reference or identifier: {}", quote(&error.to_string())),
    }
}

/// The registry names a URI but no place, so this looks for a reference with that URI.
pub fn of_registry(root: &Value, error: &ReferencingError) -> String {
    let (draft, id) = (draft_of(root), draft_of(root).id_keyword());
    if let ReferencingError::Unretrievable { uri, .. } = error
        && is_only_reference(root, draft)
        && root[id].as_str().is_some_and(|it| it.trim_end_matches('#') == uri)
    {
        return format!("{} ignores {id} next to $ref, so nothing has the URI {}", draft_name(draft), quote(uri));
    }
    let is_cause = |reference: &str| match error {
        ReferencingError::Unretrievable { uri, .. } => {
            let path = reference.split('#').next().unwrap_or_default().trim_start_matches(['.', '/']);
            !path.is_empty() && uri.strip_suffix(path).is_some_and(|it| it.is_empty() || it.ends_with('/'))
        }
        ReferencingError::InvalidUri(_) => !reference.starts_with('#') && jsonschema::uri::from_str(reference).is_err(),
        _ => false,
    };
    let part = parts(root).into_iter().find(|it| it.schema["$ref"].as_str().is_some_and(is_cause));
    locate(root, part.map_or(root, |it| it.schema), &of_reference(error))
}

pub fn of_compiler(root: &Value, error: &ValidationError<'_>) -> String {
    if let ValidationErrorKind::Referencing(error) = error.kind() {
        return of_registry(root, error);
    }
    of_keyword("", draft_of(root), error)
}

/// For an error in the subschema at `pointer`.
pub fn of_keyword(pointer: &str, draft: Draft, error: &ValidationError<'_>) -> String {
    let (error, draft) = (innermost(error), draft_name(draft));
    let pointer = format!("{pointer}{}", error.instance_path().as_str());
    let cause = error.masked_with(shorten(&error.instance().to_string())).to_string();
    at(&pointer, &format!("invalid in {draft}: {}", cause.replace(char::is_control, " ")))
}

/// Of the alternatives of a meta-schema, the error of the one that matched best.
fn innermost<'a>(error: &'a ValidationError<'a>) -> &'a ValidationError<'a> {
    let ValidationErrorKind::AnyOf { context } = error.kind() else { return error };
    let rank = |it: &&ValidationError<'_>| {
        (it.instance_path().as_str().len(), !matches!(it.kind(), ValidationErrorKind::Type { .. }))
    };
    context.iter().flatten().map(innermost).max_by_key(rank).unwrap_or(error)
}
