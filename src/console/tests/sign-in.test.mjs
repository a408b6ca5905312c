// `confman login --sso` and the console, at a real identity provider.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, statSync, writeFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { afterEach, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { BINARY, clusterForTests, eventually } from "./harness.mjs";
import { CLIENT_ID, startProvider, visit } from "./provider.mjs";

const provider = await startProvider();
const cluster = await clusterForTests({
  settings: `
[auth.oidc]
issuer = "${provider.url}"
audience = "${CLIENT_ID}"
clientId = "${CLIENT_ID}"
grantClaims = ["groups"]
`,
});
for (const [value, grant] of [
  ["payments", { role: "writer", prefix: "payments" }],
  ["admins", { role: "admin" }],
])
  await cluster.api(`PUT grants/${value}`, { claim: "groups", value, grants: [grant] });
await cluster.set("payments", { limit: "100" });
const ADDRESS = cluster.nodes[0].url;
const ANN = "Ann Lee (oidc:ann)";

/** The commands that the current test has started. */
const commands = [];

function assertNoToken(text) {
  for (const token of provider.issued) assert.ok(!text.includes(token), `a token is in: ${text.slice(0, 2000)}`);
}

afterEach(async () => {
  for (const command of commands.splice(0)) {
    command.process.kill();
    await command.ended;
    assertNoToken(command.stderr + (command.line === "token" ? "" : command.stdout));
  }
  provider.switches = {};
});

/** The home folder of a person. */
class Home {
  folder = mkdtempSync(join(cluster.folder, "home-"));
  profiles = join(this.folder, ".config/confman/profiles.toml");
  tokens = join(this.folder, ".config/confman/tokens.toml");
  env = { PATH: process.env.PATH, HOME: this.folder, BROWSER: "no-such-browser", CONFMAN_TIMEOUT: "60s" };

  start(line, env = {}) {
    const options = { cwd: this.folder, env: { ...this.env, ...env }, stdio: ["ignore", "pipe", "pipe"] };
    const command = { line, process: spawn(BINARY, line.split(" "), options), stdout: "", stderr: "" };
    for (const name of ["stdout", "stderr"]) command.process[name].on("data", (data) => (command[name] += data));
    command.ended = once(command.process, "close").then(([code]) => Object.assign(command, { code }));
    commands.push(command);
    return command;
  }

  async run(line, env) {
    return (await exits(this.start(line, env), 0)).stdout;
  }

  /** Starts a sign-in, and waits for the URL that it prints. */
  async begin(options = "") {
    const command = this.start(`login work --sso --address ${ADDRESS} ${options}`.trim());
    return Object.assign(command, { url: (await prints(command, "stderr", /^ {2}(http\S+)\n/m))[1] });
  }

  /** `alter` changes the URL with which the browser returns. */
  async signIn(user, { options, refuses, alter } = {}) {
    const command = await this.begin(options);
    const back = await visit(command.url, user, { refuses });
    await alter?.(back.searchParams);
    if (back) await fetch(back);
    return command.ended;
  }

  edit(file, pattern, replacement) {
    assert.match(readFileSync(file, "utf8"), pattern);
    writeFileSync(file, readFileSync(file, "utf8").replace(pattern, replacement));
  }

  /** Makes the commands believe that the token is due for renewal, or has also expired. */
  age({ isExpired }) {
    this.edit(this.tokens, isExpired ? /(renew|expires)_at_s = \d+/g : /(renew)_at_s = \d+/g, "$1_at_s = 1");
  }

  refreshToken() {
    return readFileSync(this.tokens, "utf8").match(/refresh_token = "(.*)"/)[1];
  }

  async savesNothing(command, code, pattern) {
    await exits(await command, code, pattern);
    assert.deepEqual([this.profiles, this.tokens].filter(existsSync), []);
  }
}

async function signedIn(user) {
  const home = new Home();
  await exits(await home.signIn(user), 0);
  return home;
}

async function exits(command, code, pattern = /^/) {
  await command.ended;
  assert.equal(command.code, code, `${command.line}: ${command.stderr}`);
  assert.match(command.stderr, pattern);
  return command;
}

function prints(command, stream, pattern) {
  return eventually(() => command[stream].match(pattern) ?? assert.fail(`no ${pattern} after: ${command.stderr}`));
}

