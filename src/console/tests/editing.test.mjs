// What is typed or pasted is stored as it was meant, and each edit has a way to be saved.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { accept, clusterForTests, fitsPhone, inspect, MARKUP, retype } from "./harness.mjs";

const cluster = await clusterForTests();

const button = (scope, name) => scope.getByRole("button", { name, exact: true });
const field = (scope, name) => scope.getByRole("textbox", { name, exact: true });
const row = (page, key) => page.locator(`tr:has(.entries-key[title="${key}"])`);
const cell = (page, key) => row(page, key).locator("button.entries-value");
const shows = (scope, text) => scope.getByText(text).first().waitFor();
const closed = (page) => page.getByRole("dialog").waitFor({ state: "detached" });
const focused = (page, selector) => page.locator(`${selector}:focus`).waitFor();
const show = (page, screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);
const secret = (value) => ({ value, secret: true });
const number = (value) => ({ value, type: "number" });
const inherit = (namespace, parent) => cluster.api(`PUT namespaces/${namespace}/-`, { parents: [parent] });

async function stored(namespace, pick = ({ value }) => value) {
  return Object.fromEntries((await cluster.api(`GET config/${namespace}/-`)).items.map((it) => [it.key, pick(it)]));
}

async function type(page, key, value, column = 0) {
  await cell(page, key).nth(column).click();
  await focused(page, ":is(textarea, .cm-content)");
  await page.keyboard.insertText(value);
  await page.keyboard.press("Enter");
}

async function paste(page, text) {
  await page.evaluate((text) => navigator.clipboard.writeText(text), text);
  await page.keyboard.press("ControlOrMeta+v");
}

async function click(page, ...names) {
  for (const name of names) await button(page, name).click();
}

test("typed and pasted values are stored as they were meant, or the preview asks", async () => {
  const pem = "-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n";
  const crlf = pem.replaceAll("\n", "\r\n");
  await cluster.set("typed/base", { pin: secret("old") });
  await inherit("typed/app", "typed/base");
  await cluster.set("typed/app", {
    cert: "x",
    crlf: "x",
    host: "x",
    lines: "x",
    port: number("1"),
    token: secret("old"),
  });
  const page = await cluster.open("entries?ns=typed/app", { permissions: ["clipboard-write"] });
  await type(page, "pin", "hush-typed");
  await type(page, "port", " 80 ");
  await type(page, "host", "db\u200b ");
  for (const [key, text] of Object.entries({ cert: pem, crlf, token: "hush-pasted\n" })) {
    await cell(page, key).focus();
    await paste(page, text);
    await click(page, "Apply");
  }
  await cell(page, "lines").click();
  await page.keyboard.insertText("a\nb\nc");
  await click(page, "Apply", "Add entry");
  await page.keyboard.type(" new \n1");
  await field(page, "Labels").fill("team:a, promote:never");
  await shows(page, "Give it a line of its own");
  await field(page, "Labels").fill("promote: never \n team : a");
  await click(page, "Apply");

  await page.getByRole("link", { name: "History", exact: true }).click();
  await page.getByRole("region", { name: "Unsaved edits" }).waitFor({ state: "detached" });
  await shows(page.getByRole("tree"), "unsaved");
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify({ ...sessionStorage })), /hush/);
  await page.goBack();
  await click(page, "Preview");
  const question = (text) => page.locator(".notice", { hasText: text });
  await button(question("token ends with a line break"), "Remove it").click();
  await button(question("host has an invisible character, and ends with a space"), "Remove it").click();
  assert.match(await button(page, "Save").getAttribute("title"), /crlf .*Windows/);
  await click(page, "Keep it", "Save");
  await closed(page);
  assert.deepEqual(await stored("typed/app"), {
    cert: pem,
    crlf,
    host: "db",
    lines: "a\nb\nc",
    new: "1",
    pin: "hush-typed",
    port: "80",
    token: "hush-pasted",
  });
  const entries = await stored("typed/app", (it) => it);
  assert.deepEqual([entries.new.labels, entries.pin.secret], [{ promote: "never", team: "a" }, true]);
});

