// API keys, grants, policies, quotas, hooks and the picture of the cluster.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { clusterForTests, eventually, inspect, MARKUP, retype } from "./harness.mjs";
import { startProvider } from "./provider.mjs";

const provider = await startProvider();
const cluster = await clusterForTests({
  settings: `
[auth.oidc]
issuer = "${provider.url}"
audience = "confman"
grantClaims = ["groups"]
`,
});

const button = (page, name) => page.getByRole("main").getByRole("button", { name, exact: true });
const field = (page, name) => page.getByRole("dialog").getByLabel(name, { exact: true });
const sees = (scope, text) => scope.getByText(text).first().waitFor();
const closed = (page) => page.getByRole("dialog").waitFor({ state: "detached" });
const visit = (page, screen) => page.evaluate((screen) => (location.hash = `#/${screen}`), screen);

async function submit(page, name) {
  await button(page, name).click();
  await closed(page);
}

async function takeSecret(page) {
  const secret = await page.getByRole("dialog").locator("pre").textContent();
  await submit(page, "Done");
  assert.ok(!(await page.content()).includes(secret));
  return secret;
}

function read(path, key = cluster.adminKey) {
  const headers = { authorization: `Bearer ${key}`, "x-confman-consistency": "linearizable" };
  return fetch(`${cluster.url}/api/v1/${path}`, { headers });
}

const isRefused = (key) => eventually(async () => assert.equal((await read("me", key)).status, 401));

test("an API key is created, rotated and revoked", async () => {
  const page = await cluster.open("keys");
  await sees(page, "No API keys yet");
  await button(page, "New key").click();
  await field(page, "Name").fill(MARKUP);
  await field(page, "Principal").fill("<b/id=injected> ");
  await field(page, "Role 1").selectOption("writer");
  await field(page, "Namespace 1").fill(" shop/prod ");
  await button(page, "Add grant").click();
  await page.getByTitle("Give each grant a namespace").waitFor();
  await field(page, "Namespace 2").fill("*");
  await field(page, "May read the secrets of").fill("shop/prod, shared");
  await field(page, "Expires").selectOption("30");
  await button(page, "Create key").click();
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await inspect(page);
  await field(page, "Name").fill("ci ");
  await page.keyboard.press("Control+Enter");
  const first = await takeSecret(page);
  const { grants, secrets, expiresAt } = await cluster.api("GET keys/ci");
  assert.deepEqual(new Set(grants), new Set([{ role: "writer", prefix: "shop/prod" }, { role: "reader" }]));
  assert.deepEqual(secrets.sort(), ["shared", "shop/prod"]);
  assert.equal(Math.round((Date.parse(expiresAt) - Date.now()) / 86_400_000), 30);
  await sees(page, "<b/id=injected>");
  await inspect(page);

  await page.getByRole("link", { name: "ci", exact: true }).click();
  await sees(page.getByRole("dialog"), "secrets of shop/prod");
  await page.goBack();
  await button(page, "Rotate ci").click();
  await button(page, "Rotate key").click();
  const second = await takeSecret(page);
  for (const key of [first, second]) await cluster.api("GET namespaces", undefined, key);
  for (const name of ["Rotate ci", "Revoke ci"]) {
    await button(page, name).click();
    await page.keyboard.press("Enter");
    await closed(page);
  }
  await cluster.api("GET namespaces", undefined, first);
  await button(page, "Revoke ci").click();
  await submit(page, "Revoke key");
  await isRefused(second);
  await sees(page, "No API keys yet");
});

