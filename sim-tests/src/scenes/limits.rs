//! The limits that are too large for the workload: each at its value, and just beyond it.

use futures_util::future::try_join_all;
use serde_json::{Value, json};

use super::checked::{Checked, require, same};
use super::new_cluster;
use super::requests::{propose, secret, sets, step, txn};
use super::stage::{CAUSE, SECOND, Stage};
use crate::host::files::DiskFault;
use crate::model::check_page_size;
use crate::plain::Plain;
use crate::receiver::HOST;
use crate::runtime::{elapsed, sleep};

/// What is limited, the limit, the status beyond it, and the request with a size or a number.
type Limit = (&'static str, usize, u16, fn(usize) -> Plain);

/// The limits of one request.
const SIZES: &[Limit] = &[
    ("value", 1 << 20, 413, |n| Plain::set("large/plain", &"v".repeat(n))),
    ("secret", 512 << 10, 413, |n| secret("large/secret", &"v".repeat(n))),
    ("operations", 512, 400, |n| txn(sets("many", 0..n, ""))),
    ("comparisons", 512, 400, |n| {
        let compare =
            Value::from_iter((0..n).map(|n| json!({ "namespace": "none", "key": n.to_string(), "revision": null })));
        Plain::post("/api/v1/txn", Some(json!({ "compare": compare, "ops": sets("many", [0], "") })))
    }),
    ("parents", 8, 409, |n| parents("heir", (0..n).map(|n| format!("parent{n}")))),
    ("name of a key", 64, 400, |n| api_key(&"k".repeat(n), 1)),
    ("grants", 32, 400, |n| api_key(&format!("grants{n}"), n)),
    ("routes", 256, 400, |n| {
        let take = Vec::from_iter((0..n).map(|n| format!("route{n}")));
        Plain::post("/api/v1/groups", Some(json!({ "take": take, "dryRun": true })))
    }),
];

/// The limits of the number of rows. Each request adds one.
const COUNTS: &[Limit] = &[
    ("levels", 8, 409, |n| parents(&format!("level{n}"), n.checked_sub(1).map(|above| format!("level{above}")))),
    ("open changes of an author", 200, 409, |n| propose(sets("drafts", [n], ""))),
    ("hooks", 256, 409, |n| {
        Plain::put(format!("/api/v1/hooks/hook{n}"), json!({ "url": format!("http://{HOST}/"), "namespace": "none" }))
    }),
];

fn parents(namespace: &str, parents: impl IntoIterator<Item = String>) -> Plain {
    Plain::put(format!("/api/v1/namespaces/{namespace}"), json!({ "parents": Vec::from_iter(parents) }))
}

fn api_key(name: &str, grants: usize) -> Plain {
    let grants = Value::from_iter((0..grants).map(|n| json!({ "role": "reader", "prefix": format!("p{n}") })));
    Plain::post("/api/v1/keys", Some(json!({ "name": name, "grants": grants })))
}

pub(super) async fn play(stage: &mut Stage) -> Checked {
    new_cluster::start(stage).await?;
    for n in 0..9 {
        stage.ok(1, parents(&format!("parent{n}"), None)).await?;
    }
    for (name, limit, refusal, request) in SIZES {
        stage.steps.push((*name).to_owned());
        stage.expect(1, request(limit + 1), &[*refusal]).await?;
        stage.ok(1, request(*limit)).await?;
    }
    of_changes(stage).await?;
    of_violations(stage).await?;
    of_times(stage).await?;
    of_pages(stage).await?;
    of_writes(stage).await?;
    for (name, limit, refusal, request) in COUNTS {
        stage.steps.push((*name).to_owned());
        counts(stage, *limit, *refusal, request).await?;
    }
    Ok(())
}

async fn counts(stage: &Stage, limit: usize, refusal: u16, request: &dyn Fn(usize) -> Plain) -> Checked {
    for n in 0..limit {
        stage.ok(1, request(n)).await?;
    }
    stage.expect(1, request(limit), &[refusal]).await.map(drop)
}

async fn of_changes(stage: &Stage) -> Checked {
    // The values that a change replaces count too.
    let large = propose(sets("large", 0..4, &"v".repeat(1 << 20)));
    stage.ok(1, step(&stage.ok(1, large.clone()).await?.body, "reject")).await?;
    stage.ok(1, txn(sets("large", [0], "v"))).await?;
    stage.expect(1, large, &[413]).await?;

    let change = stage.ok(1, propose(sets("small", [0], ""))).await?.body;
    counts(stage, 100, 409, &|_| step(&change, "comments")).await?;
    stage.ok(1, step(&change, "reject")).await?;

    // A revert must be able to store the old value as a secret.
    for (bytes, status) in [((512 << 10) + 1, 413), (512 << 10, 201)] {
        stage.ok(1, Plain::set("large/plain", &"v".repeat(bytes))).await?;
        let op = json!({ "set": { "namespace": "large", "key": "plain", "value": "", "secret": true } });
        let draft = json!({ "reason": "a limit", "ops": [op], "confirmWithin": "1h" });
        stage.expect(1, Plain::post("/api/v1/changes?dryRun=true", Some(draft)), &[status]).await?;
    }
    stage.ok(1, Plain::set("large/plain", &"v".repeat(1 << 20))).await?;

    // Encryption makes values a third longer.
    let mut secrets = sets("large", 0..12, &"v".repeat(512 << 10));
    (0..12).for_each(|n| secrets[n]["set"]["secret"] = true.into());
    stage.expect(1, txn(secrets), &[413]).await.map(drop)
}

async fn of_violations(stage: &Stage) -> Checked {
    let count = |body: &Value| body["violations"].as_array().map(Vec::len);
    stage.ok(1, txn(sets("many", 512..1_001, &"v".repeat(600)))).await?;
    stage
        .ok(1, Plain::put("/api/v1/policies/many?force=true", json!({ "schemas": { "*": { "type": "integer" } } })))
        .await?;
    same(
        "the number of violations",
        Some(100),
        count(&stage.expect(1, txn(sets("many", 0..101, "")), &[422]).await?.body),
    )?;
    for entries in [1_001, 1_000, 999] {
        let found = stage.ok(1, Plain::get("/api/v1/policies/many/check")).await?.body;
        same("a check", (Some(entries.min(1_000)), entries >= 1_000), (count(&found), found["hasMore"] == true))?;
        stage.ok(1, Plain::delete(format!("/api/v1/config/many/k{:04}", entries - 1))).await?;
    }
    Ok(())
}

/// A ticket is valid for 30 s. The same read of a secret is logged once a minute.
async fn of_times(stage: &Stage) -> Checked {
    stage.ok(1, secret("small/secret", "")).await?;
    for (seconds, status) in [(29, 200), (61, 401)] {
        stage.ok(1, Plain::get("/api/v1/config/small/secret")).await?;
        let given = stage.ok(1, Plain::post("/api/v1/watch/ticket", None)).await?.body;
        sleep(SECOND * seconds).await;
        stage
            .expect(1, Plain::get("/api/v1/watch?wait=0s").asking("ticket", given["ticket"].as_str()), &[status])
            .await?;
    }
    let before = stage.cluster.world().logged("secret read");
    for _ in 0..2 {
        stage.ok(1, Plain::get("/api/v1/config/small/secret")).await?;
    }
    require(stage.cluster.world().logged("secret read") == before + 1, "a read of a secret is not logged once again")
}

/// The longest names are a large part of these items.
async fn of_pages(stage: &Stage) -> Checked {
    let (descendant, value) = (vec!["h".repeat(64); 8].join("%2F"), "v".repeat(8_000));
    let mut ops = sets("pages", 0..500, &value);
    (0..500).for_each(|n| ops[n]["set"]["key"] = format!("{n:0512}").into());
    let before = stage.ok(1, parents("pages", None)).await?.version.ok_or("no version")?;
    stage.ok(1, txn(ops)).await?;
    let after = stage.ok(1, parents(&descendant, ["pages".to_owned()])).await?.version.ok_or("no version")?;
    for path in [
        format!("config/{descendant}?effective=true"),
        format!("diff/pages?from={after}&to={before}"),
        format!("diff/none?against={descendant}&effective=true"),
    ] {
        let told = stage.ok(1, Plain::get(format!("/api/v1/{path}&limit=1000"))).await?;
        check_page_size(told.items()).map_err(|what| format!("{path:.40}: {what}"))?;
        require(told.items().len() > 400, "a page is far from full")?;
    }
    Ok(())
}

/// A node runs 64 writes at a time.
async fn of_writes(stage: &Stage) -> Checked {
    stage.cluster.world().disk(1).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND / 2));
    let all =
        try_join_all((0..66).map(|n| stage.expect(1, Plain::set(&format!("busy/k{n}"), ""), &[201, 503]))).await?;
    same("the number of admitted writes", 64, all.iter().filter(|told| told.status == 201).count())
}
