//! Each list in small pages, and in larger ones like those that the model has checked.

use confman_core::base::limits::{PAGE_ITEMS_BYTES, ROWS_PASSED};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::Value;

use super::checked::Checked;
use super::stage::Stage;
use crate::cluster::leaders::{head, newest_registry};
use crate::model::{check_page_size, shorten};
use crate::plain::Plain;
use crate::schedule::NAMESPACES;
use crate::seed::stream;

const SMALL_BYTES: usize = 4_000;
const PAGES_MAX: usize = 6;
const ITEMS_MAX: usize = 40;

pub(super) async fn play(stage: &mut Stage) -> Checked {
    let judged = has_the_same_lists(stage, &mut stream(stage.schedule().seed, "later/pages")).await;
    stage.without_election(judged)
}

async fn has_the_same_lists(stage: &Stage, rng: &mut StdRng) -> Result<(), String> {
    let schedule = stage.schedule();
    let changes = Vec::from_iter(
        stage
            .events
            .iter()
            .filter(|it| it["action"] == "config.set" && NAMESPACES.iter().any(|own| it["namespace"] == *own)),
    );
    let Some(event) = changes.choose(rng) else { return Ok(()) };
    let text = |member: &str| {
        event[member].as_str().unwrap_or_default().replace('/', "%2F").replace('[', "%5B").replace(']', "%5D")
    };
    let [namespace, key, at] = ["namespace", "key", "revision"].map(text);
    let heads = || Vec::from_iter(newest_registry(&stage.cluster).ids().map(|group| head(&stage.cluster, group)));
    let effective = schedule.workload.has_environments();
    for path in [
        format!("config/{namespace}?prefix=k&effective={effective}"),
        format!("config/{namespace}?at={at}"),
        format!("config/{namespace}/{key}/history"),
        format!("diff/{namespace}?from={at}&effective={effective}"),
        format!("diff/{namespace}?against=a&effective={effective}"),
        format!("audit/{namespace}"),
        "audit".to_owned(),
        "namespaces".to_owned(),
    ] {
        let (before, usual) = (heads(), (PAGE_ITEMS_BYTES.get(), ROWS_PASSED.get()));
        // This comes first, because a node keeps a list that has fitted on one page.
        PAGE_ITEMS_BYTES.set(rng.random_range(500..SMALL_BYTES));
        ROWS_PASSED.set(rng.random_range(1..20));
        let divided = first_items(stage, &path).await;
        PAGE_ITEMS_BYTES.set(usual.0.max(SMALL_BYTES));
        ROWS_PASSED.set(usual.1);
        let whole = first_items(stage, &path).await;
        PAGE_ITEMS_BYTES.set(usual.0);
        let differing = whole?.into_iter().zip(divided?).find(|(one, other)| one != other);
        if let Some((one, other)) = differing.filter(|_| heads() == before) {
            let [one, other] = [one, other].map(|item| shorten(&item.to_string()));
            return Err(format!("{path} has {one}, and in small pages {other}"));
        }
    }
    Ok(())
}

/// `null` stands for the end of the list.
async fn first_items(stage: &Stage, path: &str) -> Result<Vec<Value>, String> {
    let first = Plain::get(format!("/api/v1/{path}")).asking("limit", [ITEMS_MAX]);
    let (mut items, mut page) = (Vec::new(), first.clone().asking("consistency", ["linearizable"]));
    for _ in 0..PAGES_MAX {
        let Some(told) = stage.ask(stage.follower, page).await.filter(|told| told.status == 200) else { break };
        check_page_size(told.items()).map_err(|what| format!("{path}: {what}"))?;
        items.extend_from_slice(told.items());
        items.extend(told.next_cursor().is_none().then_some(Value::Null));
        let Some(cursor) = told.next_cursor().filter(|_| items.len() < ITEMS_MAX) else { break };
        page = first.clone().asking("cursor", [cursor]);
    }
    Ok(items)
}
