// Typing on a cell begins an edit, and no typing writes to the cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterForTests } from "./harness.mjs";

const cluster = await clusterForTests();

const button = (page, name) => page.getByRole("button", { name, exact: true });
const cell = (page, key) => page.locator(`tr:has(.entries-key[title="${key}"]) button.entries-value`);
const closed = (page) => page.getByRole("dialog").waitFor({ state: "detached" });
const ready = (page) => page.locator("dialog [type=submit][aria-disabled=false]").first().waitFor();

async function stored(namespace) {
  return Object.fromEntries((await cluster.api(`GET config/${namespace}/-`)).items.map((it) => [it.key, it.value]));
}

function propose(namespace, terms) {
  return cluster.api("POST changes", { reason: "why", ops: [{ set: { namespace, key: "k", value: "v" } }], ...terms });
}

/** Collects the requests of a page that can have an effect. */
function writesOf(page) {
  const writes = [];
  page.on("request", (request) => {
    const line = `${request.method()} ${request.url()}`;
    if (!/^GET|dryRun=true|\/plans$/.test(line)) writes.push(line);
  });
  return writes;
}

/** Returns a function that presses a key. It also knows `AltGr+X` as Windows sends it, and `IME+TEXT`. */
async function keyboardOf(page) {
  const session = await page.context().newCDPSession(page);
  return async (name) => {
    const [kind, key] = name.split("+");
    if (kind === "AltGr") {
      const text = key === "Enter" ? "\r" : key;
      await session.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key, modifiers: 3 });
      await session.send("Input.dispatchKeyEvent", { type: "char", key, text });
    } else if (kind === "IME") {
      await session.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key: "Process", windowsVirtualKeyCode: 229 });
      await session.send("Input.imeSetComposition", { text: "k", selectionStart: 1, selectionEnd: 1 });
      await session.send("Input.insertText", { text: key });
    } else await page.keyboard.press(name);
  };
}

test("typing on a cell replaces its value, and only Ctrl+Enter saves", async () => {
  const typed = Object.fromEntries(
    ["true", "/tmp", "?a", "eu", "Radio", "host", "a b"].map((it, at) => [`k${at}`, it]),
  );
  const plain = [...Object.keys(typed), "altgr", "ime", "cleared"].map((key) => [key, "old"]);
  await cluster.set("cells", { ...Object.fromEntries(plain), token: { value: "old", secret: true } });
  const page = await cluster.open("entries?ns=cells");
  const writes = writesOf(page);
  const press = await keyboardOf(page);
  let loadEditor;
  const gate = new Promise((resolve) => (loadEditor = resolve));
  await page.route("**/editor.js*", (route) => gate.then(() => route.continue()));

  await cell(page, "k0").focus();
  for (const text of Object.values(typed)) for (const key of [...text, "Enter", "ArrowDown"]) await press(key);
  await page.keyboard.type("hunter");
  loadEditor();
  await page.locator(".cm-content:focus").waitFor();
  await page.keyboard.type("2\n");
  for (const [key, first] of Object.entries({ altgr: "AltGr+@", ime: "IME+漢", cleared: "Backspace" })) {
    await cell(page, key).focus();
    for (const name of [first, "x", "Enter"]) await press(name);
  }
  for (const key of ["y", "Escape", "Control+Enter"]) await press(key);
  await ready(page);
  for (const key of ["Enter", "Space", "Shift+Enter", "AltGr+Enter"]) await press(key);
  await page.getByText('Press Ctrl+Enter, or click "Save".').waitFor();
  assert.deepEqual(writes, []);
  await press("Control+Enter");
  await closed(page);
  assert.deepEqual(await stored("cells"), { ...typed, token: "hunter2", altgr: "@x", ime: "漢x", cleared: "x" });
});

