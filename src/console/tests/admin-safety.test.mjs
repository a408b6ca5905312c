// The screens for admins overwrite nobody's work, mark old data, and say what they omit.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { resolve } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { BINARY, clusterForTests, eventually, fitsPhone, inspect } from "./harness.mjs";

const PHONE = { width: 375, height: 700 };
const cluster = await clusterForTests();
await cluster.set("base", { password: { value: "hunter2", secret: true } });
await cluster.api("PUT namespaces/shop/prod/-", { parents: ["base"] });
await cluster.set("base", { timeout: "5" });
await cluster.set("shop/prod", { a: "1", b: "2", c: "3" });

const button = (page, name) => page.getByRole("main").getByRole("button", { name, exact: true });
const field = (page, name) => page.getByRole("dialog").getByLabel(name, { exact: true });
const sees = (scope, text) => scope.getByText(text).first().waitFor();
const visit = (page, screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);

/** Opens a screen, and agrees to discard what was typed into a dialog. */
async function open(screen, options) {
  const page = await cluster.open(screen, options);
  page.on("dialog", (question) => question.accept());
  return page;
}

async function close(page) {
  await button(page, "Close").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("no form replaces or deletes what a colleague has just written", async () => {
  const page = await open("hooks");
  // The colleague writes after all that the page may have read.
  const isOutrun = async (action, path, body, message) => {
    let theirs;
    await page.route("**/api/v1/{hooks,grants,policies}/**", async (route) => {
      if (route.request().method() !== "GET") theirs = await cluster.api(`PUT ${path}`, body);
      await route.continue();
    });
    await button(page, action).click();
    await sees(page.getByRole("dialog"), message);
    await page.unrouteAll({ behavior: "wait" });
    assert.equal((await cluster.api(`GET ${path}`)).revision, theirs.revision);
    await close(page);
  };
  const hook = { url: cluster.url, namespace: "quiet" };
  await button(page, "New hook").click();
  await field(page, "Name").fill("chat");
  await field(page, "URL").fill(`${cluster.url}/mine`);
  await isOutrun("Save hook", "hooks/chat", hook, "A hook with this name exists already.");
  await visit(page, "hooks?name=chat");
  await button(page, "Delete").click();
  await isOutrun("Delete hook", "hooks/chat", { ...hook, values: true }, "Somebody has changed this hook.");
  await cluster.api("DELETE hooks/chat");

  const grant = { claim: "groups", value: "a", grants: [{ role: "reader", prefix: "quiet" }] };
  await cluster.api("PUT grants/team", grant);
  await visit(page, "access");
  await button(page, "Delete team").click();
  await isOutrun("Delete grant", "grants/team", { ...grant, value: "b" }, "Somebody has changed this grant.");

  await visit(page, "policies");
  await button(page, "New policy").click();
  await field(page, "Namespace").fill("quiet");
  await isOutrun("Save policy", "policies/quiet", { approvals: 2 }, "has set this policy already");
  await visit(page, "policies?prefix=quiet");
  await button(page, "Delete").click();
  await isOutrun("Delete policy", "policies/quiet", { approvals: 3 }, "Somebody has changed this policy.");
});

test("a screen whose node no longer responds does not look current", async () => {
  const page = await open("keys");
  await page.clock.install();
  const { nodes } = await cluster.api("GET cluster");
  /** Lets the requests hang until the page shows the text. */
  const losesNode = async (path, text) => {
    await page.route(`**/api/v1/${path}`, () => {});
    await eventually(async () => {
      await page.clock.fastForward(5000);
      assert.ok(await page.getByText(text).first().isVisible());
    });
  };
  await visit(page, "cluster");
  await sees(page, "All nodes respond");
  await losesNode("cluster", "This page has lost contact with node");
  assert.equal(await page.getByText("All nodes respond").count(), 0);
  assert.equal(await page.getByText("leader", { exact: true }).count(), 0);
  const lost = Number(/Node (\d)/.exec(await page.getByRole("columnheader", { name: "no contact" }).textContent())[1]);
  const links = page.getByRole("main").getByRole("link");
  assert.deepEqual(
    await links.evaluateAll((all) => all.map(({ href }) => href)),
    nodes.filter(({ node }) => node !== lost).map(({ url }) => `${url}/ui#/cluster`),
  );
  await inspect(page);
  await page.unrouteAll();

  await visit(page, "start");
  await sees(page, "All nodes respond");
  await losesNode("cluster", "The state of the cluster is unknown");
  assert.equal(await page.getByText("All nodes respond").count(), 0);

  await visit(page, "quotas");
  await sees(page, /No quotas yet|Entries/);
  await losesNode("quotas", "Out of date.");
  await page.unrouteAll();
  await eventually(async () => {
    await page.clock.fastForward(5000);
    assert.equal(await page.getByText("Out of date.").count(), 0);
  });
});

test("an expired key is not rotated", async () => {
  const soon = () => ({ expiresAt: new Date(Date.now() + 1000).toJSON() });
  await eventually(() => cluster.key("old", ["reader:shop"], soon()));
  const page = await open("keys");
  const { expiresAt } = await cluster.api("GET keys/old");
  await eventually(() => assert.ok(Date.now() > Date.parse(expiresAt)));
  await button(page, "Rotate old").click();
  assert.ok(await button(page, "Rotate key").isDisabled());
  await sees(page.getByRole("dialog"), "This key has expired");
});

test("a rotation says how long the old secret works", async () => {
  await cluster.key("current", ["reader:shop"]);
  const page = await open("keys");
  await button(page, "Rotate current").click();
  await field(page, "Accept the old secret").selectOption("7d");
  await button(page, "Rotate key").click();
  await sees(page.getByRole("dialog"), "The old secret still works for 7 days");
});

test("the list of who has access names the namespaces that it omits", async () => {
  const page = await open("access?view=namespace&ns=shop");
  const follow = (text, name) => page.locator(".notice", { hasText: text }).getByRole("link", { name }).click();
  await follow("only to a namespace below", "shop/prod");
  await sees(page, "The column Secrets does not cover inherited secrets");
  await follow("inherits from", "base");
  await follow("Their readers see its values", "shop/prod");
  await page.getByLabel("Namespace", { exact: true }).fill("shpo");
  await sees(page, "The namespace shpo does not exist");
});

test("the forms warn of a mistyped namespace", async () => {
  const page = await open("keys");
  const dialog = page.getByRole("dialog");
  for (const [screen, action, label] of [
    ["keys", "New key", "Namespace 1"],
    ["keys", "New key", "May read the secrets of"],
    ["hooks", "New hook", "Namespace"],
    ["policies", "New policy", "Namespace"],
    ["quotas", "New quota", "Namespace"],
  ]) {
    await visit(page, screen);
    await button(page, action).click();
    await field(page, label).fill("sho");
    await sees(dialog, "The namespace sho does not exist");
    await field(page, label).fill("shop");
    await dialog.getByText("does not exist. Check the spelling").waitFor({ state: "detached" });
    await close(page);
  }
});

test("a quota below the use is marked", async () => {
  const page = await open("quotas");
  await button(page, "New quota").click();
  await field(page, "Namespace").fill("shop");
  await field(page, "Maximum entries").fill("2");
  await button(page, "Save quota").click();
  await sees(page, /^exceeded$/);
  await button(page, "Edit shop").click();
  await sees(page, "The current use is higher: 3.");
  await cluster.api("DELETE quotas/shop");
});

test("the audit log has inherited events", async () => {
  const page = await open("audit?ns=shop/prod&key=timeout");
  await sees(page, "1 matching event in all.");
  await sees(page, "For older and other events of its parents, see base.");
});

test("the audit log marks a date without a time, and offers periods", async () => {
  const page = await open("audit?ns=shop/prod");
  await page.getByLabel("Since").pressSequentially("01022020");
  await sees(page, "Enter both the date and the time.");
  const asked = page.waitForRequest(/audit.*since=/);
  await page.getByLabel("Period").selectOption("Last 7 days");
  const since = new URL((await asked).url()).searchParams.get("since");
  assert.equal(Math.round((Date.now() - Date.parse(since)) / 86_400_000), 7);
  await page.getByText("Enter both the date and the time.").waitFor({ state: "detached" });
});

test("a failing hook explains its next attempt before it offers to skip", async (t) => {
  let status = 503;
  const receiver = http.createServer((_, response) => response.writeHead(status, { "retry-after": "3600" }).end());
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  t.after(() => receiver.close().closeAllConnections());
  await cluster.api("PUT hooks/failing", { url: `http://127.0.0.1:${receiver.address().port}`, namespace: "web" });
  await cluster.set("web", { colour: "green" });
  await eventually(async () => assert.ok((await cluster.api("GET hooks/failing")).responses.length));
  const page = await open("hooks?name=failing");
  const notice = page.locator(".notice", { hasText: "For an attempt at once, edit and save the hook." });
  await notice.getByRole("button", { name: "Skip…" }).waitFor();
  status = 204;
  await button(page, "Edit").click();
  await button(page, "Save hook").click();
  await eventually(async () => assert.ok((await cluster.api("GET hooks/failing")).responses[0].delivered));
  await cluster.api("DELETE hooks/failing");
});

test("Connect can be followed twice, and never leaves the admin's key", async () => {
  const page = await open("connect?ns=app");
  const lines = await page.locator("pre", { hasText: "key create" }).textContent();
  const keyAfter = async (key) => {
    const script = `confman() { "$BINARY" "$@"; }\n${lines}\nprintenv CONFMAN_KEY`;
    const env = { PATH: process.env.PATH, HOME: cluster.folder, BINARY: resolve(BINARY), CONFMAN_KEY: key };
    return (await promisify(execFile)("sh", ["-c", script], { env, cwd: cluster.folder })).stdout.trim();
  };
  const first = await keyAfter(cluster.adminKey);
  // The name has the time in seconds.
  await eventually(async () => {
    const { grants } = await cluster.api("GET me", undefined, await keyAfter(cluster.adminKey));
    assert.deepEqual(grants, [{ role: "reader", prefix: "app" }]);
  });
  assert.notEqual(await keyAfter(first), first);
});

test("Connect warns of two keys that are one variable", async () => {
  await cluster.set("clash", { "db.url": "a", "db-url": "b" });
  await sees(await open("connect?ns=clash"), "The keys db-url and db.url would be one variable");
});

test("a phone shows whole names in the lists", async () => {
  const name = "payments-production-pipeline";
  await cluster.key(name, ["reader:shop"]);
  await cluster.api(`PUT quotas/${name}`, { maxEntries: 5 });
  await cluster.api(`PUT policies/${name}`, { approvals: 1 });
  await cluster.api(`PUT grants/${name}`, { claim: "groups", value: "a", grants: [{ role: "reader" }] });
  const page = await open("keys", { viewport: PHONE });
  for (const [screen, label] of Object.entries({
    keys: "API keys",
    quotas: "Quotas",
    policies: "Policies",
    access: "Grants",
  })) {
    await visit(page, screen);
    const link = page.getByRole("region", { name: label }).getByRole("link", { name });
    assert.ok(
      await link.evaluate(({ parentElement }) => parentElement.scrollWidth <= parentElement.clientWidth),
      screen,
    );
    await fitsPhone(page);
  }
});

test("a phone gives the strip of activity its full width", async () => {
  await cluster.api("PUT policies/sale", { approvals: 1 });
  const ops = [{ set: { namespace: "sale", key: "pool.size", value: "2" } }];
  await cluster.api(
    "POST changes",
    { reason: "Raise the pool for the sale", ops },
    await cluster.key("ann", ["writer"]),
  );
  const page = await open("entries?ns=sale", { viewport: PHONE });
  const about = page.getByRole("region", { name: "Activity" }).locator(".changes-about");
  await sees(about, "Your turn");
  for (const line of await about.locator("> .clip").all())
    assert.ok((await line.boundingBox()).width > PHONE.width / 2);
});

test("a file that is dropped on Overview brings its form into view", async () => {
  const page = await open("start", { viewport: PHONE });
  await page.getByRole("list", { name: "Recent changes" }).waitFor();
  const dataTransfer = await page.evaluateHandle(() => new DataTransfer());
  await dataTransfer.evaluate((data) => void data.items.add(new File(["a=1"], "a.env")));
  await page.dispatchEvent(".start", "drop", { dataTransfer });
  const { y, height } = await button(page, "Import a.env").boundingBox();
  assert.ok(y + height <= PHONE.height, `The button is at ${y}.`);
  assert.ok(await page.getByLabel("Namespace", { exact: true }).evaluate((it) => it === document.activeElement));
});
