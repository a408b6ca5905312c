//! The limits that are too large for the workload: each at its value, and just beyond it.

use futures_util::future::try_join_all;
use serde_json::{Value, json};

use super::{CAUSE, Drill, SECOND, propose, secret, sets, step, txn};
use crate::clients::Plain;
use crate::host::files::DiskFault;
use crate::host::receivers::HOST;
use crate::laws::sizes;
use crate::run::checks::{Checked, require, same};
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

pub(super) async fn check(drill: &mut Drill) -> Checked {
    for n in 0..9 {
        drill.ok(1, parents(&format!("parent{n}"), None)).await?;
    }
    for (name, limit, refusal, request) in SIZES {
        drill.steps.push((*name).to_owned());
        drill.expect(1, request(limit + 1), &[*refusal]).await?;
        drill.ok(1, request(*limit)).await?;
    }
    of_changes(drill).await?;
    of_violations(drill).await?;
    of_times(drill).await?;
    of_pages(drill).await?;
    of_writes(drill).await?;
    for (name, limit, refusal, request) in COUNTS {
        drill.steps.push((*name).to_owned());
        counts(drill, *limit, *refusal, request).await?;
    }
    Ok(())
}

async fn counts(drill: &Drill, limit: usize, refusal: u16, request: &dyn Fn(usize) -> Plain) -> Checked {
    for n in 0..limit {
        drill.ok(1, request(n)).await?;
    }
    drill.expect(1, request(limit), &[refusal]).await.map(drop)
}

async fn of_changes(drill: &Drill) -> Checked {
    // The values that a change replaces count too.
    let large = propose(sets("large", 0..4, &"v".repeat(1 << 20)));
    drill.ok(1, step(&drill.ok(1, large.clone()).await?.body, "reject")).await?;
    drill.ok(1, txn(sets("large", [0], "v"))).await?;
    drill.expect(1, large, &[413]).await?;

    let change = drill.ok(1, propose(sets("small", [0], ""))).await?.body;
    counts(drill, 100, 409, &|_| step(&change, "comments")).await?;
    drill.ok(1, step(&change, "reject")).await?;

    // Encryption makes values a third longer.
    let mut secrets = sets("large", 0..12, &"v".repeat(512 << 10));
    (0..12).for_each(|n| secrets[n]["set"]["secret"] = true.into());
    drill.expect(1, txn(secrets), &[413]).await.map(drop)
}

async fn of_violations(drill: &Drill) -> Checked {
    let count = |body: &Value| body["violations"].as_array().map(Vec::len);
    drill.ok(1, txn(sets("many", 512..1_001, &"v".repeat(600)))).await?;
    drill
        .ok(1, Plain::put("/api/v1/policies/many?force=true", json!({ "schemas": { "*": { "type": "integer" } } })))
        .await?;
    same(
        "the number of violations",
        Some(100),
        count(&drill.expect(1, txn(sets("many", 0..101, "")), &[422]).await?.body),
    )?;
    for entries in [1_001, 1_000, 999] {
        let found = drill.ok(1, Plain::get("/api/v1/policies/many/check")).await?.body;
        same("a check", (Some(entries.min(1_000)), entries >= 1_000), (count(&found), found["hasMore"] == true))?;
        drill.ok(1, Plain::delete(format!("/api/v1/config/many/k{:04}", entries - 1))).await?;
    }
    Ok(())
}

/// A ticket is valid for 30 s. The same read of a secret is logged once a minute.
async fn of_times(drill: &Drill) -> Checked {
    drill.ok(1, secret("small/secret", "")).await?;
    for (seconds, status) in [(29, 200), (61, 401)] {
        drill.ok(1, Plain::get("/api/v1/config/small/secret")).await?;
        let given = drill.ok(1, Plain::post("/api/v1/watch/ticket", None)).await?.body;
        sleep(SECOND * seconds).await;
        drill
            .expect(1, Plain::get("/api/v1/watch?wait=0s").asking("ticket", given["ticket"].as_str()), &[status])
            .await?;
    }
    let before = drill.cluster.world().logged("secret read");
    for _ in 0..2 {
        drill.ok(1, Plain::get("/api/v1/config/small/secret")).await?;
    }
    require(drill.cluster.world().logged("secret read") == before + 1, "a read of a secret is not logged once again")
}

/// The longest names are a large part of these items.
async fn of_pages(drill: &Drill) -> Checked {
    let (heir, value) = (vec!["h".repeat(64); 8].join("%2F"), "v".repeat(8_000));
    let mut ops = sets("pages", 0..500, &value);
    (0..500).for_each(|n| ops[n]["set"]["key"] = format!("{n:0512}").into());
    let before = drill.ok(1, parents("pages", None)).await?.version.ok_or("no version")?;
    drill.ok(1, txn(ops)).await?;
    let after = drill.ok(1, parents(&heir, ["pages".to_owned()])).await?.version.ok_or("no version")?;
    for path in [
        format!("config/{heir}?effective=true"),
        format!("diff/pages?from={after}&to={before}"),
        format!("diff/none?against={heir}&effective=true"),
    ] {
        let told = drill.ok(1, Plain::get(format!("/api/v1/{path}&limit=1000"))).await?;
        sizes::check_page(told.items()).map_err(|what| format!("{path:.40}: {what}"))?;
        require(told.items().len() > 400, "a page is far from full")?;
    }
    Ok(())
}

/// A node runs 64 writes at a time.
async fn of_writes(drill: &Drill) -> Checked {
    drill.cluster.world().disk(1).disturb(CAUSE, DiskFault::Stall(elapsed() + SECOND / 2));
    let all =
        try_join_all((0..66).map(|n| drill.expect(1, Plain::set(&format!("busy/k{n}"), ""), &[201, 503]))).await?;
    same("the number of admitted writes", 64, all.iter().filter(|told| told.status == 201).count())
}
