// Editing as text, importing files, the first screen, and the lines that connect an application.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { accept, clusterForTests, eventually, inspect, MARKUP, retype } from "./harness.mjs";

const cluster = await clusterForTests();

const cwd = join(cluster.folder, "terminal");
mkdirSync(cwd);
symlinkSync(resolve(cluster.dev.spawnfile), join(cwd, "confman"));
const terminal = { cwd, env: { PATH: `${cwd}:${process.env.PATH}`, HOME: cwd, CONFMAN_KEY: cluster.adminKey } };
const shell = async (lines) => (await promisify(execFile)("sh", ["-ec", lines], terminal)).stdout;

const list = async (namespace) => (await cluster.api(`GET config/${namespace}/-?limit=1000`)).items;
const stored = async (namespace) => (await list(namespace)).map(({ key, type, value }) => [key, type, value]);
const button = (page, name) => page.getByRole("button", { name, exact: true });
const choose = (page, name, content) =>
  page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(content) });

test("an empty cluster shows how to import, and its commands work", async () => {
  const page = await cluster.open("");
  await page.getByRole("heading", { name: "Get started" }).waitFor();
  await inspect(page);
  await page.getByLabel("Namespace", { exact: true }).fill("first/cli");
  await page.getByText("--namespace first/cli").waitFor();
  const commands = await page.locator(".start pre").allTextContents();

  await choose(page, "logo.png", [0x89, 0x50, 0, 0]);
  await page.getByRole("alert", { name: "Problems" }).waitFor();
  assert.equal(await page.locator(".editor").count(), 0);
  await button(page, "Close").click();

  const content = `mode: 0644\nmarkup: '${MARKUP}'\n`;
  await page.getByLabel("Namespace", { exact: true }).fill("first/web");
  await choose(page, "application.yaml", content);
  await page.getByText(/Line 1: .*imported as a string/).waitFor();
  await inspect(page);
  await button(page, "Apply").click();
  await button(page, "Save").click();
  await page.waitForURL(/entries\?ns=first.web/);

  writeFileSync(join(cwd, "application.yaml"), content);
  await shell(commands.join("\n"));
  assert.deepEqual(await stored("first/cli"), [["greeting", "string", "hello"], ...(await stored("first/web"))]);
});

test("both import dialogs make the override of a secret a secret, unless the user declines", async () => {
  const secret = { value: "hush-base", secret: true };
  await cluster.set("heirs/base", { a: secret, b: secret, level: "info" });
  for (const screen of ["start", "entries"]) {
    const namespace = `heirs/${screen}`;
    await cluster.api(`PUT namespaces/${namespace}/-`, { parents: ["heirs/base"] });
    await cluster.api(`PUT namespaces/${namespace}/eu/-`, { parents: [namespace] });
    const page = await cluster.open(screen === "start" ? "" : `entries?ns=${namespace}`);
    if (screen === "start") await page.getByLabel("Namespace", { exact: true }).fill(namespace);
    else await page.getByText("3 entries").waitFor();
    await choose(page, "a.env", "a=hush-own\nb=open\nlevel=debug\n");
    assert.ok(await page.getByLabel("Store a as a secret").isChecked());
    await page.getByLabel("Store b as a secret").uncheck();
    await page.getByText("1 warning").waitFor();
    await button(page, "Apply").click();
    if (screen === "entries") await button(page, "Preview").click();
    const row = (key) => page.locator(".diff").filter({ has: page.getByText(key, { exact: true }) });
    await row("b").locator(".notice.warning").waitFor();
    assert.match(await row("b").innerText(), /secret string → string[^]*open/);
    assert.ok(!(await row("b").getByRole("checkbox").isChecked()));
    assert.match(
      await row("level").innerText(),
      /changed[^]*entry of heirs.base[^]*Reaches heirs.*eu[^]*info[^]*debug/,
    );
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify({ ...sessionStorage }) + location.href), /hush/);
    await inspect(page);
    await accept(page);
    await button(page, "Save").click();
    await page.getByText("Saved 3 edits.").waitFor();
    assert.deepEqual(
      (await list(namespace)).map(({ value, secret = false }) => [value, secret]),
      [
        ["hush-own", true],
        ["open", false],
        ["debug", false],
      ],
    );
  }
});

