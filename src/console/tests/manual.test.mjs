import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import alarms from "../api/alarms.json" with { type: "json" };
import { clusterForTests, fitsPhone, inspect } from "./harness.mjs";

const ROOT = join(import.meta.dirname, "../../..");
const cluster = await clusterForTests();
const pages = await (await fetch(`${cluster.url}/docs/files/pages.json`)).json();

async function open(path, options) {
  const page = await cluster.open("", { key: null, ...options });
  await page.getByRole("button", { name: "Sign in" }).first().waitFor();
  await page.goto(`${cluster.url}/${path}`);
  await page.locator("article h1").waitFor();
  return page;
}

test("a node has each file of the manual as the repository has it", async () => {
  const entries = readdirSync(join(ROOT, "src/docs"), { recursive: true, withFileTypes: true });
  for (const entry of entries.filter((it) => it.isFile())) {
    const file = join(entry.parentPath, entry.name);
    const served = entry.name.endsWith(".md")
      ? pages.find(({ path }) => path === relative(ROOT, file))?.markdown
      : await (await fetch(`${cluster.url}/docs/files/${entry.name}`)).arrayBuffer();
    assert.ok(served && Buffer.from(served).equals(readFileSync(file)), `src/manual.rs must have ${file}`);
  }
  assert.equal(new Set(pages.map(({ name }) => name)).size, pages.length);
  assert.equal((await fetch(`${cluster.url}/docs/nothing`)).status, 404);
});

test("each link leads to a section or a file, and a link leads to each page", async () => {
  const page = await open("docs");
  const [targets, links] = [new Set([`${cluster.url}/ui`]), new Map()];
  for (const { name } of pages) {
    const url = name === "contents" ? `${cluster.url}/docs` : `${cluster.url}/docs/${name}`;
    await page.goto(url);
    await page.locator("article h1").waitFor();
    const found = await page.evaluate(() => ({
      ids: [...document.querySelectorAll("article [id]")].map(({ id }) => id),
      links: [...document.querySelectorAll("a, article img")].map((it) => it.href ?? it.src),
    }));
    for (const target of [url, ...found.ids.map((id) => `${url}#${id}`)]) targets.add(target);
    for (const link of found.links.filter((it) => it.startsWith(cluster.url))) links.set(link, name);
  }
  const alerts = readFileSync(join(ROOT, "src/docs/monitoring/alerts.yml"), "utf8");
  for (const [, name, anchor] of alerts.matchAll(/runbook: src\/docs\/(\S+)\.md(#\S+)/g)) {
    links.set(`${cluster.url}/docs/${name}${anchor}`, "alerts.yml");
  }
  // The help, errors and messages of the program.
  for (const folder of ["src/cli", "src/real"]) {
    for (const file of readdirSync(join(ROOT, folder), { recursive: true }).filter((it) => it.endsWith(".rs"))) {
      const source = readFileSync(join(ROOT, folder, file), "utf8");
      for (const [, path] of source.matchAll(/[ "](\/docs\/[a-z-]+(#[a-z-]+)?)/g)) links.set(cluster.url + path, file);
    }
  }
  const { components } = await (await fetch(`${cluster.url}/openapi.json`)).json();
  for (const { value } of Object.values(components.examples)) links.set(cluster.url + value.docs, value.type);
  const broken = [];
  for (const [link, from] of links) {
    const works = link.includes("/docs/files/") ? (await fetch(link)).ok : targets.has(link);
    if (!works) broken.push(`${from}: ${link}`);
  }
  assert.deepEqual(broken, []);
  const linked = new Set([...links.keys()].map((link) => new URL(link).pathname.split("/").at(-1)));
  const unlinked = pages.filter(({ name }) => name !== "contents" && !linked.has(name));
  assert.deepEqual(
    unlinked.map(({ name }) => name),
    [],
  );
});

test("the search finds a section, also with a typo and on the same page", async () => {
  const page = await open("docs/deploy");
  for (const [query, heading] of [
    ["mastr keys", "Master keys"],
    ["replace node", "Replace a node"],
  ]) {
    await page.getByLabel("Search the manual").fill(query);
    await page.getByRole("region", { name: "Results" }).getByRole("link").first().click();
    await page.getByRole("heading", { name: heading }).waitFor();
    await page.waitForFunction(
      () => document.getElementById(location.hash.slice(1))?.getBoundingClientRect().top < 100,
    );
  }
  await page.getByLabel("Search the manual").fill("<qqq>zzzzqqq");
  await page.getByText("No section has these words.").waitFor();
});

test("the search understands questions, forms of words and the titles of alarms", async () => {
  const page = await open("docs");
  const results = page.getByRole("region", { name: "Results" }).getByRole("link");
  const best = async (query, length) => {
    await page.getByLabel("Search the manual").fill(query);
    return (await results.evaluateAll((all) => all.map(({ href }) => href))).slice(0, length).join(" ");
  };
  for (const query of ["how to rotate a password", "rotating passwords"])
    assert.match(await best(query, 3), /secrets#/);
  for (const kind of ["descriptors-exhausted", "no-leader", "state-hash-mismatch"])
    assert.ok((await best(alarms[kind].title, 3)).includes(`alarms#${kind}`), kind);
  assert.match(await best("Damaged store (node 27)", 3), /alarms#state-damaged/);
});

test("the results of a search are in view, and next for the keyboard", async () => {
  const page = await open("docs/commands#confman-key-create");
  await page.getByLabel("Search the manual").fill("key");
  const first = page.getByRole("region", { name: "Results" }).getByRole("link").first();
  assert.ok((await first.boundingBox()).y > 0);
  for (const key of ["Tab", "Tab"]) await page.keyboard.press(key);
  assert.ok(await first.evaluate((it) => it === document.activeElement));
});

test("the console links to it, and it is readable in both themes and on a phone", async () => {
  const start = await cluster.open("start");
  const [opened] = await Promise.all([
    start.waitForEvent("popup"),
    start.getByRole("link", { name: "Manual", exact: true }).click(),
  ]);
  await opened.getByRole("heading", { name: "The manual of Confman" }).waitFor();
  await inspect(opened);
  const phone = await open("docs/rollouts", { viewport: { width: 375, height: 700 } });
  await fitsPhone(phone);
  await inspect(phone);
});
