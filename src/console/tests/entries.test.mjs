import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterForTests, eventually, inspect, MARKUP, retype } from "./harness.mjs";

const cluster = await clusterForTests();

const WATCH = /\/watch\?.*effective/;

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (scope, name) => scope.getByRole("textbox", { name, exact: true });
const row = (page, key) => page.locator(`tr:has(code[title="${key}"])`);
const shows = (scope, text) => scope.getByText(text).first().waitFor();
const conflict = (page, key) => page.getByRole("group", { name: `Conflict in ${key}` });
const storage = (page) => page.evaluate(() => JSON.stringify([{ ...sessionStorage }, { ...localStorage }]));

async function stored(namespace) {
  return new Map((await cluster.api(`GET config/${namespace}/-`)).items.map((entry) => [entry.key, entry]));
}

async function values(namespace) {
  return Object.fromEntries([...(await stored(namespace))].map(([key, { value }]) => [key, value]));
}

async function type(page, key, value) {
  await row(page, key).locator("button.entries-value").click();
  await field(page, `Value of ${key}`).fill(value);
}

async function save(page) {
  await button(page, "Preview").click();
  await button(page, "Save").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("the table shows effective entries, and follows the watch through errors", async () => {
  await cluster.set("see/base", { timeout: { value: "30", type: "number" } });
  await cluster.api("PUT namespaces/see/shop/-", { description: MARKUP, owner: MARKUP, parents: ["see/base"] });
  const many = Array.from({ length: 1100 }, (_, at) => [`z.${String(at).padStart(4, "0")}`, "filler"]);
  await cluster.set("see/shop", { banner: { value: MARKUP, labels: { note: MARKUP } }, ...Object.fromEntries(many) });
  const key = await cluster.key("viewer", ["reader:see"]);
  const page = await cluster.open("entries?ns=see/shop&key=z.1050", { key });
  await shows(page.locator("tr.selected"), "z.1050");
  await shows(page, "1,102 entries");
  await page.getByLabel("Filter", { exact: true }).fill("IMG SRC");
  await shows(row(page, "banner"), `note:${MARKUP}`);
  assert.match(page.url(), /filter=IMG%20SRC/);
  assert.equal(await page.locator("tbody code").count(), 1);
  await page.getByLabel("Filter", { exact: true }).fill("t");
  await shows(row(page, "timeout"), "see/base");
  const history = await page.getByRole("link", { name: "History of timeout" }).getAttribute("href");
  assert.equal(history, "#/history?ns=see/base&key=timeout");
  assert.equal(await button(page, "Add entry").getAttribute("title"), "Requires the role writer on see/shop.");
  await inspect(page);

  await cluster.set("see/base", { timeout: "45" });
  await shows(row(page, "timeout"), "45");
  await cluster.api("DELETE config/see/shop/-/banner");
  await row(page, "banner").waitFor({ state: "detached" });

  for (const status of [503, 410]) {
    await page.route(WATCH, (route) => route.fulfill({ status }));
    await cluster.set("see/base", { timeout: "ends the poll" });
    await shows(page, "Not live");
    await cluster.set("see/base", { timeout: `after ${status}` });
    // After 410, only a new list can bring the value.
    if (status === 410) await shows(row(page, "timeout"), "after 410");
    await page.unrouteAll();
    await shows(row(page, "timeout"), `after ${status}`);
    await page.getByText("Not live").waitFor({ state: "detached" });
  }

  // The network drops the packets of one poll.
  await page.route(WATCH, () => {}, { times: 1 });
  const abandoned = page.waitForEvent("requestfailed", { predicate: (it) => WATCH.test(it.url()), timeout: 30_000 });
  await cluster.set("see/base", { timeout: "ends the poll" });
  await abandoned;
  await cluster.set("see/base", { timeout: "after silence" });
  await shows(row(page, "timeout"), "after silence");
});

test("many edits survive a reload, and are saved at one revision", async () => {
  await cluster.set("edit/base", { level: "info" });
  await cluster.api("PUT namespaces/edit/shop/-", { parents: ["edit/base"] });
  await cluster.api("PUT policies/edit", { approvals: 0, schemas: { limits: { required: ["max"] } } });
  const labels = { team: "a, b:c " };
  const big = `{"id": 12345678901234567890}\r\n`;
  await cluster.set("edit/shop", {
    big: { value: big, type: "json" },
    constructor: { value: "1", type: "number", labels },
    kept: "same",
    old: "x",
  });
  const page = await cluster.open("entries?ns=edit/shop");
  page.on("request", (it) => assert.doesNotMatch(it.url(), /\/policies\?/, "it loads the policies of others"));
  await type(page, "kept", "typo");
  await page.keyboard.press("Escape");
  await page.locator("button:focus", { hasText: "same" }).waitFor();
  await button(page, "Delete kept").click();
  await button(page, "Discard all").waitFor();
  page.once("dialog", (dialog) => dialog.accept());
  await button(page, "Discard all").click();
  await button(page, "Delete kept").click();
  await button(page, "Undo the edit of kept").click();

  await type(page, "constructor", "98765432109876543210");
  await page.keyboard.press("Enter");
  await type(page, "level", MARKUP);
  await button(page, "Delete old").click();
  await button(page, "Edit big").click();
  await field(page, "Labels").fill(`note:${MARKUP}`);
  await button(page, "Apply").click();
  await button(page, "Add entry").click();
  await field(page, "Key").fill("kept");
  await shows(page, "This key exists");
  await field(page, "Key").fill("limits");
  await page.getByRole("dialog").getByLabel("Type").selectOption("json");
  await retype(field(page, "Value"), `{"min":1}`);
  await shows(page.getByRole("dialog"), /Line 1: .*max/);
  await inspect(page);
  // `fill` over coloured text makes Chromium add an inline style. Keys do not.
  await field(page, "Value").press("ControlOrMeta+a");
  await page.keyboard.press("Delete");
  await page.keyboard.type(`{"max":1}`);
  await button(page, "Apply").click();
  await shows(page, "5 unsaved edits");

  const asked = page.waitForEvent("dialog").then((dialog) => dialog.accept());
  await page.reload();
  await asked;
  await shows(page, "5 unsaved edits");
  await inspect(page);
  await save(page);
  const after = await stored("edit/shop");
  const expected = { big, constructor: "98765432109876543210", kept: "same", level: MARKUP, limits: `{"max":1}` };
  assert.deepEqual(await values("edit/shop"), expected);
  assert.deepEqual([after.get("constructor").labels, after.get("big").labels], [labels, { note: MARKUP }]);
  assert.equal(after.get("kept").version, 1);
  assert.equal(new Set(["big", "constructor", "level", "limits"].map((key) => after.get(key).revision)).size, 1);
  assert.doesNotMatch(await storage(page), /draft/);
});

test("an override keeps the place of the inherited entry in nested files", async () => {
  const [keys, labels] = [["a.in.place", "a.new.entry", "a.typed.text"], { "nested.joined": "2" }];
  await cluster.set("joined/base", Object.fromEntries(keys.map((key) => [key, { value: "old", labels }])));
  await cluster.api("PUT namespaces/joined/app/-", { parents: ["joined/base"] });
  const page = await cluster.open("entries?ns=joined/app");
  await shows(page, "3 entries");
  await button(page, "Edit as text").click();
  await retype(field(page, "Text"), "confman: namespace/v1\nentries:\n  a.typed.text: new\n");
  await shows(page.getByRole("dialog"), "1 changed");
  await button(page, "Apply").click();
  await type(page, "a.in.place", "new");
  await button(page, "Add entry").click();
  await field(page, "Key").fill("a.new.entry");
  await button(page, "Apply").click();
  await save(page);
  const saved = await stored("joined/app");
  for (const key of keys) assert.deepEqual(saved.get(key).labels, labels, key);
});

test("if somebody else was faster, the user sees both versions and chooses", async () => {
  await cluster.set("race", { a: "old", b: "old", c: "old", d: "old" });
  const page = await cluster.open("entries?ns=race");
  await type(page, "a", "my a");
  await cluster.set("race", { a: "their a" });
  await shows(conflict(page, "a"), "their a");
  await page.keyboard.type("!");
  await shows(conflict(page, "a"), "my a!");
  await inspect(page);
  await button(page, "Keep mine").click();

  await button(page, "Edit b").click();
  await retype(field(page, "Value"), "my b");
  await cluster.api("DELETE config/race/b");
  await button(conflict(page, "b"), "Keep mine").click();
  await button(page, "Apply").click();

  await type(page, "c", "my c");
  await page.route(WATCH, (route) => route.abort());
  await cluster.set("race", { d: "ends the poll" });
  await shows(page, "Not live");
  await cluster.set("race", { c: "their c" });
  await button(page, "Preview").click();
  await shows(conflict(page, "c"), "their c");
  await shows(conflict(page, "c"), "my c");
  await button(page, "Take theirs").click();
  await save(page);
  assert.deepEqual(await values("race"), { a: "my a!", b: "my b", c: "their c", d: "ends the poll" });
});

test("text that is pasted, dropped or picked becomes drafts", async () => {
  await cluster.set("text", { a: "1" });
  const page = await cluster.open("entries?ns=text");
  const apply = () =>
    page
      .getByRole("dialog")
      .getByRole("button", { name: /^Apply/ })
      .click();
  await shows(page, "1 entry");
  await page.evaluate(() => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", "a=mine\n");
    document.body.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
  });
  await page.getByRole("dialog").waitFor();
  await cluster.set("text", { a: "theirs" });
  await shows(row(page, "a"), "theirs");
  await apply();
  await button(conflict(page, "a"), "Keep mine").click();

  const dataTransfer = await page.evaluateHandle(() => new DataTransfer());
  await dataTransfer.evaluate((data) => void data.items.add(new File(["b=dropped\n"], "b.properties")));
  await row(page, "a").dispatchEvent("drop", { dataTransfer });
  await apply();
  await shows(row(page, "b"), "dropped");
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Import file").click()]);
  await chooser.setFiles({ name: "c.json", mimeType: "application/json", buffer: Buffer.from(`{"c":"picked"}`) });
  await apply();
  await save(page);
  assert.deepEqual(await values("text"), { a: "mine", b: "dropped", c: "picked" });
});