test("revoking a key names what it leaves behind", async () => {
  const key = await cluster.key("leaver", ["admin:left"]);
  await cluster.api("POST keys", { name: "left-ci", grants: [{ role: "reader", prefix: "left" }] }, key);
  await cluster.api("PUT hooks/left-chat", { url: cluster.url, namespace: "left/quiet" }, key);
  const grants = [{ role: "reader", prefix: "left" }];
  await cluster.api("PUT grants/left-team", { claim: "groups", value: "left", grants }, key);
  const ops = [{ set: { namespace: "left", key: "k", value: "v" } }];
  const draft = { reason: "Later", ops, publishAt: "2099-01-01T00:00:00Z" };
  const { id, digest } = await cluster.api("POST changes", draft, key);
  await cluster.api(`POST changes/${id}/publish`, { digest }, key);
  const page = await cluster.open("keys");
  await button(page, "Revoke leaver").click();
  for (const name of ["left-ci", "left-team", "left-chat", id])
    await page.getByRole("dialog").getByRole("link", { name }).waitFor();
  await submit(page, "Revoke key");
  await button(page, "Revoke left-ci").click();
  await sees(page.getByRole("dialog"), "It leaves no keys");
  await submit(page, "Revoke key");
  await cluster.api("DELETE grants/left-team");
  await cluster.api("DELETE hooks/left-chat");
  await cluster.api(`POST changes/${id}/reject`);
});

test("the admin of a team gets reasons, and rotates the key in use", async () => {
  const key = await cluster.key("alice", ["admin:team"]);
  await cluster.api("PUT quotas/team", { maxEntries: 5 });
  const page = await cluster.open("keys", { key });
  await button(page, "New key").click();
  await field(page, "Namespace 1").fill("shop");
  await sees(page.getByRole("dialog"), "Requires the role admin on shop.");
  page.once("dialog", (question) => question.accept());
  await page.keyboard.press("Escape");
  await button(page, "Rotate alice").click();
  await field(page, "Accept the old secret").selectOption("");
  await button(page, "Rotate key").click();
  await page.getByRole("dialog").locator("pre").waitFor();
  await isRefused(key);
  await takeSecret(page);
  await visit(page, "quotas");
  assert.equal(await button(page, "Edit team").getAttribute("title"), "Requires the role admin on everything.");
  await cluster.api("DELETE quotas/team");

  const reader = await cluster.open("keys", { key: await cluster.key("bob", ["reader:team"]) });
  const refused = [];
  reader.on("response", (response) => response.status() === 403 && refused.push(response.url()));
  await sees(reader, "You cannot manage API keys");
  await visit(reader, "access");
  await sees(reader, "You cannot manage access");
  await visit(reader, "hooks");
  await sees(reader, "You cannot manage hooks");
  await visit(reader, "policies");
  assert.equal(await button(reader, "New policy").getAttribute("title"), "Requires the role admin.");
  await visit(reader, "cluster");
  await sees(reader, "Node 3");
  assert.deepEqual(refused, []);
});