test("the overview leads to namespaces and changes, and imports a dropped file as secrets", async () => {
  await cluster.api("PUT namespaces/about", { description: MARKUP, owner: "alice" });
  await cluster.api("PUT policies/about", { approvals: 1 });
  await cluster.api("POST changes", { reason: "r", ops: [{ set: { namespace: "about", key: "a", value: "1" } }] });
  const page = await cluster.open("");
  await page.getByRole("link", { name: "1 waits for review" }).waitFor();
  assert.match(await page.locator(".start").getByRole("link", { name: MARKUP }).getAttribute("href"), /ns=about$/);
  await inspect(page);
  const dataTransfer = await page.evaluateHandle(() => {
    const data = new DataTransfer();
    data.items.add(new File(["TOKEN=abc"], "keys.txt"));
    return data;
  });
  await page.dispatchEvent(".start", "drop", { dataTransfer });
  await page.getByText("Name the namespace for keys.txt").waitFor();
  await page.getByLabel("Namespace", { exact: true }).fill("dropped");
  await page.keyboard.press("Enter");
  await page.getByLabel("Store all as secrets").check();
  await retype(page.getByRole("textbox", { name: "Text" }), "TOKEN=abd");
  await button(page, "Apply").click();
  await button(page, "Save").click();
  await page.waitForURL(/entries\?ns=dropped/);
  assert.deepEqual(
    (await list("dropped")).map(({ value, secret }) => [value, secret]),
    [["abd", true]],
  );
});