test("secrets are masked, and never in a URL or the storage", async () => {
  await cluster.set("vault/base", { token: { value: "hush-base", secret: true } });
  await cluster.api("PUT namespaces/vault/shop/-", { parents: ["vault/base"] });
  await cluster.set("vault/shop", { password: { value: `hush${MARKUP}`, secret: true }, plain: "open" });
  const key = await cluster.key("alice", ["writer:vault"], { secrets: ["vault/shop"] });
  const page = await cluster.open("entries?ns=vault/shop", { key });
  const urls = [];
  page.on("request", (request) => urls.push(request.url()));
  page.on("framenavigated", (frame) => urls.push(frame.url()));
  assert.match(await button(page, "Reveal token").getAttribute("title"), /secrets of vault\/base/);
  assert.doesNotMatch(await page.content(), /hush/);
  await button(page, "Reveal password").click();
  await shows(row(page, "password"), `hush${MARKUP}`);
  await inspect(page);
  await button(page, "Hide password").click();
  await button(page, "Reveal password").waitFor();
  assert.doesNotMatch(await page.content(), /hush/);

  await button(page, "Edit password").click();
  assert.equal(await button(page, "Apply").getAttribute("aria-disabled"), "true");
  await retype(field(page, "Value"), "hush-new");
  await button(page, "Apply").click();
  await button(page, "Override token").click();
  await retype(field(page, "Value"), "hush-own");
  await button(page, "Apply").click();
  await button(page, "Edit plain").click();
  await page.getByRole("checkbox", { name: "Secret" }).check();
  await shows(page, "Readers may have seen the plain value");
  await retype(field(page, "Value"), "hush-now");
  await button(page, "Apply").click();
  await shows(page, "3 unsaved edits");
  assert.doesNotMatch((await storage(page)) + (await page.content()), /hush/);
  await save(page);
  assert.deepEqual(await values("vault/shop"), { password: "hush-new", plain: "hush-now", token: "hush-own" });
  assert.ok([...(await stored("vault/shop")).values()].every(({ secret }) => secret));
  assert.doesNotMatch((await storage(page)) + urls.join(), /hush/);
});

