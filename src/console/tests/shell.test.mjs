import assert from "node:assert/strict";
import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import { generate } from "../api/generate.mjs";
import { MARKUP, clusterForTests, eventually, inspect, OTHER_PREFIX } from "./harness.mjs";

/** An identity provider that signs in everybody as alice. Its token endpoint has an origin of its own. */
async function startProvider() {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const provider = { refuses: false, renewals: 0 };
  const token = () => {
    const iat = Math.floor(Date.now() / 1000);
    const claims = { iss: provider.url, aud: "confman", sub: "alice", groups: ["ops"], iat, exp: iat + 3600 };
    const encoded = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");
    const signed = [{ alg: "EdDSA", kid: "1" }, claims].map(encoded).join(".");
    return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString("base64url")}`;
  };
  const serve = async (request, response) => {
    const url = new URL(request.url, provider.url);
    const json = (body) => response.writeHead(200, { "access-control-allow-origin": "*" }).end(JSON.stringify(body));
    if (url.pathname === "/keys") return json({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "1" }] });
    if (url.pathname === "/authorize") {
      const asked = (provider.asked = Object.fromEntries(url.searchParams));
      const result = provider.refuses ? { error: "access_denied", error_description: MARKUP } : { code: "c" };
      const query = new URLSearchParams({ ...result, state: asked.state, session_state: "s", iss: provider.url });
      return response.writeHead(302, { location: `${asked.redirect_uri}?${query}` }).end();
    }
    if (url.pathname === "/token") {
      const form = new URLSearchParams(await text(request));
      const challenge = createHash("sha256")
        .update(form.get("code_verifier") ?? "")
        .digest("base64url");
      const isRenewal = form.get("refresh_token") === `again-${provider.renewals}`;
      provider.renewals += Number(isRenewal);
      if (!isRenewal && challenge !== provider.asked.code_challenge) return response.writeHead(400).end();
      return json({ access_token: "opaque", id_token: token(), refresh_token: `again-${provider.renewals}` });
    }
    const [authorization_endpoint, jwks_uri] = [`${provider.url}/authorize`, `${provider.url}/keys`];
    json({ issuer: provider.url, authorization_endpoint, jwks_uri, token_endpoint: `${provider.other}/token` });
  };
  for (const name of ["url", "other"]) {
    const server = http.createServer(serve).listen(0, "127.0.0.1");
    await once(server, "listening");
    provider[name] = `http://127.0.0.1:${server.address().port}`;
    after(() => server.close().closeAllConnections());
  }
  return provider;
}

const provider = await startProvider();
const cluster = await clusterForTests({
  settings: `
[auth.oidc]
sendAudience = "on"
issuer = "${provider.url}"
audience = "confman"
clientId = "console"
[[auth.oidc.grants]]
claim = "groups"
value = "ops"
role = "writer"
`,
});
await cluster.set("shop/prod", { "db.host": "db.prod.example.org", banner: MARKUP });
await cluster.set("shop/staging", { "db.host": "db.staging.example.org" });

async function newTab(page, url = `${cluster.url}/ui#/quotas`) {
  const tab = await page.context().newPage();
  await tab.goto(url);
  return tab;
}

test("the types are those of the OpenAPI document", async () => {
  assert.equal(readFileSync(new URL("../api/schema.ts", import.meta.url), "utf8"), await generate(cluster.url));
});