async function revoke(token) {
  const body = new URLSearchParams({ client_id: CLIENT_ID, token });
  assert.ok((await fetch(`${provider.url}/token/revocation`, { method: "POST", body })).ok);
}

async function knowsName(node, principal) {
  const headers = { authorization: `Bearer ${cluster.adminKey}`, "content-type": "application/json" };
  const body = JSON.stringify({ principals: [principal] });
  const { names } = await (await fetch(`${node}/api/v1/names`, { method: "POST", headers, body })).json();
  assert.ok(principal in names, `${node} has no name for ${principal}`);
}

async function signInAtConsole(user) {
  const page = await cluster.open("entries?ns=payments", { key: null });
  await page.getByRole("button", { name: "Sign in with 127.0.0.1" }).click();
  await page.getByPlaceholder("Enter any login").fill(user);
  await page.getByPlaceholder("and password").fill("any");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
  return page;
}

test("the console and both flows of the command sign in as the same principal", async () => {
  const page = await signInAtConsole("ann");
  await page.getByRole("banner").getByText(ANN).waitFor();

  const [laptop, server] = [new Home(), new Home()];
  laptop.env.BROWSER = join(laptop.folder, "a browser");
  writeFileSync(laptop.env.BROWSER, `#!/bin/sh\nprintf %s "$1" > opened\n`, { mode: 0o700 });
  const login = await laptop.begin();
  await eventually(() => assert.equal(readFileSync(join(laptop.folder, "opened"), "utf8"), login.url));
  await page.goto(login.url);
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByText("You can close this tab").waitFor();
  await exits(login, 0, /signed in as Ann Lee \(oidc:ann\)/);
  await exits(await server.signIn("ann", { options: "--device" }), 0, /Your code is [A-Z]{4}-[A-Z]{4}/);

  for (const home of [laptop, server]) {
    assert.equal(JSON.parse(await home.run("whoami -o json")).principal, "oidc:ann");
    assert.equal(statSync(home.tokens).mode & 0o777, 0o600);
    const profiles = `current = "work"\n\n[profiles.work]\naddresses = ["${ADDRESS}"]\n`;
    assert.equal(readFileSync(home.profiles, "utf8"), profiles);
  }
  assert.equal((await cluster.api("GET me", undefined, (await server.run("token")).trim())).principal, "oidc:ann");
});

test("the console and the commands show an author by name and principal", async () => {
  const home = await signedIn("ann");
  await home.run("set payments owner ann");
  assert.ok((await home.run("recent")).includes(ANN));
  for (const { url } of cluster.nodes) await eventually(() => knowsName(url, "oidc:ann"));

  const page = await cluster.open("start");
  for (const screen of ["start", "entries?ns=payments", "history?ns=payments", "audit"]) {
    await page.goto(`${cluster.url}/ui#/${screen}`);
    await page.reload();
    await page.getByRole("main").getByText(ANN).first().waitFor();
  }
  await page.route("**/api/v1/names", (route) => route.fulfill({ status: 503 }));
  await Promise.all([page.waitForResponse("**/api/v1/names"), page.reload()]);
  await page.getByRole("cell", { name: "oidc:ann", exact: true }).first().waitFor();
  assert.equal(await page.getByRole("alert").count(), 0);
});

test("the console tells a person without grants why the sign-in is refused", async () => {
  const page = await signInAtConsole("nobody");
  await page.getByRole("alert").getByText("oidc:nobody has no grants").waitFor();
});

test("eight commands at once spend the refresh token once", async () => {
  const home = await signedIn("ann");
  for (const isExpired of [true, false]) {
    const before = provider.renewals;
    home.age({ isExpired });
    const values = await Promise.all(Array.from({ length: 8 }, () => home.run("get payments limit")));
    assert.deepEqual([values, provider.renewals - before], [Array(8).fill("100"), 1]);
  }
});

