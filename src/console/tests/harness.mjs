// A real cluster, a proxy with a path prefix in front of it, and pages in Chromium.
//
// CONFMAN_BIN names the binary. With CONSOLE_FROM_SOURCE=1, the proxy serves a fresh bundle instead of the binary's.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import http from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { after, afterEach } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { bundle } from "../build.mjs";

export const BINARY = process.env.CONFMAN_BIN ?? join(import.meta.dirname, "../../../target/release/confman");
const PREFIX = "/tools/confman";
/** To a browser, this is another cluster of the same origin. */
export const OTHER_PREFIX = "/tools/other";
const PATIENCE_MS = 60_000;

/** For each field that a user can write. It must appear as text. */
export const MARKUP = `<img src=x onerror=alert(1)><b id="injected">&amp;</b>`;

/** Waits until `check` stops throwing, and returns its result. */
export async function eventually(check) {
  for (const deadline = Date.now() + PATIENCE_MS; ; await new Promise((resolve) => setTimeout(resolve, 50))) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

export class Cluster {
  /** `settings` is added to the configuration file of each node. With `demo`, it has the data of `dev --demo`. */
  static async start({ settings, demo } = {}) {
    const cluster = new Cluster();
    cluster.folder = mkdtempSync(join(tmpdir(), "console-"));
    process.on("exit", () => cluster.dev.kill());
    // The shell is Chromium without its windows, and needs half the processor time.
    const findBrowser = "command -v chromium-headless-shell || command -v chromium";
    const executablePath = spawnSync("sh", ["-c", findBrowser], { encoding: "utf8" }).stdout.trim();
    // Without a graphics card, emulating one costs more than drawing directly.
    const args = ["--disable-gpu", "--disable-software-rasterizer"];
    [cluster.browser] = await Promise.all([
      chromium.launch({ executablePath, args }),
      cluster.startNodes(demo ? ["--demo"] : []),
    ]);
    if (settings) {
      await cluster.stopNodes();
      for (const { config } of cluster.nodes) appendFileSync(resolve(cluster.folder, config), settings);
      await cluster.startNodes();
    }
    cluster.files = process.env.CONSOLE_FROM_SOURCE ? await bundle() : new Map();
    cluster.proxy = http.createServer((request, response) => cluster.forward(request, response)).listen(0, "127.0.0.1");
    await once(cluster.proxy, "listening");
    cluster.url = `http://127.0.0.1:${cluster.proxy.address().port}${PREFIX}`;
    return cluster;
  }

  turn = 0;
  /** What the pages have done wrong. */
  faults = [];

  async startNodes(args = []) {
    const port = String(24000 + (process.pid % 400) * 10);
    const options = { cwd: this.folder, stdio: ["ignore", "pipe", "ignore"] };
    this.dev = spawn(BINARY, ["dev", "--json", "--port", port, ...args], options);
    const lines = createInterface(this.dev.stdout)[Symbol.asyncIterator]();
    Object.assign(this, JSON.parse((await lines.next()).value));
  }

  async stopNodes() {
    this.dev.kill();
    await once(this.dev, "exit");
  }

  async stop() {
    await this.browser.close();
    this.proxy.close().closeAllConnections();
    await this.stopNodes();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** Like a load balancer: each request goes to the next node. */
  forward(request, response) {
    const prefix = [PREFIX, OTHER_PREFIX].find((it) => request.url.startsWith(`${it}/`));
    if (!prefix) return response.writeHead(404).end();
    const path = request.url.slice(prefix.length);
    const file = this.files.get(path.replace("/ui/", ""));
    const type = { js: "text/javascript", css: "text/css" }[path.split(".").at(-1)] ?? "text/plain";
    if (file !== undefined) return response.writeHead(200, { "content-type": type }).end(file);
    const { hostname, port } = new URL(this.nodes[this.turn++ % this.nodes.length].url);
    const { method, headers } = request;
    const onward = http.request({ hostname, port, path, method, headers, agent: false }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers).flushHeaders();
      answer.on("error", () => response.destroy()).pipe(response);
    });
    onward.on("error", () => (response.headersSent ? response.destroy() : response.writeHead(502).end()));
    response.on("close", () => onward.destroy());
    request.pipe(onward);
  }

  /** Sends a request like `PUT config/a/-/k`, and returns its JSON. Reads are linearizable. */
  async api(line, body, key = this.adminKey, more = {}) {
    const [method, path] = line.split(" ");
    const headers = { authorization: `Bearer ${key}`, "content-type": "application/json", ...more };
    if (method === "GET") headers["x-confman-consistency"] = "linearizable";
    const response = await fetch(`${this.url}/api/v1/${path}`, { method, headers, body: body && JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok, `${line}: ${text}`);
    const version = response.headers.get("x-confman-version");
    // A page must not depend on which node it gets.
    for (const { url } of method !== "GET" && version ? this.nodes : []) {
      const seen = { authorization: `Bearer ${this.adminKey}`, "x-confman-min-version": version };
      await (await fetch(`${url}/api/v1/namespaces?limit=1`, { headers: seen })).text();
    }
    return text && JSON.parse(text);
  }

  /** Sets entries. Each is a string, or like `{ value, type, labels, secret }`. */
  async set(namespace, entries, key) {
    const content = (value) => (typeof value === "string" ? { value, type: "string" } : value);
    const ops = Object.entries(entries).map(([key, value]) => ({ set: { namespace, key, ...content(value) } }));
    let last;
    for (let at = 0; at < ops.length; at += 512)
      last = await this.api("POST txn", { ops: ops.slice(at, at + 512) }, key);
    return last;
  }

  /** Creates an API key with grants like `writer:shop`, and returns its secret. */
  async key(name, grants, more = {}) {
    const parsed = grants.map((grant) => grant.split(":")).map(([role, prefix]) => ({ role, prefix }));
    return (await this.api("POST keys", { name, grants: parsed, ...more })).secret;
  }

  /** Kills the leader with SIGKILL, and returns its id. */
  async killLeader() {
    const { leader } = await this.api("GET groups/0");
    process.kill(this.nodes.find(({ id }) => id === leader).pid, "SIGKILL");
    this.nodes = this.nodes.filter(({ id }) => id !== leader);
    return leader;
  }

  /** Opens a screen like `entries?ns=shop`, signed in unless `key` is null. `options` are those of a browser context. */
  async open(screen, { key = this.adminKey, ...options } = {}) {
    const context = await this.browser.newContext({ viewport: { width: 1280, height: 800 }, ...options });
    context.setDefaultTimeout(PATIENCE_MS);
    const page = await context.newPage();
    // Chromium logs each response with an error status. Those of the API are expected.
    const isStatus = (message) => /^Failed to load/.test(message.text()) && message.location().url.includes("/api/v1/");
    context.on("console", (it) => it.type() === "error" && !isStatus(it) && this.faults.push(it.text()));
    context.on("weberror", (it) => this.faults.push(it.error().stack));
    context.on("request", (it) => new URL(it.url()).hostname === "127.0.0.1" || this.faults.push(`loads ${it.url()}`));
    await page.goto(`${this.url}/ui#${key ? `key=${key}&` : ""}/${screen}`);
    return page;
  }
}

/** Starts the cluster of a test file. Each test fails on an error in a page, or a violation of the policy. */
export async function clusterForTests(options) {
  const cluster = await Cluster.start(options);
  afterEach(async () => {
    for (const context of cluster.browser.contexts()) await context.close();
    assert.deepEqual(cluster.faults.splice(0), []);
  });
  after(() => cluster.stop());
  return cluster;
}

/** The other rules cannot fail a test. */
const SERIOUS_RULES = axe._audit.rules
  .filter(
    ({ enabled, impact, tags }) =>
      enabled && !["minor", "moderate"].includes(impact) && !tags.some((tag) => axe._audit.tagExclude.includes(tag)),
  )
  .map(({ id }) => id);

/** Fails on a serious violation of accessibility in either theme, and if text has become markup. */
export async function inspect(page) {
  assert.equal(await page.locator("#injected, img[src=x]").count(), 0);
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  for (const [colorScheme, runOnly] of [
    ["dark", ["color-contrast"]],
    ["light", SERIOUS_RULES],
  ]) {
    await page.emulateMedia({ colorScheme });
    const options = { runOnly, resultTypes: ["violations"], preload: false };
    const { violations } = await page.evaluate((options) => window.axe.run(options), options);
    const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
    const found = serious.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${colorScheme}, ${id}: ${html}`));
    assert.deepEqual(found, []);
  }
}

/** Accepts the warnings that stop a write. */
export function accept(scope) {
  return scope.getByLabel(/^Accept the warning/).check();
}

/** Replaces the text of an editor. With `fill`, the editor can restore its cursor between selection and input. */
export async function retype(editor, text) {
  await editor.press("ControlOrMeta+a");
  await editor.page().keyboard.insertText(text);
}

/** Fails if the page or a dialog is wider than the window. */
export async function fitsPhone(page) {
  const wide = await page.evaluate(() =>
    [...document.querySelectorAll("html, .screen, .content, dialog, dialog .body")]
      .filter((it) => it.scrollWidth > it.clientWidth || it.getBoundingClientRect().right > innerWidth)
      .map((it) => `${it.tagName}.${it.className}`),
  );
  assert.deepEqual(wide, []);
}