test("an import proposes secrets, and warns, row by row", async () => {
  await cluster.set("defaults", { DB_PASSWORD: "none" });
  await inherit("rows", "defaults");
  const page = await cluster.open("entries?ns=rows");
  await shows(page, "1 entry");
  const buffer = Buffer.from(
    "DB_PASSWORD=k8Zq2\nCSRF_TOKEN=f3a91c07be5d42aa\nSALT=pepper\nAPI_TOKEN=changeme\nE=a#b\n",
  );
  await page.locator("input[type=file]").setInputFiles({ name: ".env", mimeType: "text/plain", buffer });
  const item = (name) => page.getByRole("listitem", { name, exact: true });
  await page.getByLabel("Store API_TOKEN as a secret").check();
  await shows(item("API_TOKEN"), /Line 4: .*placeholder/);
  await shows(item("E"), "Line 5");
  await page.getByLabel("Store SALT as a secret").check();
  await page.getByLabel("Store CSRF_TOKEN as a secret").uncheck();
  await shows(item("CSRF_TOKEN"), /Line 2: .*credential/);
  await click(page, "Apply", "Preview");
  await accept(page);
  await click(page, "Save");
  await closed(page);
  const secrets = Object.values(await stored("rows", (it) => it.secret && it.key)).filter(Boolean);
  assert.deepEqual(secrets, ["API_TOKEN", "DB_PASSWORD", "SALT"]);
});

test("a password stops the save until it is a secret, and other harm until it is accepted", async () => {
  await cluster.set("stops", { db_password: "", host: "db", url: "pg://${host}" });
  await cluster.set("stops-more", { URL: "x" });
  const page = await cluster.open("entries?ns=stops");
  const isStopped = () => page.locator("[type=submit][title^='Correct the cause']").waitFor();
  await type(page, "db_password", "k8Zq2-f3a91c07");
  await click(page, "Preview");
  await isStopped();
  await inspect(page);
  await page.getByLabel("Store db_password as a secret").check();
  await click(page, "Save");
  await closed(page);
  assert.equal((await stored("stops", (it) => it.secret)).db_password, true);

  await type(page, "url", "pg://${hots}");
  await click(page, "Preview");
  await isStopped();
  await accept(page);
  await click(page, "Save");
  await closed(page);
  assert.equal((await stored("stops")).url, "pg://${hots}");

  const parents = async () => (await cluster.api("GET namespaces/stops/-")).parents;
  await click(page, "Settings");
  await field(page, "Parents").fill("stops-more");
  await click(page, "Save");
  await shows(page, "would both be the variable URL");
  await isStopped();
  assert.equal(await parents(), undefined);
  await accept(page);
  await click(page, "Save");
  await closed(page);
  assert.deepEqual(await parents(), ["stops-more"]);
});

test("two edits of different lines are both kept", async () => {
  await cluster.set("merge", { pin: secret("1"), old: "1", apart: "a\nb\nc\n", same: "a\nb\nc\n" });
  const page = await cluster.open("entries?ns=merge");
  for (const key of ["apart", "same"]) {
    await cell(page, key).click();
    await retype(field(page, "Value"), "mine\nb\nc\n");
    await page.keyboard.press("ControlOrMeta+Enter");
  }
  for (const [from, to] of Object.entries({ old: "new", pin: "code" })) {
    await click(page, `More for ${from}`, "Rename…");
    await field(page, "New key").fill(to);
    await click(page, "Rename");
    await closed(page);
  }
  await cluster.set("merge", { pin: secret("2") });
  await shows(page, "Your rename to code has the old value");
  await click(page, "Take theirs");
  await cluster.set("merge", { old: "2", apart: "a\ntheirs\nc\n", same: "theirs\nb\nc\nd\n" });
  await shows(page, "Merged with somebody else's edit: apart, new.");
  await click(page, "Keep mine", "Preview", "Save");
  await closed(page);
  assert.deepEqual(await stored("merge"), { pin: "2", new: "2", apart: "mine\ntheirs\nc\n", same: "mine\nb\nc\nd\n" });
});

