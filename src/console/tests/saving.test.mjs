// Slow nodes, other writers and revoked keys lose no edit, and the console says what was saved.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterForTests, inspect } from "./harness.mjs";

const cluster = await clusterForTests();

const WATCH = /\/watch\?.*effective/;
const PASSWORD = "k8Zq2-f3a91c07";

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (scope, name) => scope.getByRole("textbox", { name, exact: true });
const row = (page, key) => page.locator(`tr:has(.entries-key[title="${key}"])`);
const shows = (scope, text) => scope.getByText(text).first().waitFor();
const closed = (page) => page.getByRole("dialog").waitFor({ state: "detached" });
const isWrite = ({ pathname, searchParams }) => pathname.endsWith("/txn") && !searchParams.has("dryRun");

async function stored(namespace, pick = ({ value }) => value) {
  const { items } = await cluster.api(`GET config/${namespace}/-?limit=1000`);
  return Object.fromEntries(items.map((entry) => [entry.key, pick(entry)]));
}

async function type(page, key, value) {
  await row(page, key).locator("button.entries-value").click();
  await field(page, `Value of ${key}`).fill(value);
  await page.keyboard.press("Enter");
}

async function click(page, ...names) {
  for (const name of names) await button(page, name).click();
}

async function pick(page, name, text) {
  await page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
}

async function rename(page, key, newKey) {
  await click(page, `More for ${key}`, "Rename…");
  await field(page, "New key").fill(newKey);
  await click(page, "Rename");
  await closed(page);
}

/** Presses a button, and returns the route of its request, which waits until the test continues it. */
async function hold(page, name, matches = isWrite) {
  const { promise, resolve } = Promise.withResolvers();
  await page.route(matches, resolve, { times: 1 });
  await click(page, name);
  return promise;
}

test("edits that are made during a save stay unsaved", async () => {
  await cluster.set("slow", { a: "old", b: "old" });
  const page = await cluster.open("entries?ns=slow");
  await type(page, "a", "saved");
  await click(page, "Preview");
  const write = await hold(page, "Save");
  await page.keyboard.press("Escape");
  await type(page, "b", "typed");
  await write.continue();
  await shows(page, "Saved 1 edit.");
  await shows(page, "1 unsaved edit");
  await shows(row(page, "b"), "typed");
});

test("a save whose dialog is closed reports its failure, and closes no other dialog", async () => {
  await cluster.set("late", { a: "old" });
  const page = await cluster.open("entries?ns=late");
  page.on("dialog", (dialog) => dialog.accept());
  await click(page, "Settings");
  await field(page, "Description").fill("slow");
  const settings = await hold(page, "Save", /\/namespaces\/late\/-$/);
  await click(page, "Close", "Add entry");
  await field(page, "Key").fill("b");
  await settings.continue();
  await shows(page, "Saved late.");
  await click(page, "Apply", "Preview");
  const write = await hold(page, "Save");
  await page.keyboard.press("Escape");
  await closed(page);
  await cluster.api("PUT quotas/late", { maxEntries: 1 });
  await write.continue();
  await shows(page, /Saving has failed.*quota/);
});

test("a conflict in a later transaction says how much was saved", async () => {
  const page = await cluster.open("entries?ns=large");
  await shows(page, "No entries yet");
  await pick(page, "app.properties", Array.from({ length: 513 }, (_, at) => `k${1000 + at}=mine\n`).join(""));
  await page.getByLabel("Store k1000 as a secret").check();
  await shows(page.getByRole("listitem", { name: "k1000" }), "••••••••");
  await click(page, "Apply", "Preview");
  const write = await hold(page, "Save");
  await cluster.set("large", { k1512: "theirs" });
  await write.continue();
  await shows(page, "Saved 512 of 513 edits.");
  // The saved secret is masked, and would look like somebody else's.
  await shows(page, "1 unsaved edit");
  await page.getByRole("group", { name: "Conflict in k1512" }).waitFor();
});

test("the deletion of a namespace says what it has deleted, and stops at somebody else's edit", async () => {
  await cluster.set("doomed", { a: "1", b: "2" });
  const page = await cluster.open("entries?ns=doomed");
  await shows(page, "Owner:");
  await shows(page, "2 entries");
  await click(page, "More for this namespace", "Delete namespace…");
  await field(page, "Name").fill("doomed");
  await click(page, "Preview the deletion");
  const write = await hold(page, "Delete");
  await cluster.set("doomed", { c: "theirs" });
  await write.continue();
  const alert = page.getByRole("dialog").getByRole("alert");
  await shows(alert, "Deleted the entries");
  assert.doesNotMatch(await alert.innerText(), /nothing was/i);

  await cluster.api("DELETE config/doomed/c");
  await cluster.api("PUT namespaces/doomed/-", { description: "still needed", owner: "bob" });
  await click(page, "Delete");
  await shows(alert, "Somebody has changed the settings");
});

