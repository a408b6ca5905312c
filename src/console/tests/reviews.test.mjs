// Comparing environments, and reviewing changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { accept, clusterForTests, eventually, fitsPhone, inspect, MARKUP } from "./harness.mjs";

const cluster = await clusterForTests();
const alice = await cluster.key("alice", ["writer:pay", "writer:prod", "reader:staging"]);
const bob = await cluster.key("bob", ["publisher:pay"]);
const PHONE = { width: 375, height: 700 };

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const see = (scope, text) => scope.getByText(text).first().waitFor();
const entry = (namespace, key) => cluster.api(`GET config/${namespace}/-/${key}`);
const keysOf = async (namespace) => (await cluster.api(`GET config/${namespace}/-`)).items.map(({ key }) => key);
const changeOf = (id) => cluster.api(`GET changes/${id}`);
const reaches = (id, state) => eventually(async () => assert.equal((await changeOf(id)).state, state));
const draft = (reason, namespace, key, value, more) => ({ reason, ops: [{ set: { namespace, key, value, ...more } }] });

/** Clicks a button as soon as it is enabled. */
const press = (page, name) => button(page, name).and(page.locator(":not([aria-disabled=true])")).click();

async function refuses(page, name, why) {
  await eventually(async () => assert.match((await button(page, name).getAttribute("title")) ?? "", why));
  assert.equal(await button(page, name).getAttribute("aria-disabled"), "true");
}

test("environments are compared, and selected keys are promoted", async () => {
  const big = `{\r\n"id": 12345678901234567890\r\n}`;
  await cluster.set("base/shop", { region: "eu" });
  await cluster.set("staging/shop", {
    ["__proto__"]: MARKUP,
    host: "staging",
    limits: { value: big, type: "json", labels: { note: "new" } },
    password: { value: "hunter2", secret: true },
    same: "1",
    timeout: "60",
  });
  await cluster.set("prod/shop", {
    host: { value: "prod", labels: { promote: "never" } },
    old: "x",
    password: { value: "hunter3", secret: true },
    same: "1",
    timeout: { value: "30", labels: { owner: "ops" } },
  });
  await cluster.api("PUT namespaces/staging%2Fshop", { parents: ["base/shop"] });

  const page = await cluster.open("compare?ns=staging/shop");
  const row = (key) => page.getByRole("row").filter({ has: page.getByRole("link", { name: key, exact: true }) });
  const dialog = page.getByRole("dialog");
  await button(page, "Add prod/shop").click();
  assert.match(await row("timeout").innerText(), /60\s+≠\s+30\s+different/);
  assert.match(await row("region").innerText(), /eu\s+inherited\s+missing/);
  assert.match(await row("password").innerText(), /secret\s+secret\s+unknown/);
  await inspect(page);
  await page.getByLabel("Only differences").check();
  await row("same").waitFor({ state: "detached" });
  await page.goBack();
  await row("__proto__").getByRole("link").click();
  await see(dialog, MARKUP);
  await page.keyboard.press("Escape");

  await page.getByLabel("Select all shown keys").check();
  await button(page, "Promote 7 keys…").click();
  for (const text of [/host: .*promote:never/, /region: .*inherits/, /old: staging.shop/, "1 unchanged"])
    await see(dialog, text);
  await dialog.getByLabel("Delete the selected").check();
  await inspect(page);
  await button(dialog, "Save").click();
  await see(row("timeout"), "same");
  assert.deepEqual(await keysOf("prod/shop"), ["__proto__", "host", "limits", "password", "same", "timeout"]);
  const values = await Promise.all(["limits", "host", "password"].map((key) => entry("prod/shop", key)));
  assert.deepEqual(
    values.map(({ value }) => value),
    [big, "prod", "hunter3"],
  );

  const writer = await cluster.open("compare?ns=staging/shop&ns=prod/shop", { key: alice });
  for (const it of [writer, page]) {
    await it.getByLabel("Select password").check();
    await button(it, "Promote 1 key…").click();
  }
  await see(writer, /password: .*secrets/);
  await refuses(writer, "Save", /skipped/);
  await see(dialog, "The value is a secret.");
  assert.doesNotMatch(await page.content(), /hunter/);
  await button(dialog, "Save").click();
  await eventually(async () => assert.equal((await entry("prod/shop", "password")).value, "hunter2"));
  assert.equal((await entry("prod/shop", "password")).secret, true);
});