test("the author edits a draft in the table, and all else of it remains", async () => {
  await cluster.set("draft/a", { timeout: number("30"), token: secret("old") });
  await cluster.api("PUT policies/draft", { approvals: 1 });
  const key = await cluster.key("author", ["writer:draft"]);
  const set = (namespace, key, content) => ({ set: { namespace, key, ...content } });
  const ops = [
    set("draft/a", "timeout", number("90")),
    set("draft/a", "token", secret("hush")),
    set("draft/a", "extra", { value: "1" }),
    set("draft/b", "other", { value: "1" }),
  ];
  const terms = { publishAt: "2099-01-01T00:00:00Z", confirmWithin: "1h", rollout: { stages: [{ percent: 5 }] } };
  const old = await cluster.api("POST changes", { reason: MARKUP, ops, ...terms }, key);
  const path = `changes/${old.id}`;
  const page = await cluster.open(`entries?ns=draft/a&change=${old.id}`, { key });
  await shows(row(page, "timeout"), "90");
  await type(page, "timeout", "60");
  await page.getByRole("link", { name: "Back to the change" }).click();
  await page.getByRole("link", { name: "Edit draft/a unsaved" }).click();
  await cluster.api("PUT config/draft/a/-/token?override=leak", secret("rotated"));
  await click(page, "Undo the edit of extra", "Keep mine", "Preview");
  await shows(page, "no longer writes extra");
  await cluster.api(
    `PUT ${path}`,
    { reason: MARKUP, ops: [...ops, set("draft/b", "late", { value: "1" })], ...terms },
    key,
  );
  await click(page, "Update change");
  await shows(page, "Somebody else was faster");
  await click(page, "Preview");
  await shows(page, "Keeps 3 other edits");
  await cluster.api(`POST ${path}/comments`, { text: "make it 60" });
  await click(page, "Update change");
  await page.waitForURL(/changes\?id=/);
  const edited = await cluster.api(`GET ${path}`);
  for (const name of ["reason", "stale", ...Object.keys(terms)]) assert.deepEqual(edited[name], old[name]);
  const values = Object.fromEntries(edited.diff.map(({ key, proposed }) => [key, proposed.value ?? proposed.secret]));
  assert.deepEqual(values, { timeout: "60", token: true, other: "1", late: "1" });

  await page.goBack();
  await click(page, "Undo the edit of token", "Preview");
  await field(page, "Reason").fill("No rotation");
  await click(page, "Back", "Preview", "Update change");
  await page.waitForURL(/changes\?id=/);
  const { diff, reason } = await cluster.api(`GET ${path}`);
  assert.deepEqual([diff.length, reason], [3, "No rotation"]);
});

test("any save can be scheduled or confirmed, schemas are checked first, and an admin can override", async () => {
  await cluster.set("ways", { limit: number("1"), token: secret("old") });
  const page = await cluster.open("entries?ns=ways");
  for (const [label, text, action, state] of [
    ["Publish at", "2099-01-01T00:00", "Schedule", "scheduled"],
    ["Confirm within", "1h", "Publish now", "unconfirmed"],
    // No instance reports, so the change is kept for later.
    ["Stages", "5%", "Start rollout", "draft"],
  ]) {
    await type(page, "token", state);
    await click(page, "Preview");
    await page.getByLabel("Propose a change").check();
    assert.equal(await field(page, "Reason").inputValue(), "");
    await field(page, "Reason").fill(action);
    await page.getByLabel(label).fill(text);
    await click(page, "Back", "Preview", action);
    await page.waitForURL(/changes\?id=/);
    assert.equal((await cluster.api(`GET changes/${page.url().split("=")[1]}`)).state, state);
    await page.goBack();
  }
  await cluster.api("PUT policies/ways", { approvals: 1, schemas: { limit: { maximum: 9 } } });
  await type(page, "limit", "10");
  await click(page, "Preview");
  await shows(page.getByRole("dialog").getByRole("alert"), /maximum/);
  assert.equal(await button(page, "Propose change").getAttribute("aria-disabled"), "true");
  await click(page, "Back");
  await type(page, "limit", "9");
  await click(page, "Preview");
  await page.getByLabel("Override the policy").check();
  await field(page, "Reason for the override").fill("outage");
  await click(page, "Save without approvals");
  await closed(page);
  assert.deepEqual(await stored("ways"), { limit: "9", token: "unconfirmed" });
  assert.equal((await cluster.api("GET audit/ways?limit=1")).items[0].override, "outage");
});