test("the first screen is small, and loads the editor only on demand", async () => {
  const page = await cluster.open("entries?ns=shop/prod");
  await page.getByText("db.prod.example.org").waitFor();
  const names = await page.evaluate(() => performance.getEntriesByType("resource").map(({ name }) => name));
  let bytes = 0;
  for (const url of [`${cluster.url}/ui`, ...names.filter((name) => !name.includes("/api/"))]) {
    bytes += gzipSync(await (await fetch(url)).arrayBuffer()).length;
  }
  assert.ok(bytes > 20_000 && bytes < 100_000, `${bytes} bytes`);
  const asset = `${cluster.nodes[0].url}/ui/app.js`;
  const { headers } = await fetch(asset);
  assert.equal(headers.get("content-encoding"), "gzip");
  assert.equal((await fetch(asset, { headers: { "if-none-match": headers.get("etag") } })).status, 304);
  const policy = (await fetch(`${cluster.url}/ui`)).headers.get("content-security-policy");
  assert.ok(policy.includes("frame-ancestors 'none'") && !policy.includes("unsafe"), policy);
  assert.match(await (await fetch(`${cluster.url}/ui/licences.txt`)).text(), /^preact .*\(MIT\)$/m);
});

test("the screens for admins load on demand, and a failed load can be retried", async () => {
  const page = await cluster.open("entries?ns=shop/prod");
  await page.getByText("db.prod.example.org").waitFor();
  await page.route("**/admin.js*", (route) => route.abort(), { times: 1 });
  await page.getByRole("link", { name: "API keys" }).click();
  await page.getByText("The screen could not be loaded from the node.").waitFor();
  await page.getByRole("button", { name: "Try again" }).click();
  await page.getByRole("button", { name: "New key" }).waitFor();
  assert.deepEqual(cluster.faults.splice(0), ["Failed to load resource: net::ERR_FAILED"]);
});

test("an API key signs in, and a revoked one is replaced without losing the page", async () => {
  const [key, next] = [
    await cluster.key("bob", ["reader:shop"]),
    await cluster.key("b2", ["reader"], { principal: "bob" }),
  ];
  const page = await cluster.open("", { key: null });
  for (const path of ["/", "/ui/"]) {
    await page.goto(cluster.url + path);
    await page.getByLabel("API key").waitFor();
    assert.equal(new URL(page.url()).pathname, "/tools/confman/ui");
  }
  const signIn = async (secret) => {
    await page.getByLabel("API key", { exact: true }).fill(secret);
    await page.keyboard.press("Enter");
  };
  await signIn("wrong");
  await page.getByText("Invalid API key.").waitFor();
  await inspect(page);
  await signIn(` export CONFMAN_KEY="${key}" `);
  await page.getByRole("button", { name: "New namespace" }).click({ force: true });
  await page.getByText("Requires the role writer.").first().waitFor();
  const prod = page.getByRole("tree").getByText("prod", { exact: true });
  await prod.waitFor();
  await cluster.api("DELETE keys/bob");
  // A periodic request may be refused first. Then the dialog already covers the tree.
  await prod.dispatchEvent("click");
  await page.getByRole("dialog", { name: "Sign in again" }).waitFor();
  await signIn(next);
  await page.getByText("db.prod.example.org").waitFor();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByLabel("API key", { exact: true }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length + localStorage.length), 0);
});

test("a new tab gets the sign-in of its cluster, and signing out ends all tabs", async () => {
  const [key, otherKey] = [await cluster.key("carol", ["admin"]), await cluster.key("dave", ["reader"])];
  const isSignedIn = (tab, who) => tab.getByRole("banner").getByText(who).waitFor();
  const form = (tab) => tab.getByLabel("API key", { exact: true });
  const page = await cluster.open("keys", { key });
  await isSignedIn(page, "carol");
  const other = await newTab(page, new URL(`${OTHER_PREFIX}/ui#/quotas`, cluster.url).href);
  await form(other).fill(otherKey);
  await form(other).press("Enter");
  const [tab, away] = [await newTab(page), await newTab(page)];
  for (const it of [tab, away]) await isSignedIn(it, "carol");
  assert.deepEqual(await page.context().storageState({ indexedDB: true }), { cookies: [], origins: [] });
  await away.goto("about:blank");

  await page.getByRole("button", { name: "Rotate carol" }).click();
  await page.getByRole("button", { name: "Rotate key" }).click();
  const rotated = await page.getByRole("dialog").locator("pre").textContent();
  await tab.waitForFunction((secret) => JSON.stringify(sessionStorage).includes(secret), rotated);
  await tab.getByRole("button", { name: "Sign out" }).click();
  await form(page).waitFor();
  await away.goBack();
  for (const it of [page, tab, away]) {
    await form(it).waitFor();
    assert.equal(await it.evaluate(() => sessionStorage.length), 0);
  }
  await other.reload();
  await isSignedIn(other, "dave");
  await form(page).fill(key);
  await form(page).press("Enter");
  await isSignedIn(tab, "carol");
});

