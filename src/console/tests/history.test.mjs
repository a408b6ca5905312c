import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterForTests, eventually, inspect, MARKUP } from "./harness.mjs";

const cluster = await clusterForTests();
const BIG = '{"id": 12345678901234567890}\r\n';

const button = (within, name) => within.getByRole("button", { name, exact: true });
const follow = (within, name) => within.getByRole("link", { name, exact: true }).click();
const revisions = (page) => page.getByRole("list", { name: "Revisions" }).getByRole("listitem");
const shows = (locator, texts) => eventually(async () => assert.deepEqual(await locator.allTextContents(), texts));
const hasCount = (locator, count) => eventually(async () => assert.equal(await locator.count(), count));
const diffKeys = (within) => within.locator(".diff header strong");
const remove = (namespace, key) => cluster.api("POST txn", { ops: [{ delete: { namespace, key } }] });

async function enter(page, label, text) {
  await page.getByLabel(label, { exact: true }).fill(text);
  await page.keyboard.press("Enter");
}

async function save(page) {
  await button(page, "Roll back").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function stored(namespace) {
  const { items } = await cluster.api(`GET config/${namespace}/-`);
  return items.map(({ key, value, type, labels, secret }) => ({ key, value, type, labels, secret }));
}

test("shows, compares and rolls back to moments", async () => {
  const first = await cluster.set("shop", {
    banner: MARKUP,
    constructor: { value: "a", labels: { team: "web" } },
    limits: { value: BIG, type: "json" },
    timeout: "30",
  });
  const [original, { updatedAt }] = [await stored("shop"), await cluster.api("GET config/shop/-/banner")];
  const second = await cluster.set("shop", {
    constructor: "b",
    limits: "none",
    timeout: { value: "30", labels: { a: "b" } },
  });
  await remove("shop", "banner");
  const page = await cluster.open("history?ns=shop", { timezoneId: "Asia/Tokyo" });
  await shows(diffKeys(page), ["banner"]);
  await cluster.set("shop", { added: "later" });
  await hasCount(revisions(page), 4);

  await revisions(page).nth(2).getByRole("link").click();
  await shows(diffKeys(page), ["constructor", "limits", "timeout"]);
  await button(page, `Compare with ${first.revision}`).click();
  await eventually(() => assert.ok(decodeURIComponent(page.url()).includes(`at=${first.revision}`)));
  assert.equal(await page.getByLabel("To", { exact: true }).inputValue(), second.revision);
  await enter(page, "To", "");
  await shows(diffKeys(page), ["added", "banner", "constructor", "limits", "timeout"]);
  await inspect(page);
  await page.goBack();
  await shows(diffKeys(page), ["constructor", "limits", "timeout"]);

  await follow(page, "Snapshot");
  await enter(page, "Revision or time", "2026-02-30");
  await page.getByText("Enter a revision like").waitFor();
  await enter(page, "Revision or time", "2999-01-01");
  await page.getByText("This time is in the future.").waitFor();
  await enter(page, "Revision or time", "2020-01-01");
  await page.getByText("The namespace had no entries").waitFor();
  await enter(page, "Revision or time", new Date(Date.parse(updatedAt) + 9 * 3_600_000).toISOString().slice(0, -1));
  await page.getByRole("cell", { name: MARKUP }).waitFor();
  assert.ok(decodeURIComponent(page.url()).includes(updatedAt));
  await inspect(page);

  await follow(page, "limits");
  await hasCount(revisions(page), 2);
  await button(page, "Roll back this key").click();
  await shows(diffKeys(page.getByRole("dialog")), ["limits"]);
  await save(page);
  assert.deepEqual(
    (await stored("shop")).map(({ value }) => value),
    ["later", "b", BIG, "30"],
  );

  await enter(page, "Key", "");
  await enter(page, "Revision or time", first.revision);
  await button(page, "Roll back to here").click();
  await shows(diffKeys(page.getByRole("dialog")), ["added", "banner", "constructor", "timeout"]);
  // The button waits for the dry run, which would otherwise find the conflict first.
  await button(page, "Roll back").click({ trial: true });
  await cluster.set("shop", { constructor: "faster" });
  await button(page, "Roll back").click();
  await page.getByRole("dialog").getByText("faster").waitFor();
  await save(page);
  assert.deepEqual(await stored("shop"), original);
});

test("rolls back secrets only with the right, and proposes under a policy", async () => {
  const secret = (value) => ({ value, secret: true });
  const { revision } = await cluster.set("vault", { host: "a", password: secret("old-text"), token: "plain" });
  await cluster.set("vault", { host: "b", password: secret("new-text"), token: secret("hidden") });
  const [screen, bob] = [`history?ns=vault&at=${revision}`, await cluster.key("bob", ["writer:vault"])];
  const values = async () => (await stored("vault")).map(({ value, secret }) => (secret ? `(${value})` : value));

  let page = await cluster.open(screen, { key: bob });
  await button(page, "Roll back to here").click();
  await page.getByRole("region", { name: "Skipped" }).getByText("password, token").waitFor();
  await page.getByText("You cannot include secrets.").waitFor();
  await inspect(page);
  await save(page);
  assert.deepEqual(await values(), ["a", "(new-text)", "(hidden)"]);

  page = await cluster.open(screen);
  const bodies = [];
  page.on("requestfinished", (request) =>
    bodies.push(
      request
        .response()
        .then((it) => it.ok() && it.text())
        .catch(String),
    ),
  );
  await button(page, "Roll back to here").click();
  await page.getByLabel("Include secrets").waitFor();
  assert.doesNotMatch((await Promise.all(bodies)).join(), /old-text|new-text/);
  await page.getByLabel("Include secrets").check();
  await shows(diffKeys(page.getByRole("dialog")), ["password", "token"]);
  assert.doesNotMatch(await page.content(), /old-text|new-text/);
  await save(page);
  assert.deepEqual(await values(), ["a", "(old-text)", "(plain)"]);

  await cluster.api("PUT policies/vault", { approvals: 1 });
  await cluster.api(`PUT config/vault/-/host?override=${encodeURIComponent(MARKUP)}`, { value: "c" });
  await revisions(page).first().getByText(MARKUP).waitFor();
  await page.getByText(`Written without approvals: ${MARKUP}`).waitFor();
  await page.getByRole("button", { name: /^Roll back host to/ }).click();
  await page.getByLabel("Reason").fill(MARKUP);
  await button(page, "Propose change").click();
  await page.waitForURL(/changes\?id=/);
  const { id, digest } = await cluster.api(`GET changes/${page.url().split("id=")[1]}`);
  await cluster.api(`POST changes/${id}/approve`, { digest }, await cluster.key("alice", ["publisher:vault"]));
  await cluster.api(`POST changes/${id}/publish`, { digest });
  assert.equal((await values())[0], "a");
  await page.goBack();
  await revisions(page).first().getByRole("link", { name: MARKUP }).waitFor();
});

test("includes what is inherited, under the reason of its change", async () => {
  await cluster.set("base", { timeout: "30", hidden: "1" });
  await cluster.set("heir", { hidden: "own" });
  await cluster.api("PUT namespaces/heir", { parents: ["base"] });
  const ops = ["timeout", "hidden"].map((key) => ({ set: { namespace: "base", key, value: "60" } }));
  const { id, digest } = await cluster.api("POST changes", { reason: "Slow bank", ops });
  await cluster.api(`POST changes/${id}/publish`, { digest });
  await cluster.api(`POST changes/${id}/revert`);
  const page = await cluster.open("history?ns=heir");
  await page.getByRole("heading", { name: "Revert: Slow bank" }).waitFor();
  await shows(revisions(page).locator(".history-keys code"), ["timeout", "timeout", "parents: base", "hidden"]);
  await shows(page.locator(".diff-lines > div"), ["−60", "+30"]);
  await follow(page.locator(".diff"), "base");
  await hasCount(revisions(page), 3);

  // The dry run gets no response, and the clock of the page then ends its retries.
  await page.route(/dryRun=true/, async (route) => {
    await page.evaluate(() => {
      const later = performance.now() + 60_000;
      performance.now = () => later;
    });
    await route.abort();
  });
  await page.getByRole("button", { name: /^Roll back timeout to/ }).click();
  await page.getByText(/^The node does not respond\.$/).waitFor();
});

test("the node filters the audit log, and verifies its chain once", async () => {
  await cluster.set("log", { needle: "before" });
  await cluster.api(`PUT config/log/-/needle?override=${encodeURIComponent(MARKUP)}`, { value: MARKUP });
  await cluster.set("log", Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`k${at}`, "v"])));
  const page = await cluster.open("audit?ns=log");
  await page.getByText("The chain is valid.").waitFor();
  const verifications = [];
  const broken = { valid: false, events: 3, lastHash: "0", broken: { id: "1:4:0", reason: MARKUP } };
  await page.route("**/audit/verify", (route) => verifications.push(route.fulfill({ json: broken })));

  const rows = page.getByRole("region", { name: "Events" }).getByRole("link");
  await page.getByText("500 events so far.").waitFor();
  const paged = [];
  page.on("request", (it) => it.url().includes("cursor=") && paged.push(it.url()));
  await page.getByLabel("Key", { exact: true }).fill("NEEDLE ");
  await page.getByText("2 matching events in all.").waitFor();
  await hasCount(rows, 2);
  await inspect(page);
  await rows.first().click();
  await shows(page.locator("dialog .diff-lines > div"), ["−before", `+${MARKUP}`]);
  const { hash } = (await cluster.api("GET audit/log?limit=1000")).items.find(({ key }) => key === "needle");
  await page.getByRole("dialog").getByText(hash).waitFor();
  await inspect(page);
  await page.goBack();
  for (const [label, text] of [
    ["Actor", "nobody"],
    ["Since", "2999-01-01T00:00"],
    ["Until", "2020-01-01T00:00"],
  ]) {
    await page.getByLabel(label).fill(text);
    await page.getByText("0 matching events in all.").waitFor();
    await page.getByLabel(label).fill("");
    await hasCount(rows, 2);
  }
  await page.getByLabel("Since").fill("2999-01-02T12:00");
  for (const key of ["Tab", "Tab", ..."2020"]) await page.keyboard.press(key);
  await page.waitForURL(/since=2020-01-02T/);
  await follow(page, "Clear the filters");
  await page.getByLabel("Action").selectOption("namespace");
  await hasCount(rows, 1);

  assert.deepEqual(paged, []);
  assert.equal(verifications.length, 0);
  await button(page, "Verify again").click();
  await page.getByText("The chain is broken at event 1:4:0.").waitFor();
  await page.getByRole("status").getByText(MARKUP).waitFor();

  const reader = await cluster.open("audit", { key: await cluster.key("dashboard", ["reader:log"]) });
  await reader.getByText("The chain was not verified. Requires the role admin on everything.").waitFor();
  await reader.getByRole("heading", { name: "Choose a namespace" }).waitFor();
  await reader.getByRole("search", { name: "Events" }).getByLabel("Namespace").fill("log");
  await button(reader, "Load older").click();
  await reader.getByText("604 events in all.").waitFor();
  await reader.getByRole("region", { name: "Events" }).getByRole("link").nth(1).click();
  await reader.getByRole("dialog").getByRole("link").click();
  // The revision of 512 entries spans two pages.
  await shows(revisions(reader).locator(".history-keys .badge"), ["+85", "+509"]);
  assert.ok(await button(reader, "Roll back to here").isDisabled());
});

test("explains compacted history", async () => {
  const { revision } = await cluster.set("old", { text: "first" });
  const { revision: oldest } = await cluster.set("old", { text: "second" });
  const page = await cluster.open("history?ns=old");
  // The nodes of `confman dev` keep history for 30 days.
  const json = { type: "https://confman/errors/compacted", title: "Compacted", detail: "", oldest };
  const isGone = (url) => url.searchParams.get("to") === revision;
  await page.route(isGone, (route) => route.fulfill({ status: 410, contentType: "application/problem+json", json }));
  await revisions(page).nth(1).getByRole("link").click();
  await page.getByRole("heading", { name: "This history was compacted" }).waitFor();
  await follow(page, `Show the oldest available revision, ${oldest}`);
  await page.getByRole("cell", { name: "second" }).waitFor();
});
