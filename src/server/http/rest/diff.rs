//! The differences between two revisions or times of a namespace, or between two namespaces.

use axum::http::StatusCode;
use axum::response::Response;
use confman_core::base::GroupId;
use confman_core::model::{Namespace, Role};
use confman_core::wire::{DiffChange, DiffItem, DiffList, Pagination, Slug};
use confman_service::features::ReadOptions;
use confman_service::replica::{DiffAnswer, Difference, Moment, ReadError};
use confman_service::routing::{Disclosure, Hidden};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

use super::config::EFFECTIVE;
use super::past::moment;
use super::patch;
use super::secrets::REVEAL;
use crate::http::HttpState;
use crate::http::endpoint::{Access, Endpoint, Parameter, answer, in_query, json, reads};
use crate::http::openapi::forms;
use crate::http::request::admit::Call;
use crate::http::request::query::{CURSOR, LIMIT, Query};
use crate::http::request::session;
use crate::http::response::problem::Problem;
use crate::http::response::shape;

/// With it, a request may concern two groups.
pub(crate) const AGAINST: &str = "against";

pub(crate) static ENDPOINTS: &[Endpoint] = &[Endpoint {
    id: "diffNamespace",
    summary: "Compare a namespace with its past, or with another one",
    description: "The keys whose value, type or labels differ, in byte order: added, changed or removed. All pages of \
                  one cursor compare the same two revisions. Secrets that the key may not read are named in \
                  `withheld`.",
    parameters: &[
        Parameter {
            is_usual: true,
            needs: Some(|_, query, group, freshness| {
                freshness.moments[0] = awaited(query, "from", group)?;
                Ok(())
            }),
            ..in_query(
                "from",
                forms::moment,
                "What to compare with: a revision or a time, as in `at`. Required without `against`.",
            )
        },
        Parameter {
            needs: Some(|_, query, group, freshness| {
                freshness.moments[1] = awaited(query, "to", group)?;
                Ok(())
            }),
            ..in_query("to", forms::moment, "What to compare, as in `at`. By default the current state.")
        },
        in_query(
            AGAINST,
            || forms::reference("NamespacePath"),
            "Another namespace to compare with: its entries are `before`, at `from` or now.",
        ),
        EFFECTIVE,
        REVEAL,
        LIMIT,
        CURSOR,
    ],
    answers: &[answer(200, "A page.", &[json::<DiffList>()])],
    problems: &[Slug::InvalidCursor, Slug::CursorExpired, Slug::Compacted, Slug::DifferentGroups],
    ..reads("/api/v1/diff/{namespace}", Access::Namespace(Role::Reader), |s, c| Box::pin(diff(s, c)))
}];

/// With another namespace, each group waits for its own moment.
fn awaited(query: &Query, name: &str, group: GroupId) -> Result<Option<Moment>, Problem> {
    Ok(moment(query, name, group)?.filter(|_| query.get(AGAINST).is_none()))
}

async fn diff(state: HttpState, call: Call) -> Result<Response, Problem> {
    let (namespace, page, is_effective) = (call.namespace()?, call.query.page()?, call.query.is_true(EFFECTIVE.name)?);
    let against = call.query.get(AGAINST).map(Namespace::parse).transpose();
    let against = against.map_err(|error| Problem::invalid(format!("{AGAINST}: {error}")))?;
    let (groups, base) = (state.groups(), against.clone().unwrap_or_else(|| namespace.clone()));
    let from = moment(&call.query, "from", groups.group_of(&base))?;
    let to = moment(&call.query, "to", groups.group_of(&namespace))?;
    let reader = call.reader(&state);
    let (disclosure, names, limit) = (reader.disclosure().await?, (base.clone(), namespace.clone()), page.limit);
    let page_of = move |answer| list(answer, (&names.0, &names.1), limit, &disclosure);
    if against.is_some() {
        let answer = reader.compare([(&base, from), (&namespace, to)], is_effective, page).await?;
        let (shown, bytes) = ([answer.from, answer.to], answer.differences.iter().map(Difference::bytes).sum());
        let list = state.host().compute(bytes, move || page_of(answer)).await?;
        Ok(session::showing(shape::json_bytes(StatusCode::OK, Some(shown[1]), list), shown.into_iter().collect()))
    } else {
        let from = from.ok_or_else(|| {
            Problem::invalid("from is missing: say since when, by a revision or a time. Without to it is up to now")
        })?;
        let answer = reader.diff(&namespace, (from, ReadOptions { at: to, is_effective }), page, page_of).await?;
        Ok(shape::json_bytes(StatusCode::OK, answer.applied, answer.value?))
    }
}

/// A [`DiffList`] with encoded items. As a tree, a patch can need a hundred times its size.
#[derive(Serialize)]
struct EncodedList {
    items: Vec<Box<RawValue>>,
    from: String,
    to: String,
    pagination: Pagination,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    withheld: Vec<String>,
}

fn list(
    answer: DiffAnswer,
    names: (&Namespace, &Namespace),
    limit: usize,
    disclosure: &Disclosure,
) -> Result<Vec<u8>, ReadError> {
    let (mut items, mut withheld) = (Vec::new(), Vec::new());
    for difference in answer.differences {
        let key = difference.key.to_string();
        match Hidden::withheld(disclosure.show_both(difference, names))? {
            None => withheld.push(key),
            Some(None) => {}
            Some(Some([before, after])) => {
                let change = match (&before, &after) {
                    (None, _) => DiffChange::Added,
                    (Some(_), None) => DiffChange::Removed,
                    (Some(_), Some(_)) => DiffChange::Changed,
                };
                let patch =
                    before.as_ref().zip(after.as_ref()).and_then(|(before, after)| patch::between(before, after));
                let item = DiffItem { key, change, before, after, patch };
                items.push(to_raw_value(&item).expect("plain data with string keys"));
            }
        }
    }
    let (from, to, pagination) =
        (answer.from.to_string(), answer.to.to_string(), shape::pagination(limit, answer.next_cursor));
    Ok(shape::to_json(&EncodedList { items, from, to, pagination, withheld }))
}
