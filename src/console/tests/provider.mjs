// A real identity provider, the package oidc-provider, and a person who fills in its forms.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { after } from "node:test";
import Provider from "oidc-provider";

export const CLIENT_ID = "confman";
const HOUR_S = 3600;
/** Anybody else can sign in too, and is in no group. */
const GROUPS = { ann: ["payments"], root: ["admins"] };
const NAMES = { ann: "Ann Lee" };

/** Tests change the members of `switches`. `issued` has all tokens, and `renewals` counts the successful ones. */
export async function startProvider() {
  const server = http.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${server.address().port}`;
  const provider = { url, switches: {}, issued: [], renewals: 0 };
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });
  const codeLifetime = () => provider.switches.codeLifetimeS ?? HOUR_S;
  const lasting = ["AccessToken", "Grant", "Interaction", "RefreshToken", "Session"].map((name) => [name, HOUR_S]);
  provider.oidc = new Provider(url, {
    clients: [
      {
        client_id: CLIENT_ID,
        token_endpoint_auth_method: "none",
        // A native client may use any port of 127.0.0.1. A public one needs PKCE, and each refresh token works once.
        application_type: "native",
        redirect_uris: ["http://127.0.0.1/callback", "http://127.0.0.1/tools/confman/ui"],
        grant_types: ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"],
      },
    ],
    jwks: { keys: [key] },
    features: { deviceFlow: { enabled: true }, revocation: { enabled: true } },
    claims: { openid: ["sub", "groups"], profile: ["name"], email: ["email"] },
    conformIdTokenClaims: false,
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, name: NAMES[sub], groups: GROUPS[sub] ?? [] }) }),
    issueRefreshToken: () => !provider.switches.withholdsRefreshToken,
    clientBasedCORS: () => true,
    clockTolerance: 0,
    ttl: {
      ...Object.fromEntries(lasting),
      IdToken: () => provider.switches.lifetimeS ?? HOUR_S,
      AuthorizationCode: codeLifetime,
      DeviceCode: codeLifetime,
    },
  });
  provider.oidc.use(async (context, next) => {
    if (context.path === "/favicon.ico") return void (context.status = 204);
    await next();
    const { body, oidc } = context;
    // The pages would load a font from the internet.
    if (typeof body === "string") context.body = body.replace(/@import url\(.*?\);/g, "");
    // The default is 5 s.
    if (body?.device_code) body.interval = 1;
    if (!body?.id_token) return;
    provider.issued.push(...[body.id_token, body.access_token, body.refresh_token].filter(Boolean));
    provider.renewals += Number(oidc.params.grant_type === "refresh_token");
    provider.switches.alterTokens?.(body);
  });
  const serve = provider.oidc.callback();
  server.on("request", (request, response) =>
    provider.switches.isDown ? response.destroy() : serve(request, response),
  );
  return provider;
}

/**
 * Follows redirects and submits forms, like a browser of this user. With `refuses`, the user cancels. Returns the URL
 * to which the provider sends the browser back, or nothing after the last page of the device flow.
 */
export async function visit(start, user, { refuses = false } = {}) {
  const cookies = new Map();
  let [url, body] = [new URL(start), undefined];
  while (url.origin === new URL(start).origin) {
    const headers = { cookie: [...cookies.values()].join("; ") };
    const response = await fetch(url, { method: body ? "POST" : "GET", body, headers, redirect: "manual" });
    for (const cookie of response.headers.getSetCookie()) cookies.set(cookie.split("=")[0], cookie.split(";")[0]);
    const page = await response.text();
    assert.ok(response.status < 400, page);
    const action = page.match(/<form[^>]* action="(.*?)"/)?.[1];
    const next = response.headers.get("location") ?? (refuses && page.match(/href="([^"]*\/abort)"/)?.[1]);
    if (!next && (!action || page.includes("was interrupted"))) return;
    const hidden = [...page.matchAll(/type="hidden" name="(.*?)" value="(.*?)"/g)].map((match) => match.slice(1));
    body = next ? undefined : new URLSearchParams([...hidden, ["login", user], ["password", "any"]]);
    url = new URL(next || action, url);
  }
  return url;
}