test("10,000 keys are compared, and a promotion under a policy is a change", async () => {
  await cluster.set("many/a", Object.fromEntries(Array.from({ length: 10_000 }, (_, n) => [`k${n}`, "v"])));
  await cluster.set("many/b", { k0: "v" });
  await cluster.api("PUT policies/many%2Fb", { approvals: 1 });
  const page = await cluster.open("compare?ns=many/a&ns=many/b");
  await see(page, "10,000 keys · 9,999 missing");
  assert.ok((await page.getByRole("row").count()) < 100);
  await page.getByLabel("Filter keys and values").fill("k9999");
  await page.getByLabel("Select k9999").check();
  await button(page, "Promote 1 key…").click();
  await page.getByLabel("Reason").fill("One more");
  await button(page, "Propose change").click();
  await see(page, "0 of 1 approval");
  assert.deepEqual(await keysOf("many/b"), ["k0"]);
  // The node needs several requests to search back to the first key.
  await page.evaluate(() => (location.hash = "#/audit?ns=many/a&key=k0"));
  await see(page, "1 matching event in all.");
});

test("a change is reviewed on a phone with a wrong clock", async () => {
  await cluster.set("pay", { limit: "100" });
  await cluster.api("PUT namespaces/pay%2Feu", { parents: ["pay"] });
  await cluster.api("PUT policies/pay", { approvals: 1 });
  const reason = MARKUP + "x".repeat(100);
  const { id } = await cluster.api("POST changes", draft(reason, "pay", "limit", "500"), alice);
  const page = await cluster.open("changes", { key: bob, viewport: PHONE });
  await page.clock.setFixedTime(Date.now() + 86_400_000);
  await page.reload();
  await see(page, reason);
  await fitsPhone(page);
  await inspect(page);
  await page.getByRole("link", { name: reason }).click();
  await see(page, "Reaches pay/eu");
  await refuses(page, "Publish", /0 of 1 approvals/);
  await page.getByLabel("Your comment").fill(reason);
  await button(page, "Comment").click();
  await see(page.getByRole("article"), reason);

  const value = MARKUP + "9".repeat(300);
  await cluster.api(`PUT changes/${id}`, { ...draft(reason, "pay", "limit", value), confirmWithin: "10m" }, alice);
  await refuses(page, "Approve", /was edited/);
  await fitsPhone(page);
  await inspect(page);
  await button(page, "I have read it").click();
  await button(page, "Approve").click();
  await see(page, "1 of 1 approval");
  await see(page, /^approved$/);
  await button(page, "Publish").click();
  assert.match(await page.getByRole("timer").innerText(), /^in (10:0|9:\d)\d$/);
  assert.equal((await entry("pay", "limit")).value, value);
  await fitsPhone(page);
  await button(page, "Confirm").click();
  await button(page, "Revert…").click();
  await button(page, "Propose revert").waitFor();
  await fitsPhone(page);
  await button(page, "Propose revert").click();
  await see(page, `It reverts ${id}`);
  await refuses(page, "Approve", /your own/);
  await button(page, "Reject…").click();
  await button(page, "Reject").click();
  await see(page, /^rejected$/);
  await page.getByRole("link", { name: "Reviews" }).last().click();
  await see(page, "Nothing waits for you");
  await page.getByRole("link", { name: "All", exact: true }).click();
  await see(page, `Revert: ${reason}`);
  await page.getByLabel("Filter by namespace").fill("pay/eu");
  await see(page, "No changes in pay/eu");
});

test("the author makes it 60, and the reviewer sees what changed since the comment", async () => {
  const body = draft("Slow bank", "pay/web", "timeout", "90");
  body.ops.push({ set: { namespace: "pay/api", key: "retries", value: "3" } });
  const { id } = await cluster.api("POST changes", body, alice);
  await cluster.api(`POST changes/${id}/comments`, { text: "Make it 60" }, bob);
  const reviewer = await cluster.open(`changes?id=${id}`, { key: bob });
  await see(reviewer, "Make it 60");
  const author = await cluster.open(`changes?id=${id}`, { key: alice });
  await author.getByRole("link", { name: "Edit pay/web" }).click();
  await button(author, "90").click();
  await author.getByLabel("Value of timeout", { exact: true }).fill("60");
  await author.keyboard.press("Enter");
  for (const name of ["Preview", "Update change"]) await button(author, name).click();
  const edited = reviewer.getByRole("region", { name: "What the edit changed" });
  await see(edited, "alice edited it");
  assert.deepEqual(await edited.locator(".diff-lines > div").allTextContents(), ["−90", "+60"]);
  for (const name of ["I have read it", "Approve", "Publish"]) await button(reviewer, name).click();
  await reaches(id, "published");
  assert.equal((await entry("pay/web", "timeout")).value, "60");
});