test("the choice of a secret outlives its preview", async () => {
  await cluster.set("choice", { db_password: "" });
  const page = await cluster.open("entries?ns=choice");
  const choose = async (name) => {
    await page.getByRole("dialog", { name }).getByLabel("Store db_password as a secret").check();
    await click(page, "Back");
  };
  await type(page, "db_password", PASSWORD);
  await click(page, "Preview");
  await choose("Preview the edits");
  await button(page, "Reveal db_password").waitFor();
  assert.ok(!(await page.evaluate(() => JSON.stringify(sessionStorage))).includes(PASSWORD));
  await click(page, "Preview", "Save");
  await closed(page);
  assert.deepEqual(await stored("choice", ({ secret }) => secret), { db_password: true });

  // An import in Overview has no drafts.
  await page.getByRole("link", { name: "Overview" }).click();
  await page.locator(".start-import").getByLabel("Namespace").fill("choice-new");
  await pick(page, "app.properties", "db_password=changeme\n");
  await click(page, "Apply");
  await choose("Save to choice-new");
  await click(page, "Apply", "Save");
  await page.waitForURL(/ns=choice-new/);
  assert.deepEqual(await stored("choice-new", ({ secret }) => secret), { db_password: true });
});

test("an import proposes a secret for a password that replaces a plain value", async () => {
  await cluster.set("filled", { DB_PASSWORD: "" });
  const page = await cluster.open("entries?ns=filled");
  await shows(page, "1 entry");
  await pick(page, ".env", `DB_PASSWORD=${PASSWORD}\n`);
  assert.ok(await page.getByLabel("Store DB_PASSWORD as a secret").isChecked());
});

test("a revoked key hides its secrets, and its replacement gets the plain edits", async () => {
  await cluster.set("revoked", { a: "old", pin: { value: "hush", secret: true } });
  const key = await cluster.key("first", ["writer:revoked"], { secrets: ["revoked"] });
  const replacement = await cluster.key("second", ["writer:revoked"]);
  const page = await cluster.open("entries?ns=revoked", { key });
  await type(page, "a", "typed");
  await rename(page, "pin", "code");
  await click(page, "Reveal code");
  await shows(page, "hush");
  await cluster.api("DELETE keys/first");
  await cluster.set("revoked", { b: "ends the poll" });
  const dialog = page.getByRole("dialog", { name: "Sign in again" });
  await dialog.waitFor();
  await page.getByText("hush").waitFor({ state: "detached" });
  assert.match(await dialog.evaluate((it) => getComputedStyle(it, "::backdrop").backgroundColor), /^rgb\(/);
  await page.getByLabel("API key").fill(replacement);
  await page.keyboard.press("Enter");
  await shows(page.getByRole("banner"), "second");
  await shows(row(page, "a"), "typed");
  await shows(page, "1 unsaved edit");
});

test("the preview of a rename names the overrides that keep the old key", async () => {
  await cluster.set("family/base", { timeout: "30" });
  for (const name of ["dev", "prod"])
    await cluster.api(`PUT namespaces/family/${name}/-`, { parents: ["family/base"] });
  await cluster.set("family/prod", { timeout: "5" });
  const page = await cluster.open("entries?ns=family/base");
  await shows(page, "Inherited by");
  await rename(page, "timeout", "deadline");
  await click(page, "Preview");
  await shows(page, "This key is overridden in family/prod.");
});

test("the rename of a key that is gone is a conflict", async () => {
  await cluster.set("gone", { a: "1", b: "2" });
  const page = await cluster.open("entries?ns=gone");
  const conflict = (key) => page.getByRole("group", { name: `Conflict in ${key}` });
  await rename(page, "a", "new-a");
  await cluster.api("DELETE config/gone/a");
  await shows(conflict("a"), "would bring it back as new-a");
  await click(page, "Keep mine");

  // Without the watch, the preview finds it.
  await rename(page, "b", "new-b");
  await page.route(WATCH, (route) => route.abort());
  await cluster.set("gone", { c: "ends the poll" });
  await shows(page, "Not live");
  await cluster.api("DELETE config/gone/b");
  await click(page, "Preview");
  await button(conflict("b"), "Take theirs").click();
  await click(page, "Preview", "Save");
  await closed(page);
  assert.deepEqual(await stored("gone"), { c: "ends the poll", "new-a": "1" });
});

test("the message of a schema is at its cell", async () => {
  await cluster.set("checked", { port: { value: "80", type: "number" } });
  await cluster.api("PUT policies/checked", { schemas: { port: { maximum: 9999 } } });
  const page = await cluster.open("entries?ns=checked");
  await type(page, "port", "10000");
  await shows(row(page, "port"), "9999");
  await inspect(page);
});

test("an error has no advice for REST clients", async () => {
  await cluster.set("advice", { a: "1" });
  const page = await cluster.open("entries?ns=advice");
  await type(page, "a", "2");
  await click(page, "Preview");
  const write = await hold(page, "Save");
  await cluster.api("PUT policies/advice", { approvals: 1 });
  await write.continue();
  const alert = page.getByRole("dialog").getByRole("alert");
  assert.doesNotMatch(await alert.innerText(), /POST|override=/);
});