test("a token that the cluster refuses is renewed, also for commands with requests of their own", async () => {
  const home = await signedIn("root");
  for (const line of ["set payments note hello", "backup saved", "debug report.tar.gz"]) {
    const before = provider.renewals;
    home.edit(home.tokens, /(jwt = ".*\.)[^.]*"/, `$1${"A".repeat(342)}"`);
    await home.run(line);
    assert.equal(provider.renewals, before + 1, line);
  }
  home.age({ isExpired: true });
  // On a busy machine, no request may end within a short measurement.
  let durationMs = 100;
  await eventually(() => home.run(`bench --warmup 10ms --duration ${(durationMs *= 2)}ms --keys 1`));
  assertNoToken(gunzipSync(readFileSync(join(home.folder, "report.tar.gz"))).toString());
  assert.match(await home.run("run --namespace payments -- env"), /^LIMIT=100$/m);
});

test("watches renew their token, outlast the provider, and continue after a new sign-in", async () => {
  provider.switches.lifetimeS = 2;
  const home = await signedIn("ann");
  let step = 0;
  const advance = () => cluster.set("payments/shop", { step: `step-${++step}` });
  await advance();
  writeFileSync(join(home.folder, "app"), `#!/bin/sh\nenv\nexec sleep 600\n`, { mode: 0o700 });
  const run = home.start("run --namespace payments/shop --watch -- ./app");
  await prints(run, "stdout", /STEP=step-1$/m);
  home.start("render --namespace payments/shop --watch --format json --out shop.json");
  const rendersStep = () =>
    eventually(() => assert.equal(JSON.parse(readFileSync(join(home.folder, "shop.json"))).step, `step-${step}`));
  await rendersStep();
  /** A change ends the long polls, so that the commands need their token again. */
  const advanceUntil = (check) => eventually(() => advance().then(check));
  // With a short timeout, it reports an outage soon. On a busy machine, it may need several starts.
  let watch;
  await advanceUntil(() => {
    if (!watch || watch.code) watch = home.start("watch payments/shop --timeout 1s");
    assert.match(watch.stdout, /step-/);
  });
  const allFollow = async () => {
    await advance();
    await rendersStep();
    for (const command of [run, watch]) await prints(command, "stdout", new RegExp(`step-${step}$`, "m"));
  };
  const before = provider.renewals;
  await advanceUntil(() => assert.ok(provider.renewals > before));
  await allFollow();

  provider.switches.isDown = true;
  await advanceUntil(() => assert.match(watch.stderr, /waiting to resume.*the identity provider is unavailable/));
  provider.switches.isDown = false;
  await allFollow();

  await home.run("logout");
  await advanceUntil(() => assert.match(run.stderr, /has ended: run `confman login work --sso`/));
  await exits(watch, 3, /has ended: run `confman login work --sso`\n$/);
  await exits(await home.signIn("ann"), 0);
  await advance();
  await prints(run, "stdout", new RegExp(`step-${step}$`, "m"));
  await rendersStep();
});

test("a provider that is down fails a command only after the token has expired", async () => {
  const home = await signedIn("ann");
  provider.switches.isDown = true;
  home.age({ isExpired: false });
  await home.run("run --namespace payments --cache cache -- true");
  home.age({ isExpired: true });
  const isDown = /the identity provider is unavailable[^]*can reach the provider/;
  await exits(home.start("token"), 4, isDown);
  await exits(home.start("get payments limit --timeout 100ms"), 4, isDown);
  await exits(home.start("run --namespace payments --cache cache --timeout 100ms -- true"), 0, /cache/);
  provider.switches.isDown = false;
  assert.equal(await home.run("get payments limit"), "100");
});

test("a sign-in that has ended says how to repeat it", async () => {
  const home = await signedIn("ann");
  await revoke(home.refreshToken());
  home.age({ isExpired: true });
  await exits(home.start("get payments limit"), 3, /has ended \(invalid_grant.*: run `confman login work --sso`/);
  await exits(home.start("login work"), 3, /has ended: run `confman login work --sso`/);

  provider.switches.withholdsRefreshToken = true;
  const again = home.start("login work --sso");
  await fetch(await visit((await prints(again, "stderr", /^ {2}(http\S+)\n/m))[1], "ann"));
  await exits(again, 0, /no refresh token, so this sign-in ends in 1h/);
  home.age({ isExpired: false });
  await home.run("token");
  home.age({ isExpired: true });
  await exits(home.start("token"), 3, /has ended: run `confman login work --sso`/);
});

test("login switches between profiles, and logout revokes the refresh token", async () => {
  const home = await signedIn("ann");
  await home.run(`login admin --address ${ADDRESS}`, { CONFMAN_KEY: cluster.adminKey });
  await exits(home.start("token"), 2, /the profile admin has an API key/);
  await exits(home.start("login work"), 0, /signed in as Ann Lee \(oidc:ann\)/);
  const token = home.refreshToken();
  assert.ok(await provider.oidc.RefreshToken.find(token));
  await exits(home.start("logout"), 0, /^$/);
  assert.equal(await provider.oidc.RefreshToken.find(token), undefined);
  assertNoToken(readFileSync(home.tokens, "utf8"));

  await exits(await home.signIn("nobody"), 0, /warning: .*oidc:nobody/);
  provider.switches.isDown = true;
  await exits(home.start("logout"), 0, /removed here, but not revoked: the identity provider is unavailable/);
  assertNoToken(readFileSync(home.tokens, "utf8"));
});

test("tokens do not follow a profile to other addresses", async () => {
  const home = await signedIn("ann");
  home.edit(home.profiles, /http:[^"]*/, cluster.nodes[1].url);
  for (const line of ["get payments limit", "token"]) await exits(home.start(line), 3, /confman login work --sso/);
});

test("a sign-in that fails says why, and saves nothing", async () => {
  const home = new Home();
  const fails = (pattern, how) => home.savesNothing(home.signIn("ann", how), 3, pattern);
  await fails(/wrong state/, { alter: (query) => query.set("state", "other") });
  await fails(/another issuer: evil\\u\{1b\}\[2J\n/, { alter: (query) => query.set("iss", "evil\x1b[2J") });
  await fails(/without the issuer/, { alter: (query) => query.delete("iss") });
  await fails(/refused the sign-in: access_denied/, { refuses: true });
  await fails(/refused the sign-in: access_denied/, { refuses: true, options: "--device" });

  provider.switches = { codeLifetimeS: 1 };
  const expire = (query) =>
    eventually(async () => assert.ok(!(await provider.oidc.AuthorizationCode.find(query.get("code")))));
  await Promise.all([
    fails(/refused the sign-in: invalid_grant/, { alter: expire }),
    home.savesNothing(home.begin("--device"), 3, /the code has expired/),
  ]);

  provider.switches = { alterTokens: (body) => (body.id_token = body.id_token.replace(/[^.]*$/, "A".repeat(342))) };
  await fails(/401 unauthorized[^]*Nothing was saved/);
  provider.switches = { alterTokens: (body) => (body.id_token = `e30.${btoa('{"aud":"other"}')}.e30`) };
  await fails(/the ID token is for other\n.*auth\.oidc\.audience/);
  provider.switches = { isDown: true };
  await home.savesNothing(home.start(`login --sso --address ${ADDRESS}`), 4, /the identity provider is unavailable/);
});

test("the provider is trusted by the system or by --ca, and gets no client certificate", async (t) => {
  const home = new Home();
  for (const folder of ["own", "other"])
    await home.run(`tls new --authority ${folder} --host host+127.0.0.1 --client me`);
  const [cert, key] = ["pem", "key"].map((kind) => readFileSync(join(home.folder, `own/host.${kind}`)));
  const certificates = [];
  const impostor = https.createServer(
    { cert, key, requestCert: true, rejectUnauthorized: false },
    (request, response) => {
      certificates.push(request.socket.getPeerCertificate().subject);
      response.end(JSON.stringify({ issuer: "https://other.test", token_endpoint: "https://other.test/token" }));
    },
  );
  const node = http.createServer((_, response) => {
    const issuer = `https://127.0.0.1:${impostor.address().port}`;
    response.end(JSON.stringify({ identityProvider: { issuer, audience: "a", clientId: "a", scope: "openid" } }));
  });
  for (const server of [impostor, node]) {
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
  }
  const client = "--client-cert own/me.pem --client-key own/me.key";
  const login = (ca, env) =>
    home.start(`login --sso --address 127.0.0.1:${node.address().port} ${client} --ca ${ca}/authority.pem`, env);
  const wrongIssuer = /names another issuer: https:\/\/other.test\n.*auth\.oidc\.issuer/;
  await home.savesNothing(login("other"), 4, /is signed by another authority[^]*--ca/);
  await home.savesNothing(login("own"), 3, wrongIssuer);
  await home.savesNothing(login("other", { SSL_CERT_FILE: "own/authority.pem" }), 3, wrongIssuer);
  assert.deepEqual(certificates, [undefined, undefined]);
});