test("a service opens its environments side by side", async () => {
  const url = (name) => `https://gateway.internal.example.org/services/checkout/v2/${name}`;
  await cluster.set("shop/base", { level: "info" });
  for (const name of ["dev", "prod", "staging"]) {
    await inherit(`shop/${name}`, "shop/base");
    await cluster.set(`shop/${name}`, { url: url(name), ...(name === "dev" && { level: "debug", pin: secret("1") }) });
  }
  await cluster.set("shop/qa", { level: "info" });
  await cluster.api("PUT policies/shop%2Fqa", { approvals: 1 });
  const page = await cluster.open("entries?ns=shop/dev");
  await page.getByRole("tree").getByText("shop", { exact: true }).click();
  await shows(page, "reviewed");
  assert.match(await page.locator("thead").innerText(), /base\s+dev\s+qa\s+reviewed\s+staging\s+prod/);
  const isEndVisible = (it) => it.scrollWidth <= it.clientWidth;
  assert.ok(await cell(page, "url").nth(4).evaluate(isEndVisible));
  for (const [from, to] of [
    ["shop/staging", "shop/prod"],
    ["shop/prod", ""],
  ]) {
    await page.getByLabel("From", { exact: true }).selectOption(from);
    assert.equal(await page.getByLabel("To", { exact: true }).inputValue(), to);
  }
  await type(page, "level", "warn");
  await type(page, "pin", "2", 4);
  await inspect(page);
  await page.setViewportSize({ width: 375, height: 700 });
  await fitsPhone(page);
  await click(page.getByRole("region", { name: "Unsaved edits in shop/base" }), "Preview");
  await shows(page, /2 inheriting namespaces: shop.prod, shop.staging\. .*precedence in shop.dev/);
  await click(page, "Save");
  await closed(page);
  await click(page, "Preview", "Save");
  await closed(page);
  assert.deepEqual(await stored("shop/base"), { level: "warn" });
  assert.equal((await stored("shop/prod", (it) => it.secret)).pin, true);

  await page.setViewportSize({ width: 1280, height: 800 });
  await show(page, "compare?ns=shop/dev&ns=shop/prod");
  await page.locator("thead", { hasText: /Key\s*dev\s*prod/ }).waitFor();
  await click(page, "Add an entry to shop/dev");
  await field(page, "Key").fill("salt");
  await page.getByLabel("Secret", { exact: true }).check();
  await click(page, "Apply");
  await page.getByTitle("Add salt to shop/prod").click();
  assert.ok(await page.getByLabel("Secret", { exact: true }).isChecked());
});

test("a few keys lead from a search hit to the preview", async () => {
  await cluster.set("keys", Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`k${100 + at}`, `v${at}`])));
  const page = await cluster.open("entries?ns=keys");
  const press = async (...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await shows(page, "200 entries");
  await cell(page, "k100").click();
  await page.getByLabel("Filter", { exact: true }).click();
  await focused(page, "input");
  await press("Tab", "?");
  await shows(page.getByRole("dialog"), "Preview the unsaved edits");
  await press("Escape", "/", ..."k200", "Enter");
  await focused(page, "tr.selected .entries-value");
  await press("Enter", "a", "Enter", "ArrowDown", "Delete", "ArrowDown", "Delete", "Control+z", "End", "Shift+F2");
  await focused(page, ".cm-content");
  await press("z", "Enter", "Home", ...Array(5).fill("Tab"));
  await focused(page, ".entries-bar button");
  await press("t", "ArrowDown", "Enter", "b", "Control+Enter");
  await focused(page, "[type=submit][aria-disabled=false]");
  await press("Control+Enter");
  await closed(page);
  const { items } = await cluster.api("GET audit/keys?limit=4");
  const written = Object.fromEntries(items.map(({ key, newValue }) => [key, newValue ?? null]));
  assert.deepEqual(written, { k100: "b", k200: "a", k201: null, k299: "z" });
});