test("a namespace shows its changes, and an admin overrides the revert of a rotation", async () => {
  await cluster.set("bank", { password: { value: "old", secret: true } });
  await cluster.api("PUT namespaces/branch", { parents: ["bank"] });
  const rotation = { ...draft("Rotate it", "bank", "password", "new", { secret: true }), confirmWithin: "1h" };
  const { id, digest } = await cluster.api("POST changes", rotation);
  await cluster.api(`POST changes/${id}/publish`, { digest });
  await cluster.api("PUT policies/bank", { approvals: 1 });
  const page = await cluster.open("entries?ns=branch", { viewport: PHONE });
  const open = page.getByRole("list", { name: "Open changes" }).getByRole("link");
  assert.match(await open.innerText(), /Rotate it[^]*reverts in [\d:]+\s+unconfirmed/);
  await fitsPhone(page);
  await open.click();
  await page.getByRole("heading", { name: "Rotate it", level: 1 }).waitFor();
  await page.getByLabel("Your comment").fill("Unsent");
  await page.getByRole("main").getByRole("link", { name: "Reviews" }).click();
  await page.getByRole("link", { name: "Rotate it" }).click();
  assert.equal(await page.getByLabel("Your comment").inputValue(), "Unsent");
  await button(page, "Confirm").click();
  await button(page, "Revert…").click();
  await refuses(page, "Propose revert", /old secrets/);
  await page.getByLabel("Bring back the old secrets").check();
  await page.getByLabel("Override the policy").check();
  await page.getByLabel("Reason for the override").fill(" ");
  await refuses(page, "Override and revert", /reason/);
  await page.getByLabel("Reason for the override").fill("Outage #7 & more ");
  await button(page, "Override and revert").click();
  await see(page, /^reverted$/);
  assert.equal((await entry("bank", "password")).value, "old");
  await page.getByLabel("Your comment").fill("");
  await page.evaluate(() => (location.hash = "#/audit?ns=bank&action=override&key=pass"));
  await see(page, "1 matching event in all.");
  assert.equal((await cluster.api("GET audit/bank?action=config")).items[0].override, "Outage #7 & more");
});

test("a stale change is rebased and scheduled, and a lost response repeats no step", async () => {
  await cluster.set("prod/web", { mode: "first", guard: "1" });
  const compare = [{ namespace: "prod/web", key: "guard", revision: (await entry("prod/web", "guard")).revision }];
  const { id } = await cluster.api("POST changes", { ...draft("Tune", "prod/web", "mode", "mine"), compare }, alice);
  await cluster.set("prod/web", { mode: "theirs", guard: "2" });
  const page = await cluster.open("changes", { key: alice, timezoneId: "Asia/Tokyo" });
  await page.getByRole("link", { name: "Tune" }).click();
  await see(page, "Overwrites what");
  await see(page, "theirs");
  await refuses(page, "Publish", /stale/);
  await button(page, "Rebase…").click();
  await see(page, "depends on guard");
  await button(page, "Rebase").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });

  await button(page, "Schedule…").click();
  await page.getByLabel("Publish at").fill("2099-01-02T09:00");
  await page.getByLabel("Confirm within").fill("1h");
  await inspect(page);
  await button(page, "Save schedule").click();
  await button(page, "Publish on schedule").click();
  assert.match(await page.getByRole("timer").innerText(), /^in \d+ d /);
  const scheduled = await changeOf(id);
  assert.deepEqual([scheduled.state, Date.parse(scheduled.publishAt)], ["scheduled", Date.UTC(2099, 0, 2)]);
  assert.ok(scheduled.compare.some(({ key }) => key === "guard"));

  await button(page, "Schedule…").click();
  await page.getByLabel("Publish at").fill("");
  await button(page, "Save schedule").click();
  await page.route("**/publish", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await button(page, "Publish").click();
  await button(page, "Revert…").click();
  await press(page, "Revert");
  await reaches(id, "reverted");
  assert.equal(await page.getByRole("alert").count(), 0);
  assert.equal((await entry("prod/web", "mode")).value, "theirs");

  const secret = await cluster.api("POST changes", draft("Rotate", "prod/web", "token", "s", { secret: true }), alice);
  await page.evaluate((id) => (location.hash = `#/changes?id=${id}`), secret.id);
  await see(page, "Rotate");
  await button(page, "Schedule…").click();
  await page.getByLabel("Publish at").fill("2099-01-02T09:00");
  await button(page, "Save schedule").click();
  await button(page, "Publish on schedule").waitFor();
  assert.equal((await changeOf(secret.id)).diff[0].proposed.secret, true);

  const filler = draft("Filler", "prod/web", "filler", "1");
  await Promise.all(Array.from({ length: 50 }, () => cluster.api("POST changes", filler)));
  await page.evaluate(() => (location.hash = "#/changes?tab=all&namespace=prod"));
  await page.getByRole("link", { name: "Older" }).click();
  await page.getByRole("link", { name: "Tune" }).waitFor();
});

