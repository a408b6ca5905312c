//! Query parameters. Unknown ones are refused, and only `label` can be repeated.

use std::collections::BTreeMap;

use confman_core::base::WallTime;
use confman_core::base::limits::{PAGE_ITEMS_DEFAULT, PAGE_ITEMS_MAX};
use confman_service::replica::PageRequest;
use serde_json::json;

use super::path::decode;
use crate::http::endpoint::{Parameter, in_query};
use crate::http::response::problem::Problem;

/// Counts redirects. Only Confman sets it, in the `Location` of its redirects.
pub(crate) const HOP: Parameter = in_query(
    "hop",
    || json!({ "type": "integer", "minimum": 0 }),
    "The number of redirects that led here. For Confman's own use, in the `Location` of a 307: leave it out.",
);

pub(crate) const LIMIT: Parameter = in_query(
    "limit",
    // Generated clients would always send a `default`, also where a file is requested.
    || json!({ "type": "integer", "minimum": 1, "maximum": PAGE_ITEMS_MAX, "examples": [PAGE_ITEMS_DEFAULT] }),
    "The maximum number of items on the page, by default 50.",
);

pub(crate) const CURSOR: Parameter = in_query(
    "cursor",
    || json!({ "type": "string" }),
    "The `nextCursor` of the page before. The rest of the query must be the same; the node may be another one.",
);

/// The only parameter that can be repeated.
const REPEATED: &str = "label";

/// The parameters of one request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query(BTreeMap<String, Vec<String>>);

impl Query {
    /// Parses `raw`. Only parameters in `known` may occur.
    pub(crate) fn parse(raw: Option<&str>, known: &[&str]) -> Result<Query, Problem> {
        let mut query: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for pair in raw.unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let (name, value) = (form_decode(name)?, form_decode(value)?);
            if !known.contains(&name.as_str()) {
                // `hop` is internal, so the error does not list it.
                let known: Vec<&str> = known.iter().copied().filter(|known| *known != HOP.name).collect();
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                let detail = format!("unknown query parameter {name:?}: this path accepts {known}");
                return Err(Problem::invalid(detail).member("unknownParameter", name));
            }
            let values = query.entry(name.clone()).or_default();
            if !values.is_empty() && name != REPEATED {
                return Err(Problem::invalid(format!("query parameter {name:?} is given twice: give it once")));
            }
            values.push(value);
        }
        Ok(Query(query))
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// All values of a parameter that can be repeated.
    pub(crate) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.get(name).into_iter().flatten().map(String::as_str)
    }

    /// Parses `limit` and `cursor`.
    pub(crate) fn page(&self) -> Result<PageRequest<'_>, Problem> {
        let limit = match self.get("limit") {
            None => PAGE_ITEMS_DEFAULT,
            Some(text) => number(text)
                .filter(|limit| (1..=PAGE_ITEMS_MAX).contains(limit))
                .ok_or_else(|| Problem::invalid(format!("limit is a number from 1 to {PAGE_ITEMS_MAX}")))?,
        };
        Ok(PageRequest { limit, cursor: self.get("cursor") })
    }

    /// Parses a time in RFC 3339.
    pub(crate) fn time(&self, name: &str) -> Result<Option<WallTime>, Problem> {
        let invalid = || Problem::invalid(format!("{name} is a time in RFC 3339, like 2026-01-02T03:04:05Z"));
        // The `+` of an offset arrives as a space unless it was escaped.
        self.get(name).map(|text| WallTime::parse(&text.replace(' ', "+")).ok_or_else(invalid)).transpose()
    }

    /// Whether a parameter is `true`.
    pub(crate) fn is_true(&self, name: &str) -> Result<bool, Problem> {
        match self.get(name) {
            None | Some("false") => Ok(false),
            Some("true") => Ok(true),
            Some(_) => Err(Problem::invalid(format!("{name} is true or false"))),
        }
    }

    /// The number of redirects that led to this request.
    pub(crate) fn hop(&self) -> Result<usize, Problem> {
        match self.get(HOP.name) {
            None => Ok(0),
            // A number that is too large to parse also exceeds the maximum.
            Some(text) if is_number(text) => Ok(text.parse().unwrap_or(usize::MAX)),
            Some(_) => Err(Problem::invalid("hop counts redirects and is for Confman's own use: leave it out")),
        }
    }
}

fn number(text: &str) -> Option<usize> {
    if is_number(text) { text.parse().ok() } else { None }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Decodes a query in the encoding of HTML forms, which all clients use.
pub(crate) fn form_decode(text: &str) -> Result<String, Problem> {
    let spaced = text.replace('+', " ");
    decode(&spaced).map(|decoded| decoded.into_owned()).map_err(Problem::invalid)
}
