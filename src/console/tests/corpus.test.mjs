// A file means the same to `confman import`, `confman apply` and the console.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { extname, join, resolve } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { CORPUS } from "./corpus.mjs";
import { accept, clusterForTests } from "./harness.mjs";

const cluster = await clusterForTests();
const APPLIED = [".yaml", ".json", ".env", ".properties"];

const button = (page, name) => page.getByRole("button", { name, exact: true });

/** The commands set advice apart from its problem by a new line or a colon, and the node by a full stop. */
const wordsOf = (text) => text.toLowerCase().replace(/[.:]?\s+/g, " ");

async function stored(namespace) {
  const { items } = await cluster.api(`GET config/${namespace}/-?limit=1000`);
  const rest = ({ labels, secret }) => (labels ? ` ${JSON.stringify(labels)}` : "") + (secret ? " (secret)" : "");
  return items.map((it) => `${it.key} ${it.type} ${it.value}${rest(it)}`);
}

/** Runs a command in a folder that has only this file. */
function run(namespace, name, content, ...words) {
  const cwd = join(cluster.folder, namespace);
  mkdirSync(cwd);
  writeFileSync(join(cwd, name), content);
  const env = { HOME: cwd, CONFMAN_KEY: cluster.adminKey, CONFMAN_ADDRESS: cluster.nodes[0].url };
  return new Promise((done) =>
    execFile(resolve(cluster.dev.spawnfile), words, { cwd, env }, (error, _, stderr) =>
      done({ namespace, code: error?.code ?? 0, stderr }),
    ),
  );
}

/** Returns the notes of the plan, after it has checked that the dialog shows them. */
async function importInConsole(page, namespace, name, content) {
  await page.getByLabel("Namespace", { exact: true }).fill(namespace);
  const planned = page.waitForResponse("**/plans");
  await page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(content) });
  const { warnings, problems } = await (await planned).json();
  // Only the console proposes secrets.
  for (const { key } of warnings.filter(({ kind }) => kind === "credential"))
    await page.getByLabel(`Store ${key} as a secret`).uncheck();
  for (const { message } of [...warnings, ...problems])
    await page.getByRole("dialog").getByText(message).first().waitFor();
  await button(page, "Apply").click();
  if (problems.length > 0) {
    await page.getByText(/^Correct .* first/).waitFor();
    await button(page, "Close").click();
  } else {
    if (warnings.some(({ stops }) => stops)) await accept(page);
    await button(page, "Save").click();
    await page.waitForURL(new RegExp(`entries\\?ns=${namespace}`));
    await page.goBack();
  }
  // The commands do not count the note about order and comments as a warning.
  return { warnings: warnings.filter(({ kind }) => kind !== "layout"), problems };
}

test("one corpus gives the same entries and warnings through import, apply and the console", async () => {
  const page = await cluster.open("");
  for (const [at, { name, content, entries = [], warnings = [], problems = [] }] of CORPUS.entries()) {
    const [web, cli, git] = ["web", "cli", "git"].map((way) => `${way}${at}`);
    const file = git + extname(name);
    const options = ["--all-warnings", ...warnings.map((place) => `--allow-warning=${place.split(" ")[0]}`)];
    const [notes, ...commands] = await Promise.all([
      importInConsole(page, web, name, content),
      run(cli, name, content, "import", name, "--namespace", cli, ...options),
      ...(APPLIED.includes(extname(name)) ? [run(git, file, content, "apply", ".", "--yes", ...options)] : []),
    ]);
    const places = (notes) => notes.map(({ kind, line }) => (line ? `${kind} ${line}` : kind)).sort();
    assert.deepEqual([places(notes.warnings), places(notes.problems)], [warnings.toSorted(), problems], name);
    assert.deepEqual(await stored(web), entries, name);
    for (const { namespace, code, stderr } of commands) {
      const context = `${name} in ${namespace}: ${stderr}`;
      assert.equal(code, problems.length > 0 ? 2 : 0, context);
      assert.deepEqual(await stored(namespace), entries, context);
      for (const { message } of notes.problems)
        assert.ok(wordsOf(stderr).includes(wordsOf(message)), `${message}\n${context}`);
      const printed = stderr.split("\n").filter((line) => line.startsWith("confman: warning: "));
      for (const { message } of notes.warnings) {
        const found = printed.findIndex((line) => line.includes(message.replaceAll(web, namespace)));
        assert.ok(found >= 0, `${message}\n${context}`);
        printed.splice(found, 1);
      }
      assert.deepEqual(printed, [], context);
    }
  }
});