test("a grant is created, edited and deleted, and a namespace lists who has access", async () => {
  const page = await cluster.open("keys");
  await button(page, "New key").click();
  await field(page, "Name").fill("nightly");
  await field(page, "Only for backups").check();
  await button(page, "Create key").click();
  await takeSecret(page);
  const row = (text) => page.getByRole("row").filter({ hasText: text });
  await sees(row("nightly"), "backups");

  await page.getByRole("link", { name: "Access" }).click();
  await sees(page, "No grants yet");
  await button(page, "New grant").click();
  await field(page, "Name").fill("payments");
  await field(page, "Claim").fill("email");
  await field(page, "Value").fill(MARKUP);
  await field(page, "Role 1").selectOption("writer");
  await field(page, "Namespace 1").fill("pay");
  await field(page, "May read the secrets of").fill("pay/prod");
  await field(page, "Expires").selectOption("4");
  await inspect(page);
  await submit(page, "Save grant");
  await sees(page.getByRole("alert"), "auth.oidc.grantClaims does not list email");
  await sees(row("payments"), "no effect");
  await inspect(page);
  const created = await cluster.api("GET grants/payments");
  assert.equal(Math.round((Date.parse(created.expiresAt) - Date.now()) / 3_600_000), 4);

  await button(page, "Edit payments").click();
  await field(page, "Claim").fill("groups");
  await submit(page, "Save grant");
  await sees(row("payments"), "in effect");
  const { value, grants, secrets, expiresAt } = await cluster.api("GET grants/payments");
  assert.deepEqual(
    { value, grants, secrets, expiresAt },
    { value: MARKUP, grants: [{ role: "writer", prefix: "pay" }], secrets: ["pay/prod"], expiresAt: created.expiresAt },
  );

  // Neither a new grant nor an outdated form overwrites a grant.
  const isNotSaved = async (why) => {
    await button(page, "Save grant").click();
    await sees(page.getByRole("dialog"), why);
    page.once("dialog", (question) => question.accept());
    await submit(page, "Close");
  };
  await button(page, "New grant").click();
  for (const name of ["Name", "Value", "Namespace 1"]) await field(page, name).fill("payments");
  await isNotSaved("exists already");
  await button(page, "Edit payments").click();
  await field(page, "Value").fill("others");
  await cluster.api("PUT grants/payments", { claim: "groups", value, grants, secrets });
  await isNotSaved("Somebody has changed this grant");

  await page.getByRole("link", { name: "Who has access" }).click();
  await page.getByLabel("Namespace", { exact: true }).fill("pay/prod");
  await sees(row("grant payments"), /^yes$/);
  await sees(row("key nightly"), "backups");
  assert.equal(await page.getByText("that you may manage").count(), 0);
  await inspect(page);
  await page.getByLabel("Namespace", { exact: true }).fill("pay/test");
  await sees(row("grant payments"), /^no$/);

  const team = await cluster.open("access?view=namespace&ns=pay", { key: await cluster.key("lead", ["admin:pay"]) });
  await sees(team, "only the keys and grants that you may manage");
  await team.getByRole("link", { name: "grant payments" }).click();
  await sees(team.getByRole("dialog"), "secrets of pay/prod");
  await submit(team, "Close");
  await button(team, "Delete payments").click();
  await submit(team, "Delete grant");
  await sees(team, "No grants yet");
});

test("a policy is forced, checked, edited against another admin, and deleted", async () => {
  await cluster.set("shop/prod", { "db.port": { value: "0", type: "number" } });
  const schema = `{"minimum":1,"maximum":9007199254740993,"title":${JSON.stringify(`${MARKUP}},\\`)},"allOf":[{}]}`;
  const page = await cluster.open("policies");
  await button(page, "New policy").click();
  await field(page, "Namespace").fill("shop/prod");
  for (const [at, pattern] of ["*.port, *.host", "__proto__"].entries()) {
    await button(page, "Add schema").click();
    await field(page, `Key pattern ${at + 1}`).fill(pattern);
  }
  await page.getByTitle("Correct or confirm the pattern").waitFor();
  await field(page, "Key pattern 1").fill("*.port ");
  const editor = page.getByRole("textbox", { name: "Schema 1" });
  await retype(editor, "{");
  await page.getByTitle("Schema 1 is invalid JSON.").waitFor();
  await retype(editor, schema);
  await button(page, "Save policy").click();
  await sees(page.getByRole("region", { name: "Violations" }), "db.port");
  assert.equal((await read("policies/shop%2Fprod")).status, 404);
  await inspect(page);
  await field(page, "Save anyway, and keep these values").check();
  await submit(page, "Save policy");
  await button(page, "Check current values").click();
  await sees(page, "1 violation found.");
  await sees(page, '"maximum": 9007199254740993');
  await inspect(page);

  await button(page, "Edit").click();
  await field(page, "Approvals").fill("2");
  await field(page, "The approval of an author counts").check();
  const asked = page.waitForEvent("dialog").then((question) => question.dismiss());
  await visit(page, "policies");
  await asked;
  await cluster.set("shop/prod", { "db.port": { value: "5432", type: "number" } });
  await cluster.set("shop", { region: "eu" });
  await cluster.api("PUT policies/shop%2Fprod", { approvals: 1 });
  await button(page, "Save policy").click();
  await sees(page, "since you opened it");
  assert.equal((await cluster.api("GET policies/shop%2Fprod")).approvals, 1);
  await button(page, "Overwrite policy").click();
  await sees(page.getByRole("dialog", { name: "Saved, with warnings" }), "Spring");
  await submit(page, "Close");
  const stored = await (await read("policies/shop%2Fprod")).text();
  assert.match(stored, /"maximum":9007199254740993\b/);
  const { approvals, selfApproval, schemas } = JSON.parse(stored);
  assert.deepEqual([approvals, selfApproval, Object.keys(schemas)], [2, true, ["*.port", "__proto__"]]);
  assert.deepEqual(schemas["*.port"], JSON.parse(schema));
  await sees(page, "2 required, authors count");
  await button(page, "Check current values").click();
  await sees(page, "All current values are valid.");

  await page.getByRole("link", { name: "All policies" }).click();
  await page.getByRole("region", { name: "Policies" }).getByRole("link", { name: "shop/prod" }).click();
  await button(page, "Delete").click();
  await submit(page, "Delete policy");
  await sees(page, "No policies yet");
});