test("a key is renamed and erased, and its namespace exported and deleted", async () => {
  const pin = { type: "number", value: "1234", labels: { team: "a" }, secret: true };
  await cluster.set("end/base", { level: "info" });
  await cluster.set("end/origin", { zone: "a" });
  await inherit("end/empty", "end/origin");
  await inherit("end/app", "end/base");
  await cluster.set("end/app", { pin, "a/b": "leaked" });
  await cluster.set("end/app", { "a/b": "new" });
  const page = await cluster.open("entries?ns=end/app");
  await click(page, "More for pin", "Rename…");
  await field(page, "New key").fill("code");
  await click(page, "Rename", "Preview");
  assert.doesNotMatch(await page.evaluate(() => Object.keys(sessionStorage).join()), /draft/);
  await click(page, "Save");
  await closed(page);
  await row(page, "pin").waitFor({ state: "detached" });

  const exported = async (format, ...options) => {
    await click(page, "More for this namespace", "Export…");
    await page.getByLabel("Format").selectOption(format);
    for (const option of options) await page.getByLabel(option).check();
    const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Download")]);
    return readFileSync(await download.path(), "utf8");
  };
  const plain = `{"namespace":"end/app","key":"a/b","type":"string","value":"new"}\n`;
  assert.equal(await exported("entries"), plain);
  assert.equal(
    await exported("entries", "Include secrets"),
    `${plain}${JSON.stringify({ namespace: "end/app", key: "code", ...pin })}\n`,
  );
  assert.equal(await exported("env", "Include secrets"), "A_B=new\nCODE=1234\nLEVEL=info\n");

  await click(page, "More for this namespace", "Export…");
  await page.getByLabel("Format").selectOption("dotenv");
  await shows(page, "confman export end/app --format dotenv");
  await click(page, "Close");

  await click(page, "More for a/b", "Erase old values…");
  await page.getByLabel("I understand").check();
  await click(page, "Erase");
  await closed(page);
  const { items } = await cluster.api("GET config/end%2Fapp/a%2Fb/history");
  assert.deepEqual(
    items.map(({ value }) => value),
    ["new", undefined],
  );

  await cluster.api("PUT policies/end", { approvals: 1 });
  await click(page, "More for this namespace", "Delete namespace…");
  await field(page, "Name").fill("end/app");
  await click(page, "Preview the deletion");
  await page.getByLabel("Override the policy").check();
  await field(page, "Reason for the override").fill("retired");
  await click(page, "Delete without approvals");
  await shows(page, "Deleted end/app.");
  await assert.rejects(cluster.api("GET namespaces/end/app/-"), /not-found/);
  await show(page, "entries?ns=end/base");
  await shows(page, "1 entry");
  assert.equal(await exported("json").then((text) => JSON.parse(text).level), "info");

  await click(page, "More for this namespace", "Delete namespace…");
  await shows(page, "delete the empty namespace once");
  await field(page, "Name").fill("end/base");
  await click(page, "Preview the deletion");
  await field(page, "Reason").fill("Retire it");
  await click(page, "Propose change");
  await page.waitForURL(/changes\?id=/);
  assert.deepEqual(await stored("end/base"), { level: "info" });
  const { id, digest } = await cluster.api(`GET changes/${page.url().split("=")[1]}`);
  const reviewer = await cluster.key("reviewer", ["publisher:end"]);
  for (const step of ["approve", "publish"]) await cluster.api(`POST changes/${id}/${step}`, { digest }, reviewer);
  await page.goBack();
  await click(page, "More for this namespace", "Delete namespace…");
  await field(page, "Name").fill("end/base");
  await click(page, "Delete");
  await shows(page, "Deleted end/base.");
  await assert.rejects(cluster.api("GET namespaces/end/base/-"), /not-found/);

  await show(page, "entries?ns=end/empty");
  await click(page, "More for this namespace", "Delete namespace…");
  await field(page, "Name").fill("end/empty");
  await field(page, "Reason for the override").fill("retired");
  await click(page, "Delete");
  await shows(page, "Deleted end/empty.");
});

test("a whole file is shown by lines, and an edit of one line keeps all other bytes", async () => {
  const lines = Array.from({ length: 300 }, (_, at) => `  name${at + 1}:\t"${at}" `);
  const file = `\ufeff# settings\r\n${lines.slice(1).join("\r\n")}`;
  const edited = file.replace('"298" ', '"298" # new');
  await cluster.set("whole/dev", { "app.yml": file });
  const { revision } = await cluster.set("whole/prod", { "app.yml": file });
  const page = await cluster.open("entries?ns=whole/prod");
  const showsOneLine = async () => {
    await shows(page.locator('.diff-lines .added[data-line="299"]'), "# new");
    await shows(page, "296 unchanged lines");
    assert.equal(await page.locator(".diff-lines > div").count(), 6);
  };
  await shows(cell(page, "app.yml"), "300 lines");
  await cell(page, "app.yml").click();
  await focused(page, ".cm-content");
  for (const key of ["ControlOrMeta+End", "ArrowUp", "End"]) await page.keyboard.press(key);
  await page.keyboard.insertText("# new");
  await click(page, "Apply", "Edit as text");
  await shows(page.locator(".cm-line"), /^\s*\\ {2}name2:\S+ \\r\\n\\$/);
  await shows(page.getByRole("dialog"), "1 unchanged");
  await page.keyboard.press("Escape");
  await closed(page);
  await click(page, "Preview");
  await showsOneLine();
  await inspect(page);
  await click(page, "Save");
  await closed(page);
  assert.deepEqual(await stored("whole/prod"), { "app.yml": edited });

  await show(page, `history?ns=whole/prod&view=compare&at=${revision}`);
  await showsOneLine();
  await show(page, "compare?ns=whole/dev");
  await click(page, "Add whole/prod");
  await shows(page.locator(".compare-cell"), "# new");
  await page.getByRole("link", { name: "app.yml" }).click();
  await showsOneLine();
  assert.equal(await page.locator("dialog pre:visible").count(), 0);
  const ops = [{ set: { namespace: "whole/dev", key: "app.yml", value: edited } }];
  const { id } = await cluster.api("POST changes", { reason: "One line", ops });
  await show(page, `changes?id=${id}`);
  await shows(page, "One line");
  await showsOneLine();
});