test("the identity provider signs in with PKCE, and one tab renews the token for all", async () => {
  for (const { url } of cluster.nodes) {
    const policy = async () => (await fetch(`${url}/ui`)).headers.get("content-security-policy");
    await eventually(async () => assert.ok((await policy()).includes(provider.other)));
  }
  const page = await cluster.open("entries?ns=shop/staging", { key: null });
  const button = page.getByRole("button", { name: "Sign in with 127.0.0.1" });
  provider.refuses = true;
  await button.click();
  await page.getByText(MARKUP).waitFor();
  await inspect(page);
  provider.refuses = false;
  await button.click();
  await page.getByText("db.staging.example.org").waitFor();
  await page.getByText("oidc:alice").waitFor();
  assert.equal(page.url(), `${cluster.url}/ui#/entries?ns=shop/staging`);
  assert.deepEqual([provider.asked.client_id, provider.asked.scope], ["console", "openid profile email"]);
  assert.equal(provider.asked.audience, "confman");
  const tab = await newTab(page);
  await tab.getByText("oidc:alice").waitFor();
  await page.clock.setFixedTime(Date.now() + 40 * 60_000);
  for (const it of [page, tab]) await it.waitForFunction(() => JSON.stringify(sessionStorage).includes("again-1"));
  assert.equal(provider.renewals, 1);

  const other = await cluster.open("", { key: null });
  await other.goto(`${cluster.url}/ui?code=c&state=${provider.asked.state}`);
  await other.getByText("This sign-in did not begin in this tab.").waitFor();
});

test("the tree and the search work by keyboard, and Back returns", async () => {
  const page = await cluster.open("start");
  await page.waitForURL(`${cluster.url}/ui#/start`);
  await page.getByRole("treeitem", { name: "staging" }).waitFor();
  await page.getByRole("tree").focus();
  for (const key of ["End", "Enter"]) await page.keyboard.press(key);
  await page.getByRole("heading", { name: "shop/staging" }).waitFor();
  for (const key of ["ArrowLeft", "ArrowLeft"]) await page.keyboard.press(key);
  await page.getByRole("treeitem", { name: "staging" }).waitFor({ state: "detached" });

  await page.keyboard.press("/");
  await page.getByRole("combobox", { name: "Namespace, key or value" }).fill("ONERROR");
  await page.getByRole("option", { name: /banner.*onerror/ }).waitFor();
  await inspect(page);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "shop/prod" }).waitFor();
  assert.equal(page.url(), `${cluster.url}/ui#/entries?ns=shop/prod&key=banner`);
  await page.goBack();
  await page.getByRole("heading", { name: "shop/staging" }).waitFor();

  await page.keyboard.press("Control+k");
  await page.getByRole("combobox", { name: "Namespace, key or value" }).fill("nowhere");
  await page.getByText("Nothing found.").waitFor();
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: "New namespace" }).click();
  await page.getByLabel("Name", { exact: true }).fill("shop/prod");
  await page.getByLabel("Description").fill(MARKUP);
  await page.keyboard.press("Control+Enter");
  await page.getByText("shop/prod exists already.", { exact: false }).waitFor();
  await page.getByLabel("Name", { exact: true }).fill("shop/dev");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("treeitem", { name: "dev", selected: true }).waitFor();
  assert.equal((await cluster.api("GET namespaces/shop/dev/-")).description, MARKUP);
  await cluster.set("billing", { currency: "EUR" });
  await page.getByRole("treeitem", { name: "billing" }).waitFor();
  await inspect(page);
});