test("the editor decodes a file by its byte order mark, and offers none that is not UTF-8", async () => {
  const page = await cluster.open("");
  const [dialog, editor] = [page.getByRole("dialog"), page.locator(".cm-content")];
  const choose = async (buffer) => {
    await page.getByLabel("Namespace", { exact: true }).fill("encodings");
    await page.locator("input[type=file]").setInputFiles({ name: "a.properties", mimeType: "text/plain", buffer });
  };
  const [text, marked] = ["city=Zürich", (encoding) => Buffer.from("\ufeffcity=Zürich", encoding)];
  for (const buffer of [Buffer.from(text), marked("utf8"), marked("utf16le"), marked("utf16le").swap16()]) {
    await choose(buffer);
    await dialog.getByText("1 added").waitFor();
    assert.equal(await editor.textContent(), text);
    await button(page, "Close").click();
  }
  await choose(Buffer.from(text, "latin1"));
  await dialog.getByText("confman import --encoding").waitFor();
  assert.equal(await editor.count(), 0);
});

function randomEntries(seed, length) {
  const below = (limit) => Math.floor(((seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32) * limit);
  const pick = (items) => items[below(items.length)];
  const some = (most, make) => Array.from({ length: below(most + 1) }, make);
  const numbers = ["0", "-0", "1.10", "12345678901234567890", "1e6", "-1.5E-3", "0.0"];
  const words = [...numbers, ..."true null ~ yes 0644 0x10 .5 --- ... << __proto__ a b é 😀 ${X}".split(" ")];
  const marks = [..."  \n\n\n\t\r:#-'\"\\|>&*!%@`[]{},?\0\x7f\x85\xa0\u2028\ufeff", "\r\n", ": ", " #"];
  const text = () => some(6, () => pick(below(2) ? words : marks)).join("");
  const space = () => pick(["", "", " ", "\n", "\r\n", "\t", "\n\t", "\n\n   ", " \r"]);
  const json = (depth) => {
    const list = (make) => some(3, make).join(",") + space();
    const value = [
      () => pick([...numbers, "null", "true"]),
      () => JSON.stringify(text()),
      () => `[${list(() => json(depth - 1))}]`,
      () => `{${list(() => `${space()}${JSON.stringify(text())}${space()}:${json(depth - 1)}`)}}`,
    ][below(depth > 0 ? 4 : 2)]();
    return space() + value + space();
  };
  const yamls = ["", "# c\n", "a:   1.10 # c\r\nb: [x]\r\n", "  - a\n\n\n", "a: 1\n---\nb: !Ref x\n", "a: |\n  x\n"];
  const values = {
    string: text,
    number: () => pick(numbers),
    boolean: () => pick(["true", "false"]),
    json: () => json(3),
    yaml: () => pick(yamls),
  };
  const keys =
    "__proto__ constructor a a.b true null y 1.10 007 - --- ... ~ a: :a @a [0] a,b /a/b confman spring.profiles";
  const names = [...keys.split(" "), "k".repeat(512)];
  return Array.from({ length }, (_, at) => {
    const type = pick(["string", "string", ...Object.keys(values)]);
    const labels = below(5) ? undefined : { [pick(["a", "no", "1"])]: pick([...words, "", "a: b #c"]) };
    return { key: names[at] ?? `k${at}`, type, value: values[type](), labels, secret: at > 50 && !below(20) };
  });
}

test("the node reads the text of any namespace as that namespace", async () => {
  const entryPoints = [join(import.meta.dirname, "../screens/entries/text/source.ts")];
  const [{ text: code }] = (await build({ entryPoints, bundle: true, format: "esm", write: false })).outputFiles;
  const { writeNamespace } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 2); seed++) {
    const [namespace, entries] = [`random/${seed}`, randomEntries(seed, 500)];
    await cluster.api("POST txn?duplicates=true", { ops: entries.map((entry) => ({ set: { namespace, ...entry } })) });
    const planOf = (entries) => {
      const file = { ...writeNamespace(new Map(entries.map((entry) => [entry.key, entry]))), prune: true };
      return cluster.api("POST plans", { namespace, file });
    };
    const plain = entries.filter(({ secret }) => !secret).map(({ key }) => key);
    const { steps, problems, warnings, unchanged } = await planOf(entries);
    assert.deepEqual([steps, problems, warnings, unchanged], [[], [], [], plain.length], `seed ${seed}`);
    const deleted = (await planOf([])).steps.filter(({ deletes }) => deletes).map(({ key }) => key);
    assert.deepEqual(deleted.sort(), plain.sort(), `seed ${seed}`);
  }
});
