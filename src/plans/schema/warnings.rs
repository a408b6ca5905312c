//! Finds the keywords of a schema that have no effect, although their author probably expects one.

use std::collections::{BTreeMap, BTreeSet};

use jsonschema::Draft;
use serde_json::Value;

use super::document::{DRAFTS, Part, address, draft_name, is_only_reference, parts, pointer, quote};

/// The number of warnings that a policy gets.
const WARNINGS_MAX: usize = 10;
/// Bounds the search for similar keywords.
const FINDINGS_MAX: usize = 2_000;

/// The keywords of all drafts that can refuse a value.
const RULES: &str = "type enum const maximum minimum exclusiveMaximum exclusiveMinimum multipleOf maxLength minLength \
    pattern format items prefixItems additionalItems unevaluatedItems maxItems minItems uniqueItems contains \
    maxContains minContains properties patternProperties additionalProperties unevaluatedProperties propertyNames \
    maxProperties minProperties required dependencies dependentRequired dependentSchemas allOf anyOf oneOf not if then \
    else $ref $dynamicRef $recursiveRef";
/// Standard keywords that do no harm in any draft.
const ANNOTATIONS: &str = "$schema $comment $defs $vocabulary definitions title description default examples \
    deprecated readOnly writeOnly contentEncoding contentMediaType contentSchema";
const EDITOR_ANNOTATIONS: &str = "markdownDescription enumDescriptions markdownEnumDescriptions enumItemLabels \
    enumNames enumTitles deprecationMessage markdownDeprecationMessage defaultSnippets errorMessage \
    patternErrorMessage doNotSuggest suggestSortText allowComments allowTrailingCommas fileMatch propertyOrder tsType \
    javaType example externalDocs meta:enum";
const FORMATS: &str = "date date-time time duration email hostname ipv4 ipv6 uri uri-reference uri-template iri \
    iri-reference uuid regex json-pointer relative-json-pointer";

/// The most urgent comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Typo,
    /// That of an annotation.
    HarmlessTypo,
    OtherDraft,
    Format,
    BesideReference,
    Unknown,
}

pub fn find(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Vec<String> {
    with_kinds(schemas, checks_formats).into_iter().map(|(_, line)| line).collect()
}

/// The warnings about misspelled rules.
pub fn typos(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Vec<String> {
    let all = with_kinds(schemas, checks_formats).into_iter();
    all.filter(|(kind, _)| *kind == Kind::Typo).map(|(_, line)| line).collect()
}

fn with_kinds(schemas: &BTreeMap<String, String>, checks_formats: bool) -> Vec<(Kind, String)> {
    let parsed = schemas.iter().filter_map(|(pattern, text)| Some((pattern, serde_json::from_str(text).ok()?)));
    let parsed: Vec<(&String, Value)> = parsed.collect();
    let mut found = Vec::new();
    for (pattern, root) in &parsed {
        let parts = parts(root);
        // Any keyword can hold the targets of references.
        let holders: BTreeSet<_> = parts.iter().flat_map(|it| it.path()).map(|(it, _)| address(it)).collect();
        let mut seen = BTreeSet::new();
        for part in parts {
            for (keyword, value) in part.schema.as_object().into_iter().flatten() {
                let format = value.as_str().filter(|_| keyword == "format");
                let case = (keyword, format, part.draft, is_only_reference(part.schema, part.draft));
                let is_exempt = holders.contains(&address(value)) || (format.is_some() && !checks_formats);
                if !is_exempt && found.len() < FINDINGS_MAX && seen.insert(case) {
                    let finding = judge_keyword(keyword, part).or_else(|| judge_format(format?, part.draft));
                    found.extend(finding.map(|(kind, message)| (kind, message, pattern, root, part.schema)));
                }
            }
        }
    }
    found.sort_by_key(|(kind, ..)| *kind);
    let lines = found.into_iter().take(WARNINGS_MAX).map(|(kind, message, pattern, root, schema)| {
        let place = pointer(root, schema).filter(|it| !it.is_empty()).map_or("its root".to_owned(), |it| quote(&it));
        (kind, format!("the schema for {}, at {place}: {message}", quote(pattern)))
    });
    lines.collect()
}

fn lists(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

fn has_keyword(draft: Draft, keyword: &str) -> bool {
    match keyword {
        "$recursiveRef" | "$recursiveAnchor" => draft == Draft::Draft201909,
        "additionalItems" => draft != Draft::Draft202012,
        _ => draft.is_known_keyword(keyword),
    }
}

fn judge_keyword(keyword: &str, part: Part<'_>) -> Option<(Kind, String)> {
    if keyword.starts_with("x-") || lists(ANNOTATIONS, keyword) || lists(EDITOR_ANNOTATIONS, keyword) {
        return None;
    }
    let (quoted, draft) = (quote(keyword), draft_name(part.draft));
    if has_keyword(part.draft, keyword) {
        let is_ignored = keyword != "$ref" && lists(RULES, keyword) && is_only_reference(part.schema, part.draft);
        return is_ignored.then(|| (Kind::BesideReference, format!("{draft} ignores {quoted} next to \"$ref\"")));
    }
    if let Some((_, other, _)) = DRAFTS.iter().find(|it| has_keyword(it.0, keyword)) {
        return Some((Kind::OtherDraft, format!("{draft} ignores {quoted}, which is a keyword of {other}")));
    }
    let rule = match keyword {
        "max" => Some("maximum"),
        "min" => Some("minimum"),
        _ => nearest(keyword, RULES),
    };
    let similar = rule.or_else(|| nearest(keyword, ANNOTATIONS));
    let (kind, message) = suggest(Kind::Unknown, format!("unknown keyword {quoted} is ignored"), similar);
    Some((if kind == Kind::Typo && rule.is_none() { Kind::HarmlessTypo } else { kind }, message))
}

fn judge_format(format: &str, draft: Draft) -> Option<(Kind, String)> {
    if jsonschema::options().is_known_format(draft, format) {
        return None;
    }
    Some(match lists(FORMATS, format) {
        true => (Kind::OtherDraft, format!("the format {} is not checked in {}", quote(format), draft_name(draft))),
        false => {
            suggest(Kind::Format, format!("unknown format {} is ignored", quote(format)), nearest(format, FORMATS))
        }
    })
}

fn suggest(kind: Kind, message: String, similar: Option<&str>) -> (Kind, String) {
    match similar {
        Some(similar) => (Kind::Typo, format!("{message}; did you mean {similar:?}?")),
        None => (kind, message),
    }
}

fn nearest(word: &str, list: &'static str) -> Option<&'static str> {
    let edits_max = if word.len() < 7 { 1 } else { 2 };
    let candidates = list.split(' ').filter(|it| it.len().abs_diff(word.len()) <= edits_max);
    // Swapping two neighbours is one edit.
    let distance = |name: &str| strsim::osa_distance(&word.to_ascii_lowercase(), &name.to_ascii_lowercase());
    let (edits, best) = candidates.map(|name| (distance(name), name)).min_by_key(|it| it.0)?;
    (edits <= edits_max).then_some(best)
}