test("under a policy, edits become a change, and new parents need an override", async () => {
  await cluster.set("prod/base", { level: "info" });
  await cluster.set("prod/shop", { fee: "1" });
  await cluster.api("PUT policies/prod", { approvals: 1 });
  const page = await cluster.open("entries?ns=prod/shop");
  await shows(page, "Needs 1 approval");
  await button(page, "Settings").click();
  await field(page, "Description").fill(MARKUP);
  await field(page, "Parents").fill("prod/base");
  await field(page, "Reason for the override").fill("shared defaults");
  await cluster.api("PUT namespaces/prod/shop/-", { description: "their text", owner: "bob" });
  await button(page, "Save").click();
  await shows(page.getByRole("dialog"), "their text");
  await inspect(page);
  await button(page, "Keep mine").click();
  await shows(row(page, "level"), "prod/base");
  const { description, owner, parents } = await cluster.api("GET namespaces/prod/shop/-");
  assert.deepEqual([description, owner, parents], [MARKUP, "bob", ["prod/base"]]);

  await type(page, "fee", "2");
  await button(page, "Preview").click();
  await field(page, "Reason").fill("higher costs");
  await button(page, "Propose change").click();
  const href = await page.getByRole("link", { name: "Open the change" }).getAttribute("href");
  assert.equal((await cluster.api(`GET changes/${href.split("=")[1]}`)).reason, "higher costs");
  assert.deepEqual(await values("prod/shop"), { fee: "1" });
});

test("an edit survives an expired key and the death of the leader", async () => {
  await cluster.set("failover", { a: "old", b: "old" });
  const page = await cluster.open("entries?ns=failover", { key: await cluster.key("bob", ["writer:failover"]) });
  await type(page, "a", "typed");
  const { secret } = await cluster.api("POST keys/bob/rotate", {});
  await cluster.set("failover", { b: "ends the poll" });
  await page.getByLabel("API key").fill(secret);
  await page.keyboard.press("Enter");
  await cluster.set("failover", { b: "after the sign-in" });
  await shows(row(page, "b"), "after the sign-in");

  await cluster.killLeader();
  await save(page);
  await eventually(async () => assert.equal((await values("failover")).a, "typed"));
  await cluster.set("failover", { b: "after the failover" });
  await shows(row(page, "b"), "after the failover");
});
