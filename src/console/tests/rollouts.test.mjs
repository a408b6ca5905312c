// Instances, and changes that roll out in stages. No stage passes by itself, so the speed of the machine is irrelevant.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Fleet } from "./fleet.mjs";
import { clusterForTests, eventually, fitsPhone, inspect, MARKUP } from "./harness.mjs";

const cluster = await clusterForTests();
const app = await cluster.key("app", ["reader"]);
const writer = await cluster.key("alice", ["writer"]);
const PHONE = { width: 375, height: 700 };

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const see = (scope, text) => scope.getByText(text).first().waitFor();
const says = (locator, pattern) => eventually(async () => assert.match(await locator.innerText(), pattern));
const changeOf = (id) => cluster.api(`GET changes/${id}`);
const show = (page, screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);

async function propose(namespace, rollout) {
  const ops = [{ set: { namespace, key: "pool", value: "0" } }];
  return (await cluster.api("POST changes", { reason: "Smaller pool", ops, rollout })).id;
}

/** Opens a dialog, fills in its fields, and submits it. */
async function submit(page, opener, action, fields = {}) {
  await button(page, opener).click();
  for (const [name, value] of Object.entries(fields)) await page.getByLabel(name, { exact: true }).fill(value);
  await button(page.getByRole("dialog"), action).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("edits neither lose nor pin stages, and a publisher can skip them", async () => {
  const rollout = { stages: [{ percent: 5, bake: "5m" }], toleratePercent: 0, principals: ["app"] };
  await cluster.api("PUT policies/pay", { approvals: 0 });
  const page = await cluster.open("policies?prefix=pay");
  await submit(page, "Edit", "Save policy", { "Default stages": "5%:5m ", "Principals of canaries": " app" });
  await says(page.getByRole("main"), /5%\s+for 5m[^]*Only the instances of app/);
  await submit(page, "Edit", "Save policy");
  assert.deepEqual((await cluster.api("GET policies/pay")).rollout, rollout);

  const id = await propose("pay");
  await show(page, `changes?id=${id}`);
  await says(page.getByRole("region", { name: "Rollout" }), /5%\s+for 5m[^]*default stages of a policy/);
  await submit(page, "Schedule…", "Save schedule", { "Confirm within": "1h" });
  assert.equal((await changeOf(id)).rolloutIsDefault, true);

  const own = await propose("pay", { stages: [{ percent: 10 }], timeout: "1h", toleratePercent: 7 });
  await show(page, `changes?id=${own}`);
  await see(page, "7% of the canaries");
  await submit(page, "Schedule…", "Save schedule", { "Confirm within": "1h" });
  await submit(page, "Stages…", "Save stages", { Stages: "20%" });
  await show(page, "policies?prefix=pay");
  await see(page, "Policy of pay");
  await submit(page, "Edit", "Save policy", { "Default stages": "", "Principals of canaries": "next app" });
  await show(page, `changes?id=${own}`);
  const edited = await changeOf(own);
  assert.deepEqual(edited.rollout, {
    stages: [{ percent: 20 }],
    timeout: "1h",
    toleratePercent: 7,
    principals: ["next app"],
  });
  assert.equal(edited.confirmWithin, "1h");

  await button(page, "Publish…").click();
  await see(page, "A rollout needs at least one");
  await page.getByLabel("Publish without stages").check();
  await button(page, "Publish to all").click();
  await see(page, "It is live");
  await show(page, "audit");
  await see(page, "its stages were skipped");
});

test("a proposal gets stages, and its rollout is advanced, rejected and aborted", async (t) => {
  await cluster.set("shop", { pool: "10" });
  const fleet = await Fleet.start(cluster, app, "shop", [MARKUP, "b", "c", "d", "d"], { zone: "a" });
  t.after(() => fleet.stop());
  const page = await cluster.open("entries?ns=shop", { key: writer });
  await page.locator("button.entries-value").click();
  await page.getByLabel("Value of pool", { exact: true }).fill("0");
  await page.getByRole("button", { name: /^Preview/ }).click();
  await page.getByLabel("Propose a change").check();
  await page.getByLabel("Reason").fill("Smaller pool");
  await page.getByLabel("Stages").fill("25:5m");
  await see(page, "Each stage begins with 1% to 100%");
  await page.getByLabel("Stages").fill("25 % : zone = a, 100%:2h");
  await page.getByLabel("Principals of canaries").fill("app");
  await page.locator("[aria-busy=false]").and(button(page, "Propose change")).click();
  await page.getByRole("link", { name: "Open the change" }).click();
  const [{ id }] = (await cluster.api("GET changes?namespace=shop")).items;
  const stages = [
    { percent: 25, labels: { zone: "a" } },
    { percent: 100, bake: "2h" },
  ];
  assert.deepEqual((await changeOf(id)).rollout, { stages, toleratePercent: 0, principals: ["app"] });

  const card = page.getByRole("region", { name: "Rollout" });
  await button(page, "Publish…").click();
  await says(
    page.getByRole("dialog"),
    /4 names, 5 processes, 1 principal \(app\)[^]*Other clients get the change at the end/,
  );
  assert.equal(await page.getByLabel("Publish without stages").count(), 0);
  await button(page, "Start rollout").click();
  const admin = await cluster.open("changes?tab=open&namespace=shop", { viewport: PHONE });
  await admin.getByText("rolling", { exact: true }).click();
  await says(card, /Stage 1 of 2, with 1 canary[^]*waits for a publisher[^]*1 healthy/);
  assert.match(await button(page, "Advance…").getAttribute("title"), /role publisher/);
  await submit(admin, "Advance…", "Advance");
  await says(admin.getByRole("main"), /passed[^]*running[^]*can pass in [12]:\d\d:\d\d[^]*4 baking/);
  await fitsPhone(admin);
  await inspect(admin);
  await admin.close();

  fleet.reject(MARKUP, { key: "pool", error: `${MARKUP} is too small` });
  await see(card, "Aborted at stage 2, with 4 canaries");
  await see(card, `${MARKUP} rejected pool`);
  await see(card, `${MARKUP} is too small`);
  assert.deepEqual(await page.getByRole("main").locator(".button.primary").allTextContents(), ["Edit"]);

  await submit(page, "Publish…", "Start rollout");
  await submit(page, "Abort…", "Abort", { Reason: " More errors. " });
  await see(page, /^The rollout was aborted at stage 1 of 2: More errors\.$/);
});

test("required stages turn a save into a rollout, and only an override or a repair skips them", async (t) => {
  const { revision } = await cluster.set("till", { pool: "10" });
  const fleet = await Fleet.start(cluster, app, "till", ["a"]);
  t.after(() => fleet.stop());
  await cluster.api("PUT policies/till", { rollout: { stages: [{ percent: 5 }], principals: ["app"] } });
  const page = await cluster.open("entries?ns=till");
  const dialog = page.getByRole("dialog");
  const press = (name) => page.locator("[aria-busy=false]").and(button(dialog, name)).click();
  await page.locator("button.entries-value").click();
  await page.getByLabel("Value of pool", { exact: true }).fill("0");
  await page.getByRole("button", { name: /^Preview/ }).click();
  await says(dialog, /5%/);
  assert.deepEqual(await dialog.locator(".primary").allTextContents(), ["Start rollout"]);
  assert.equal(await dialog.locator("[type=submit]").first().textContent(), "Start rollout");
  await page.getByLabel("Skip the stages").check();
  await button(dialog, "Save without stages").waitFor();
  await page.getByLabel("Skip the stages").uncheck();
  await button(dialog, "Back").click();

  await show(page, "policies?prefix=till");
  await button(page, "Edit").click();
  await page.getByLabel("Default stages").fill("50%:1h, 100%:1h, 100%:1h:zone=none");
  await page.getByLabel("Require these stages").check();
  await page.getByLabel("Minimum outcomes").fill("50");
  await press("Save policy");
  await says(page.getByRole("main"), /These stages are required[^]*50 recorded requests/);

  await show(page, "entries?ns=till");
  await see(page, "Needs stages");
  await page.getByRole("button", { name: /^Preview/ }).click();
  await says(dialog, /A policy requires stages[^]*50%\s+for 1h/);
  await page.getByLabel("Reason").fill("Smaller pool");
  await press("Start rollout");
  const card = page.getByRole("region", { name: "Rollout" });
  await says(card, /1 baking/);
  await submit(page, "Advance…", "Advance", { "Reason for the override": "In a hurry" });
  await says(card, /Stage 2 of 3[^]*1 baking/);
  fleet.crash("a");
  await says(card, /Aborted at stage 2[^]*a\s+crashed/);

  const next = await Fleet.start(cluster, app, "till", ["b"]);
  t.after(() => next.stop());
  await button(page, "Publish…").click();
  await see(dialog.locator(".notice.warning"), "zone=none");
  await page.getByLabel("Publish without stages").check();
  await page.getByLabel("Reason for the override").fill("A false alarm");
  await press("Publish to all");
  await button(page, "Revert…").waitFor();

  await show(page, `history?ns=till&at=${revision}`);
  await button(page, "Roll back to here").click();
  await page.getByLabel("Reason").fill("It was no false alarm");
  await press("Roll back");
  await eventually(async () => assert.equal((await cluster.api("GET config/till/-/pool")).value, "10"));
});

test("a save uses the default stages of a policy that its user may not read", async (t) => {
  await cluster.set("site/prod", { pool: "10" });
  await cluster.api("PUT policies/site", { rollout: { stages: [{ percent: 5 }] } });
  const page = await cluster.open("policies", { key: await cluster.key("site", ["writer:site/prod"]) });
  await see(page, "No policies that you may read");
  await show(page, "entries?ns=site/prod");
  const dialog = page.getByRole("dialog");
  const ready = (name) => page.locator("[aria-busy=false]").and(button(dialog, name));
  await page.locator("button.entries-value").click();
  await page.getByLabel("Value of pool", { exact: true }).fill("0");
  await page.getByRole("button", { name: /^Preview/ }).click();
  // Without instances, the stages would never pass. One starts before the click.
  await ready("Save").waitFor();
  const fleet = await Fleet.start(cluster, app, "site/prod", ["a"]);
  t.after(() => fleet.stop());
  await ready("Save").click();
  await page.getByLabel("Reason").fill("Smaller pool");
  await ready("Start rollout").click();
  await says(page.getByRole("region", { name: "Rollout" }), /Stage 1 of 1/);
  assert.equal((await cluster.api("GET config/site/prod/-/pool")).value, "10");
});

test("10,000 instances are read page by page, and only the visible ones are rendered", async () => {
  const page = await cluster.open("instances?ns=empty");
  await see(page, "No instance reports");
  await page.route("**/api/v1/instances/large/**", (route) => {
    const start = Number(new URL(route.request().url()).searchParams.get("cursor"));
    const shared = { namespace: "large", principal: "app", processes: 1, status: "current", labels: {} };
    const items = Array.from({ length: 1000 }, (_, at) => ({ ...shared, name: `web-${start + at}` }));
    const nextCursor = start < 9000 ? `${start + 1000}` : null;
    return route.fulfill({ json: { items, unreachable: [], pagination: { nextCursor } } });
  });
  await show(page, "instances?ns=large");
  await see(page, "10,000 current");
  assert.ok((await page.locator("tr").count()) < 100);
  await page.getByLabel("Filter by name").fill("WEB-9999 current");
  await see(page, "1 instance, 1 process");
});

// It kills a node, so it is the last one.
test("the instances of a namespace are listed, with rejections and unreachable nodes", async (t) => {
  await cluster.set("web", { pool: "10" });
  const name = `z${MARKUP}${"x".repeat(150)}`;
  const { leader } = await cluster.api("GET groups/0");
  const follower = cluster.nodes.find(({ id }) => id !== leader);
  cluster.nodes = cluster.nodes.filter((node) => node !== follower);
  const fleet = await Fleet.start(cluster, app, "web", ["a", "b", name], { note: MARKUP });
  t.after(() => fleet.stop());
  fleet.reject(name, { key: "pool", error: MARKUP });
  const page = await cluster.open("entries?ns=web", { key: app, viewport: PHONE });
  await says(page.getByRole("region", { name: "Activity" }), /2 current\s+1 rejected/);
  await page.getByRole("link", { name: "3 instances" }).click();
  await says(page.getByRole("main"), /2 current\s+1 rejected/);
  fleet.reports[0].needsRestart = [MARKUP, "listen"];
  await see(page, `Restart a to run ${MARKUP}, listen`);
  process.kill(follower.pid, "SIGKILL");
  await inspect(page);
  await page.getByRole("row").nth(1).getByRole("link").click();
  for (const text of [`${name} rejected pool`, `note=${MARKUP}`]) await see(page.getByRole("dialog"), text);
  await fitsPhone(page);
  await see(page, `Node ${follower.id} does not respond`);
});