test("a quota shows its use", async () => {
  await cluster.set("teams/search", { a: "1", b: "2", c: "3", d: "4" });
  const page = await cluster.open("quotas");
  await button(page, "New quota").click();
  await field(page, "Namespace").fill("teams/search ");
  await field(page, "Maximum entries").fill(" 5");
  for (const unclear of [MARKUP, "50", "1.000 KiB"]) {
    await field(page, "Maximum size").fill(unclear);
    await sees(page, "Enter a size like");
  }
  await field(page, "Maximum size").fill("1.5 MiB");
  await submit(page, "Save quota");
  assert.equal(await page.getByRole("meter", { name: "Entries of teams/search" }).getAttribute("aria-valuenow"), "80");
  await sees(page, "4 B of 1.5 MiB");
  await inspect(page);
  await button(page, "Edit teams/search").click();
  await field(page, "Maximum entries").fill("");
  await submit(page, "Save quota");
  const { maxEntries, maxBytes } = await cluster.api("GET quotas/teams%2Fsearch");
  assert.deepEqual([maxEntries, maxBytes], [undefined, 1536 * 1024]);
  await button(page, "Delete teams/search").click();
  await submit(page, "Delete quota");
  await sees(page, "No quotas yet");
});

test("a hook is created, tested, seen to fail, repaired and deleted", async (t) => {
  const messages = [];
  const receiver = http.createServer(async (request, response) => {
    messages.push({ headers: request.headers, body: await text(request) });
    response.writeHead(request.url === "/working" ? 204 : 500).end();
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  t.after(() => receiver.close().closeAllConnections());
  const origin = `http://127.0.0.1:${receiver.address().port}`;

  const page = await cluster.open("hooks");
  await button(page, "New hook").click();
  await field(page, "Name").fill("deploy ");
  await field(page, "URL").fill(`${origin}/creden tial`);
  await sees(page, "The URL has a space");
  await field(page, "URL").fill(`${origin}/credential`);
  await field(page, "Namespace").fill("web ");
  await field(page, "Include the events of what it inherits").check();
  await field(page, "Actions").fill(MARKUP);
  await button(page, "Save hook").click();
  await sees(page.getByRole("alert"), "<img");
  await inspect(page);
  await field(page, "Actions").fill("config.* ");
  await button(page, "Save hook").click();
  const secret = await takeSecret(page);
  await cluster.set("web", { colour: "green" });
  await eventually(async () => assert.ok((await cluster.api("GET hooks/deploy")).responses.length));
  await visit(page, "start");
  await page.getByRole("link", { name: "Hook deploy is failing" }).click();
  await sees(page.getByRole("region", { name: "Last deliveries" }), "HTTP 500");
  await sees(page, "failing");
  await sees(page, /Lag: [1-9]/);
  assert.ok(!(await page.content()).includes("/credential"));
  await inspect(page);

  await button(page, "Skip…").click();
  await submit(page, "Skip message");
  await sees(page, /^idle$/);
  await button(page, "Edit").click();
  await field(page, "URL").fill(`${origin}/working`);
  await submit(page, "Save hook");
  await page.route("**/test", (route) => route.abort(), { times: 1 });
  await button(page, "Send test").click();
  await sees(page, /^The node does not respond\.$/);
  await button(page, "Send test").click();
  await sees(page, "The test message was delivered: HTTP 204");
  const { headers, body } = messages.find(({ body }) => JSON.parse(body).type === "hook.test");
  const signature = createHmac("sha256", Buffer.from(secret.replace("whsec_", ""), "base64"));
  signature.update(`${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`);
  assert.equal(headers["webhook-signature"], `v1,${signature.digest("base64")}`);
  const { namespace, effective } = await cluster.api("GET hooks/deploy");
  assert.deepEqual([namespace, effective], ["web", true]);
  await button(page, "Delete").click();
  await submit(page, "Delete hook");
  await sees(page, "No hooks yet");
});

test("alarms, a learner and an unfinished upgrade come with what to do", async () => {
  const status = await cluster.api("GET cluster");
  status.alarms = [{ kind: "state-damaged", nodes: [2], detail: MARKUP }];
  status.warnings = [{ kind: "constructor", nodes: [], detail: "of a later version" }];
  status.warnings.push({ kind: "disk-full", nodes: [3], detail: "free some space" });
  status.formats = { level: 6, next: 7, waitsFor: ["node 4 runs 0.6.0"] };
  const replica = { ...status.nodes[0].groups[0], role: "learner", lag: 12_000 };
  status.nodes.push({ ...status.nodes[0], node: 4, voter: false, version: "0.6.0", groups: [replica] });
  const page = await cluster.open("quotas");
  await page.route("**/api/v1/cluster", (route) => route.fulfill({ json: status }));
  await visit(page, "cluster");
  const expected = [MARKUP, "repairs itself", "Of a later version", "Node 4 lags", "Upgrade the remaining nodes"];
  for (const text of [...expected, "Disk full (node 3)"]) await sees(page, text);
  await page.getByRole("cell", { name: "learner lag 12,000" }).waitFor();
  await inspect(page);
  // With two Raft groups, a hook has two positions.
  const hook = (name, revision) => ({ name, position: `1:9,${2 ** 40 + 1}:5`, responses: [{ revision, status: 500 }] });
  const items = [hook("skipped", "1:9"), hook("stuck", `${2 ** 40 + 1}:6`)];
  await page.route(/api\/v1\/hooks/, (route) => route.fulfill({ json: { items } }));
  await page.getByRole("link", { name: "Overview" }).click();
  await sees(page, "Hook stuck is failing");
  assert.equal(await page.getByText("Hook skipped").count(), 0);
  await sees(page.getByRole("region", { name: "Health" }), `Damaged store (node 2). ${MARKUP}`);
});

test("the picture follows a split and the loss of the leader", async () => {
  const page = await cluster.open("cluster");
  await sees(page, "All nodes respond");
  const roles = (group) =>
    page
      .getByRole("row", { name: `Group ${group}` })
      .locator("td b")
      .allTextContents();
  const showsLeaders = async () => {
    for (const { group, leader, state } of (await cluster.api("GET groups")).items) {
      assert.ok(leader && state === "active");
      assert.deepEqual(
        await roles(group),
        [1, 2, 3].map((node) => (node === leader ? "leader" : "voter")),
      );
    }
  };
  await eventually(showsLeaders);
  await cluster.api("POST groups", { take: ["teams/search"] });
  await page.getByRole("rowheader", { name: "Group 1 teams/search" }).waitFor();
  await eventually(showsLeaders);

  const killed = await cluster.killLeader();
  await sees(page, `Node ${killed} is unreachable`);
  await sees(page, "Groups 0, 1 cannot lose another voter");
  await eventually(showsLeaders);
  assert.equal(await page.getByRole("cell", { name: "voter down" }).count(), 2);
  await inspect(page);
  await visit(page, "start");
  await page.getByRole("link", { name: `Node ${killed} is unreachable` }).waitFor();
});

/** Fails if a value lacks a member of its schema in OpenAPI. A new member needs a field, and a place in these tests. */
async function assertComplete(values) {
  const { components } = await (await fetch(`${cluster.url}/openapi.json`)).json();
  for (const [name, value] of Object.entries(values)) {
    assert.deepEqual(Object.keys(value).sort(), Object.keys(components.schemas[name].properties).sort());
  }
}

async function assertStored(path, members) {
  const stored = await cluster.api(`GET ${path}`);
  assert.deepEqual(stored, { ...stored, ...members });
}

/** Edits the fields with these labels, and saves. */
async function editFields(page, action, values) {
  await button(page, "Edit").click();
  for (const [label, value] of Object.entries(values)) {
    if (typeof value === "boolean") await page.getByLabel(label).setChecked(value);
    else if (Array.isArray(value)) await field(page, label).selectOption(value);
    else await field(page, label).fill(value);
  }
  await submit(page, action);
  await page.reload();
}

test("every member of a policy can be edited and seen, and saving loses none", async () => {
  const stage = { percent: 5, bake: "1m", labels: { zone: "a" } };
  const rollout = { stages: [stage], principals: ["canary"], timeout: "7m", toleratePercent: 10 };
  const policy = {
    approvals: 2,
    selfApproval: true,
    schemas: { "*.port": { type: "integer" } },
    checkFormats: true,
    required: ["a, b", "db.url"],
    rollout,
    rolloutRequired: true,
    rolloutMinOutcomes: 30,
    rolloutAcceptUnchecked: true,
    spring: false,
  };
  await assertComplete({ SetPolicyRequest: policy, Rollout: rollout, RolloutStage: stage });
  await cluster.api("PUT policies/whole", { schemas: { port: { type: "integer" } } });
  const page = await cluster.open("policies?prefix=whole");
  await editFields(page, "Save policy", {
    Approvals: "2",
    "The approval of an author": true,
    "Default stages": "5%:1m:zone=a",
    "Require these stages": true,
    "Accept canaries that check nothing": true,
    "No application reads this with Spring": true,
    "Principals of canaries": "canary",
    Timeout: "7m",
    "Tolerated share": "10%",
    "Minimum outcomes": "30",
    "Required keys": "a, b\n db.url \n",
    "Check formats": true,
    "Key pattern 1": "*.port",
  });
  await assertStored("policies/whole", policy);
  for (const text of ["2 required, authors count", "are required", "zone=a", /canary.*7m.*10%.*30/])
    await sees(page, text);
  for (const text of ["db.url", "format refuses values", "*.port"]) await sees(page, text);
  await editFields(page, "Save policy", { "Minimum outcomes": "31" });
  await assertStored("policies/whole", { ...policy, rolloutMinOutcomes: 31 });

  await button(page, "Edit").click();
  await cluster.api("DELETE policies/whole");
  await button(page, "Save policy").click();
  await submit(page, "Overwrite policy");
  await assertStored("policies/whole", { ...policy, rolloutMinOutcomes: 31 });
  await page.reload();
  await editFields(page, "Save policy", { "Required keys": "", "Check formats": false });
  const { required, checkFormats } = await cluster.api("GET policies/whole");
  assert.ok(!required?.length && !checkFormats);
});

test("every member of a hook can be edited and seen, and saving loses none", async () => {
  const url = `${cluster.url}/receiver`;
  const hook = { url, namespace: "quiet", effective: true, actions: ["change.*"], format: "slack", values: true };
  await assertComplete({ SetHookRequest: hook });
  const { secret } = await cluster.api("PUT hooks/whole", { url: `${url}/old`, namespace: "other" });
  const page = await cluster.open("hooks?name=whole");
  await editFields(page, "Save hook", {
    URL: url,
    Namespace: "quiet",
    "what it inherits": true,
    Actions: "change.*",
    Format: ["slack"],
    "Send the values": true,
  });
  await sees(page, /change.\* in quiet and what it inherits go to .* as text for Slack, with values/);
  await editFields(page, "Save hook", {});
  await button(page, "Rotate…").click();
  await button(page, "Rotate secret").click();
  assert.notEqual(await takeSecret(page), secret);
  await assertStored("hooks/whole", hook);
});