test("typing and Tab fill a row of the matrix", async () => {
  for (const name of ["a", "b"]) await cluster.set(`row/${name}`, { zone: "old" });
  await cluster.set("row/c", { other: "old" });
  const page = await cluster.open("compare?ns=row/a&ns=row/b&ns=row/c");
  await cell(page, "zone").first().focus();
  for (const key of [..."us", "Tab", ..."eu", "Tab", ..."far"]) await page.keyboard.press(key);
  await page.locator(".cm-content:focus").press("Enter");
  await closed(page);
  assert.deepEqual(await cell(page, "zone").allTextContents(), ["us", "eu", "far"]);
  await cell(page, "zone").first().press("Control+z");
  assert.deepEqual(await cell(page, "zone").allTextContents(), ["old", "eu", "far"]);
  for (const key of ["Escape", "f"]) await page.keyboard.press(key);
  await page.locator("input[type=search]:focus").waitFor();
});

test("each step of a change ignores Enter and Space, and takes Ctrl+Enter", async () => {
  await cluster.api("PUT policies/steps", { approvals: 1 });
  const { id } = await propose("steps", { confirmWithin: "1h" });
  const page = await cluster.open(`changes?id=${id}`, { key: await cluster.key("bob", ["publisher:steps"]) });
  const writes = writesOf(page);
  await page.getByLabel("Your comment").fill("Fine");
  for (const name of ["Comment", "Approve", "Publish", "Confirm"]) {
    await button(page, name).and(page.locator("[aria-disabled=false]")).waitFor();
    for (const other of await page.locator("main button[aria-disabled=false]").elementHandles()) {
      for (const key of ["Enter", "Space"]) {
        await other.press(key);
        await page.keyboard.press("Escape");
        assert.deepEqual(writes, []);
      }
    }
    const response = page.waitForResponse((it) => it.url().includes(`${id}/${name.toLowerCase()}`));
    await button(page, name).press("Control+Enter");
    await response;
    assert.equal(writes.splice(0).length, 1);
  }
  assert.equal((await cluster.api(`GET changes/${id}`)).state, "published");
});

test("random typing writes nothing", async () => {
  for (const name of ["a", "b"]) await cluster.set(`random/${name}`, { k: "old", l: "old" });
  await cluster.api("PUT policies/random", {});
  await cluster.key("random", ["reader:random"]);
  const { id } = await propose("random/a");
  const edit = (page) => cell(page, "k").first().pressSequentially("new\n");
  const dialog = (name) => (page) =>
    button(page, name)
      .click()
      .then(() => ready(page));
  const scenes = [
    ["entries?ns=random/a", edit],
    ["compare?ns=random/a&ns=random/b", edit],
    ["entries?ns=random/a", edit, dialog("Preview")],
    ["entries?ns=random/a", dialog("Settings")],
    [`changes?id=${id}`, (page) => button(page, "Publish").focus()],
    ["policies?prefix=random", dialog("Edit")],
    ["policies?prefix=random", dialog("Delete")],
    ["keys", dialog("Revoke random")],
  ];
  const characters = [..."truefahm1/?.", "Backspace", "AltGr+@", "IME+漢"];
  const others = ["Tab", "Tab", "Tab", "Shift+Tab", "Enter", "Enter", "Space", "AltGr+Enter", "IME+\n"];
  let seed = Number(process.env.CONSOLE_SEED ?? 1);
  const pick = (list) => {
    seed = (seed * 48271) % 2147483647;
    return list[seed % list.length];
  };
  for (const [screen, ...steps] of scenes) {
    const page = await cluster.open(screen);
    page.on("dialog", (question) => question.accept());
    const writes = writesOf(page);
    const press = await keyboardOf(page);
    for (const step of steps) await step(page);
    const keys = Array.from({ length: 20 }, () => pick(pick([characters, others, others])));
    for (const key of keys) await press(key);
    await page.context().close();
    assert.deepEqual(writes, [], `${screen}: ${JSON.stringify(keys)}`);
  }
});