test("an edit as text changes only what was typed", async () => {
  await cluster.set("text", {
    crlf: "a \r\nb\r\n",
    gone: "1",
    limits: { type: "json", value: '{\r\n\t"n": 12345678901234567890\r\n}\r\n' },
    markup: MARKUP,
    port: { type: "number", value: "80", labels: { team: "shop" } },
    token: { value: "hunter2", secret: true },
  });
  await cluster.api("PUT policies/text", { schemas: { port: { type: "integer", maximum: 9999 } } });
  const before = await list("text");
  const page = await cluster.open("entries?ns=text");
  await page.getByText("markup", { exact: true }).waitFor();
  await button(page, "Edit as text").click();
  await page.getByText("remain unchanged: token").waitFor();
  await page.getByText("5 unchanged").waitFor();
  const editor = page.getByRole("textbox", { name: "Text" });
  await editor.getByText("80").waitFor();
  const text = (await editor.locator(".cm-line").allTextContents()).join("\n");
  assert.doesNotMatch(text, /hunter2/);

  await retype(editor, text.replace("port: 80", "port: 80000"));
  await page.getByText("Line 7: port: 80000 is greater than 9999").waitFor();
  await retype(editor, text.replace("port: 80", "port: 80\n  gone: 2"));
  await page
    .getByText(/Line 8: .*duplicate key/)
    .first()
    .waitFor();
  await page.locator(".cm-lintRange-error").first().waitFor();
  await button(page, "Apply").click();
  await page.getByText("Correct line 8 first.").waitFor();
  await inspect(page);

  await cluster.set("text", { meanwhile: "1" });
  await page.getByText("meanwhile", { exact: true }).waitFor();
  await retype(editor, text.replace("port: 80", "port: 81").replace(/ *gone.*\n/, ""));
  await button(page, "Apply").click();

  // The text has the unsaved edits. One that is undone there is dropped, and the others remain.
  await button(page, "Delete markup").click();
  await page.getByText("3 unsaved edits").waitFor();
  await button(page, "Edit as text").click();
  await editor.getByText("81").waitFor();
  const next = (await editor.locator(".cm-line").allTextContents()).join("\n");
  await retype(editor, next.replace("  port: 81", `  markup: '${MARKUP}'\n  port: 81`));
  await button(page, "Apply").click();
  await page.getByText("2 unsaved edits").waitFor();
  await page.getByRole("button", { name: /^Preview/ }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Save", exact: true }).click();
  await page.getByText("Saved 2 edits.").waitFor();
  const after = await list("text");
  const others = (items) => items.filter(({ key }) => !["gone", "port", "meanwhile"].includes(key));
  assert.deepEqual(others(after), others(before));
  assert.equal(after.map(({ key }) => key).join(), "crlf,limits,markup,meanwhile,port,token");
  const { value, type, labels } = after.find(({ key }) => key === "port");
  assert.deepEqual([value, type, labels], ["81", "number", { team: "shop" }]);
});

test("the lines of Connect work in a shell", async (t) => {
  await cluster.set("shop/prod", { "db.url": "postgres://db" });
  const page = await cluster.open("connect?ns=shop/prod");
  await page.getByRole("heading", { name: "Create a key" }).waitFor();
  await inspect(page);
  assert.ok(!(await page.content()).includes(cluster.adminKey));
  const [python, typescript, spring, go] = await page.locator(".connect-recipe").allTextContents();
  assert.ok(python.includes('confman.live("shop/prod", parse=Settings.model_validate, cache="shop.cache")'), python);
  assert.ok(typescript.includes('await live("shop/prod", { parse: Settings.parse, cache: "shop.cache" })'), typescript);
  assert.ok(spring.includes("spring.config.import=confman:shop/prod\nconfman.cache=shop.cache"), spring);
  assert.ok(go.includes('confman.Live[Settings](ctx, "shop/prod", confman.Cache("shop.cache"))'), go);
  const lines = await page.locator("[data-kind=shell] pre").allTextContents();
  // The last one is a watch, which runs until it is stopped.
  const script = [...lines.slice(0, -1), `exec ${lines.at(-1)}`].join("\n");
  const child = spawn("sh", ["-ec", script], terminal);
  t.after(() => child.kill());
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
  await eventually(async () => {
    await cluster.set("shop/prod", { news: "fresh" });
    assert.ok(/\tnews\tfresh/.test(output) || child.exitCode !== null, output);
  });
  assert.match(output, /^DB_URL=postgres:..db$[^]*\tnews\tfresh/m);
  assert.ok(!output.includes(cluster.adminKey));
  assert.match(readFileSync(join(cwd, "config.yaml"), "utf8"), /db.url: "postgres:..db"/);

  await page.evaluate(() => (location.hash = "#/connect?ns=a%20b"));
  await page.getByText("Choose a namespace").waitFor();
  assert.equal(await page.locator("pre").count(), 0);
});

test("references show their values, and Connect fits inherited references and secrets", async () => {
  const password = { value: "hunter2", secret: true };
  await cluster.set("common", { url: "db://${host}/shop", dsn: "${url}?p=${password}", password });
  await cluster.api("PUT namespaces/heir/-", { parents: ["common"] });
  await cluster.set("heir", { host: "one", token: password });
  const page = await cluster.open("entries?ns=heir");
  const resolved = (text) => page.locator(".entries-resolved", { hasText: text }).first().waitFor();
  const visit = (screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);
  await resolved("db://one/shop");
  await cluster.set("heir", { host: "two" });
  await resolved("db://two/shop");
  await visit("compare?ns=common&ns=heir");
  for (const text of [/Broken: .*host/, "db://two/shop", "uses a secret"]) await resolved(text);
  assert.ok(!(await page.content()).includes("hunter2"));
  await inspect(page);

  await visit("connect?ns=common");
  await page.getByText(/^Cannot resolve .*host/).waitFor();
  await visit("connect?ns=heir");
  await page.getByText("--secrets common --secrets heir").waitFor();
  const recipes = (kind) => page.locator(`[data-kind=${kind}] pre`).allTextContents();
  const output = await shell((await recipes("shell")).slice(0, -1).join("\n"));
  const file = readFileSync(join(cwd, "config.yaml"), "utf8");
  for (const text of [output, file]) assert.ok(text.includes("db://two/shop?p=hunter2"), text);
  const options = {
    python: "resolve=True)",
    typescript: "resolve: true }",
    properties: "\nconfman.resolve=true",
    go: "confman.Resolve())",
    rust: ".effective().resolved().list(",
  };
  for (const [kind, option] of Object.entries(options)) assert.ok((await recipes(kind))[0].includes(option), kind);
});