test("the page of a change says what its next step will do", async () => {
  await cluster.set("truth", { limit: "10", token: { value: "old", secret: true } });
  const create = (key, value, more) => cluster.api("POST changes", { ...draft(key, "truth", key, value), ...more });
  const publish = ({ id, digest }) => cluster.api(`POST changes/${id}/publish`, { digest });
  const overtaken = await publish(await create("limit", "15"));
  const scheduled = await publish(await create("limit", "20", { publishAt: "2099-01-02T00:00:00Z" }));
  await cluster.set("truth", { limit: "5" });
  const unconfirmed = await publish(await create("token", "new", { confirmWithin: "1h" }));
  const late = await create("late", "1", { publishAt: new Date().toISOString() });
  await cluster.api("PUT policies/truth", { approvals: 1 });
  await cluster.api("POST changes", draft("Needs no approval", "truth-free", "limit", "1"));
  const reader = await cluster.key("truth", ["writer:truth", "writer:truth-free"]);
  const page = await cluster.open("start", { key: reader });
  const show = ({ id }) => page.evaluate((id) => (location.hash = `#/changes?id=${id}`), id);
  await see(page, "1 waits for review");

  await show(scheduled);
  await see(page, "It cannot be published");
  assert.equal(await page.getByRole("timer").count(), 0);

  await show(late);
  await see(page, "Its time has passed");
  await button(page, "Publish now").waitFor();

  await show(overtaken);
  await button(page, "Revert…").click();
  await refuses(page, "Propose revert", /has changed since/);
  await button(page, "Cancel").click();

  await show(unconfirmed);
  await see(page, "It is live");
  await button(page, "Revert…").click();
  await see(page, "This takes effect at once");
  await refuses(page, "Revert", /old secrets/);
  await page.getByLabel("Bring back the old secrets").check();
  await press(page, "Revert");
  await reaches(unconfirmed.id, "reverted");

  await page.evaluate(() => (location.hash = "#/history?ns=truth&key=limit"));
  await button(page, `Revert all keys of ${overtaken.publishedRevision}`).waitFor();
});

test("a reviewer sees the warnings of a change before the button that approves it, and must accept them", async () => {
  await cluster.set("warned", { port: { value: "80", type: "number" }, host: "a", url: "${host}" });
  await cluster.api("PUT policies/warned", { approvals: 1 });
  const mistake = draft("A mistake", "warned", "port", "${nowhere}", { type: "string" });
  mistake.ops.push({ delete: { namespace: "warned", key: "host" } });
  const { id } = await cluster.api("POST changes", mistake);
  const key = await cluster.key("reviewer", ["publisher:warned"]);
  const page = await cluster.open(`changes?id=${id}`, { key });
  const warnings = page.getByRole("status", { name: "Warnings" });
  await see(warnings, /^port: .*number/);
  await see(warnings, "nowhere");
  assert.ok((await warnings.boundingBox()).y < (await button(page, "Approve").boundingBox()).y);
  await button(page, "Approve").click();
  await button(page, "Withdraw approval…").waitFor();
  assert.ok(await warnings.isVisible());
  await refuses(page, "Publish", /accept the warning/);
  await accept(page);
  await button(page, "Publish").click();
  await reaches(id, "published");
});
