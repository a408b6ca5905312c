// The first screen in an incident: what is wrong, what has changed, and taking it back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Fleet } from "./fleet.mjs";
import { accept, clusterForTests, eventually, fitsPhone, inspect, MARKUP } from "./harness.mjs";

const cluster = await clusterForTests();
const alice = await cluster.key("alice", ["writer"]);
const PHONE = { width: 375, height: 700 };

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const rows = (page) => page.getByRole("list", { name: "Recent changes" }).getByRole("listitem");
const rowOf = (page, { revision }) => rows(page).filter({ has: page.getByText(revision, { exact: true }) });
const health = (page) => page.getByRole("region", { name: "Health" });
const says = (locator, pattern) => eventually(async () => assert.match(await locator.innerText(), pattern));
const hasCount = (locator, count) => eventually(async () => assert.equal(await locator.count(), count));
const show = (page, screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);
const values = async (namespace) => (await cluster.api(`GET config/${namespace}/-`)).items.map((it) => it.value);

async function confirm(page, action = "Revert") {
  await button(page.getByRole("dialog"), action).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function publish(namespace, value, terms) {
  const ops = [{ set: { namespace, key: "pool", value } }];
  const { id, digest } = await cluster.api("POST changes", { ops, ...terms }, alice);
  return cluster.api(`POST changes/${id}/publish`, { digest }, alice);
}

test("a writer finds a bad value in a parent, and takes it back with two clicks", async (t) => {
  await cluster.set("platform/base", { pool: "10", timeout: "30" });
  await cluster.api("PUT namespaces/shop/prod/-", { parents: ["platform/base"] });
  const fleet = await Fleet.start(cluster, alice, "shop/prod", ["a", "b"]);
  t.after(() => fleet.stop());
  const page = await cluster.open("", { key: await cluster.key("bob", ["writer"]) });
  await hasCount(rows(page), 2);

  const good = fleet.reports[0].applied;
  await cluster.set("platform/base", { pool: "ten" }, alice);
  await eventually(() => assert.notEqual(fleet.reports[0].applied.tag, good.tag));
  fleet.reject("a", { key: "pool", error: MARKUP });
  await cluster.set("blog", { title: MARKUP });
  await says(health(page), /shop\/prod: 1 of 2 [^]*began after\s+platform\/base alice[^]*pool 10 → ten/);
  assert.doesNotMatch(await health(page).innerText(), /All nodes respond/);
  await inspect(page);
  await page.setViewportSize(PHONE);
  await fitsPhone(page);

  await button(health(page), "Revert").click();
  await says(page.getByRole("dialog"), /platform\/base\/pool[^]*Reaches shop\/prod/);
  await confirm(page);
  assert.deepEqual(await values("platform/base"), ["10", "30"]);
  await says(rows(page).first(), /bob[^]*pool ten → 10/);
  delete fleet.reports[0].rejected;
  await button(health(page), "Revert").waitFor({ state: "detached" });
});

test("an aborted rollout shows under any filter, and an unknown state is not green", async (t) => {
  await cluster.set("search", { pool: "10" });
  const fleet = await Fleet.start(cluster, alice, "search", ["a", "b"]);
  t.after(() => fleet.stop());
  const { id } = await publish("search", "0", {
    reason: "No pool",
    rollout: { stages: [{ percent: 50, bake: "5m" }] },
  });
  await cluster.api(`POST changes/${id}/abort`, { reason: "Too slow" });
  const page = await cluster.open("start?ns=blog", { key: alice });
  await says(health(page), /search: .*aborted/);
  await health(page).getByRole("link", { name: "search" }).click();
  await page.waitForURL(`**/changes?id=${id}`);

  const json = { problems: [], items: [], missing: ["group 2 does not respond"], pagination: {} };
  await page.route("**/api/v1/recent?*", (route) => route.fulfill({ json }));
  await page.goBack();
  await says(health(page), /^Group 2 does not respond/);
  assert.doesNotMatch(await health(page).innerText(), /All nodes respond/);
});

test("a reader pages and filters the changes that it may read", async () => {
  await cluster.set("team/web", { token: { value: "hush", secret: true } });
  for (let round = 0; round < 21; round++) await cluster.set("team/api", { round: `${round}` });
  await cluster.set("private", { plan: "x" });
  const page = await cluster.open("", { key: await cluster.key("viewer", ["reader:team"]) });
  await hasCount(rows(page), 20);
  await says(rows(page).first(), /round 19 → 20/);
  await button(rows(page).first(), "Revert").click({ force: true });
  await page.getByText("Requires the role writer on team/api.").waitFor();
  await button(page, "Load older").click();
  await hasCount(rows(page), 22);
  await page.getByLabel("Filter by namespace").fill("team/web");
  await hasCount(rows(page), 1);
  await says(rows(page), /token secret added/);
  const asked = page.waitForRequest(/recent\?.*since=/);
  await page.getByLabel("Period").selectOption("Last hour");
  const since = new URL((await asked).url()).searchParams.get("since");
  assert.equal(Math.round((Date.now() - Date.parse(since)) / 3_600_000), 1);
  await cluster.set("team/web", { live: "yes" });
  await hasCount(rows(page), 2);
});

test("a revert names conflicts, spans namespaces, and includes secrets only if asked", async () => {
  const write = (value) => {
    const sets = [
      { namespace: "pay/eu", key: "host", value },
      { namespace: "pay/us", key: "host", value },
      { namespace: "pay/us", key: "token", value, secret: true },
    ];
    return cluster.api("POST txn", { ops: sets.map((set) => ({ set })) });
  };
  await write("old");
  const bad = await write("new");
  const page = await cluster.open("start?ns=pay");
  const dialog = page.getByRole("dialog");
  await button(rowOf(page, bad), "Revert").click();
  await says(dialog.getByRole("region", { name: "Skipped" }), /pay\/us\/token/);
  await accept(dialog);
  await confirm(page);
  assert.deepEqual([await values("pay/eu"), await values("pay/us")], [["old"], ["old", "new"]]);

  const worse = await write("newer");
  await show(page, "history?ns=pay/us");
  await button(page, `Revert ${worse.revision}`).click();
  await page.getByLabel("Include secrets").check();
  await says(dialog, /3 edits in pay\/eu, pay\/us/);
  await confirm(page);
  assert.deepEqual(await values("pay/us"), ["old", "new"]);

  await button(page, `Revert ${(await write("newest")).revision}`).click();
  await accept(dialog);
  await button(dialog, "Revert").click({ trial: true });
  await cluster.set("pay/eu", { host: "meanwhile" });
  await button(dialog, "Revert").click();
  await says(dialog.getByRole("alert", { name: "Problems" }), /^pay\/eu\/host: /);
  assert.ok(await button(dialog, "Revert").isDisabled());
  assert.deepEqual(await values("pay/us"), ["newest", "newest"]);
});

test("under required stages, a writer takes back a secret that it cannot read, with its user", async () => {
  const write = (value) => cluster.set("vault", { user: value, password: { value: `of-${value}`, secret: true } });
  await write("blue");
  const bad = await write("green");
  const rollout = { stages: [{ percent: 50, bake: "5m" }] };
  await cluster.api("PUT policies/vault", { approvals: 0, rollout, rolloutRequired: true });
  const page = await cluster.open("start?ns=vault", { key: alice });
  const dialog = page.getByRole("dialog");
  await button(rowOf(page, bad), "Revert").click();
  await says(dialog, /takes back only a part/);
  await page.getByLabel("Include secrets").check();
  await says(dialog, /2 edits/);
  assert.doesNotMatch(await dialog.innerText(), /of-blue|only a part/);
  await confirm(page);
  assert.deepEqual(await values("vault"), ["of-blue", "blue"]);
});

test("an import is one row, and is reverted as a whole", async () => {
  // It has more revisions than the first page.
  for (let part = 0; part < 23; part++) {
    const ops = Array.from({ length: 25 }, (_, at) => ({
      set: { namespace: "bulk", key: `k${part}.${at}`, value: "v" },
    }));
    await cluster.api("POST txn", { ops }, undefined, { "x-confman-series": "import" });
    if (part === 10) await cluster.set("bulk", { between: "kept" });
  }
  const page = await cluster.open("start?ns=bulk", { key: alice });
  await says(rows(page).first(), /and 570 more\s+Written in 23 revisions/);
  await button(rows(page).first(), "Revert").click();
  await confirm(page);
  assert.deepEqual(await values("bulk"), ["kept"]);
  await says(rows(page).first(), /and 570 more\s+Written in 2 revisions/);
});

test("a change has its own revert, stages are skipped, and approvals are needed", async () => {
  await cluster.set("till", { pool: "10" });
  const { id } = await publish("till", "0", { reason: "Smaller pool" });
  const page = await cluster.open("start?ns=till", { key: alice });
  await button(rows(page).filter({ hasText: "Smaller pool" }), "Revert").click();
  await page.getByRole("heading", { name: "Revert this change?" }).waitFor();
  await confirm(page);
  assert.equal((await cluster.api(`GET changes/${id}`)).state, "reverted");
  await says(rows(page).first(), /Revert.*Smaller pool/);

  const rollout = { stages: [{ percent: 50, bake: "5m" }] };
  const staged = await cluster.set("till", { pool: "1" });
  await cluster.api("PUT policies/till", { approvals: 0, rollout, rolloutRequired: true });
  await button(rowOf(page, staged), "Revert").click();
  await confirm(page);
  assert.deepEqual(await values("till"), ["10"]);

  await cluster.api("PUT policies/till", { approvals: 1 });
  await cluster.api("PUT config/till/-/pool?override=Hurry", { value: "2" });
  await show(page, "start?ns=till");
  await button(rows(page).filter({ hasText: "Hurry" }), "Revert").click();
  await confirm(page, "Propose change");
  await page.getByRole("heading", { name: /^Revert revision/ }).waitFor();
  assert.deepEqual(await values("till"), ["2"]);
});

test("an empty result links to the namespaces below, and a phone shows actor and namespace", async () => {
  await cluster.set("mail/prod", { host: "a" }, alice);
  for (const key of [alice, await cluster.key("narrow", ["reader:mail/prod"])]) {
    const page = await cluster.open("", { key, viewport: PHONE });
    const below = page.getByRole("region", { name: "Namespaces below" });
    for (const screen of ["entries", "history", "instances", "audit"]) {
      await show(page, `${screen}?ns=mail`);
      await below.locator(`a[href="#/${screen}?ns=mail/prod"]`).waitFor();
      await fitsPhone(page);
    }
    await below.getByRole("link", { name: "mail/prod" }).click();
    const events = page.getByRole("region", { name: "Events" });
    await says(events, /alice\s+mail\/prod host/);
    assert.ok(await events.evaluate((it) => it.scrollWidth <= it.clientWidth));
    await page.goBack();
    await below.getByRole("link", { name: "Show recent changes" }).click();
    await says(rows(page), /mail\/prod[^]*host added a/);
  }
});
