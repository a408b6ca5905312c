// Signing in at the identity provider: the authorization code flow with PKCE (RFC 7636).

import { base, get, randomId, type Schemas, sleep } from "../api/client";
import { type Provider, type Renewal, SCOPE, signIn } from "../api/credential";
import { signInAll } from "./tabs";

/** What the page needs when the provider sends the user back. */
interface Attempt {
  provider: Provider;
  tokenEndpoint: string;
  state: string;
  verifier: string;
  hash: string;
}

const ATTEMPT = `${SCOPE}attempt`;
const REDIRECT_URI = `${base}ui`;
/** The time between two attempts to renew one token. */
const RETRY_MS = 20_000;

export async function identityProvider(signal: AbortSignal): Promise<Provider | null> {
  const { identityProvider: provider, sendAudience } = await get<Schemas["SignIn"]>("sign-in", {}, signal);
  return provider ? { ...provider, sendAudience: sendAudience ?? false } : null;
}

async function ask(url: string, form?: Record<string, string>): Promise<Record<string, string | undefined>> {
  const response = await fetch(url, form && { method: "POST", body: new URLSearchParams(form) }).catch(() => {
    throw new Error(`The identity provider does not respond at ${url}, or does not allow ${location.origin}.`);
  });
  const body = (await response.json().catch(() => ({}))) as Record<string, string>;
  if (!response.ok) throw refusal(body.error_description ?? body.error ?? String(response.status));
  return body;
}

function refusal(why: string): Error {
  return new Error(`The identity provider has refused the sign-in: ${why}`);
}

export async function beginSignIn(provider: Provider): Promise<void> {
  if (!isSecureContext) throw new Error("Signing in at an identity provider requires HTTPS.");
  const found = await ask(`${provider.issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
  const { issuer, authorization_endpoint: page = "", token_endpoint: tokenEndpoint } = found;
  if (issuer !== provider.issuer || !/^https?:/.test(page) || !tokenEndpoint) {
    throw new Error(`The discovery document of ${provider.issuer} has another issuer, or lacks an endpoint.`);
  }
  const attempt = {
    provider,
    tokenEndpoint,
    state: randomId(),
    verifier: randomId() + randomId(),
    hash: location.hash,
  };
  sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier)));
  const url = new URL(page);
  const parameters = {
    response_type: "code",
    client_id: provider.clientId,
    redirect_uri: REDIRECT_URI,
    scope: provider.scope,
    state: attempt.state,
    code_challenge: btoa(String.fromCharCode(...digest))
      .replaceAll("+", "-")
      .replaceAll("/", "_")
      .replace("=", ""),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  if (provider.sendAudience) url.searchParams.set("audience", provider.audience);
  location.assign(url);
}

/** If the provider has sent the user back, gets the token. */
export async function finishSignIn(): Promise<void> {
  const params = new URLSearchParams(location.search);
  const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT) ?? "null") as Attempt | null;
  if (!params.has("state")) return;
  sessionStorage.removeItem(ATTEMPT);
  history.replaceState(null, "", REDIRECT_URI + (attempt?.hash ?? ""));
  if (attempt?.state !== params.get("state")) throw new Error("This sign-in did not begin in this tab. Try again.");
  if (params.has("iss") && params.get("iss") !== attempt.provider.issuer) throw refusal("the issuer differs");
  const code = params.get("code");
  if (code === null) throw refusal(params.get("error_description") ?? params.get("error") ?? "no code");
  await getToken(attempt, {
    grant_type: "authorization_code",
    code,
    code_verifier: attempt.verifier,
    redirect_uri: REDIRECT_URI,
  });
}

/** The claims of a JWT, unverified. The cluster verifies them. */
function claims(token = ""): { aud?: string | string[]; exp?: number; iat?: number } {
  try {
    return JSON.parse(atob(token.split(".")[1]?.replaceAll("-", "+").replaceAll("_", "/") ?? "")) as object;
  } catch {
    return {};
  }
}

async function getToken(from: Attempt | Renewal, form: Record<string, string>): Promise<void> {
  const [{ provider, tokenEndpoint }, before] = [from, signIn.get()];
  const tokens = await ask(tokenEndpoint, { ...form, client_id: provider.clientId });
  // The user has signed out in the meantime.
  if (signIn.get() !== before) return;
  // Some providers issue access tokens only for their own services.
  const token = [tokens.access_token, tokens.id_token].find((it) =>
    [claims(it).aud].flat().includes(provider.audience),
  );
  if (!token) {
    const others = new Set([tokens.access_token, tokens.id_token].flatMap((it) => claims(it).aud ?? []));
    throw new Error(
      `The identity provider has issued no token for the audience ${provider.audience}. ` +
        `Its tokens are for: ${[...others].join(", ") || "no audience"}. Check the setting auth.oidc.audience.`,
    );
  }
  const { exp = 0, iat = Date.now() / 1000 } = claims(token);
  const refresh = tokens.refresh_token ?? form.refresh_token;
  const due = Date.now() + (exp - iat) * 500;
  signInAll(token, refresh ? { provider, tokenEndpoint, token: refresh, due } : undefined);
}

/** Gets a new token after half the life of the old one. If that fails until it expires, the user signs in again. */
export async function renewIfDue(): Promise<void> {
  const { id, version, renewal } = signIn.get() ?? {};
  if (!renewal || renewal.due > Date.now()) return;
  // A provider may accept a refresh token only once. One tab spends it, and the others get the result from that tab.
  if (!(await claim(`${SCOPE}renewal ${id} ${version}`))) return;
  await getToken(renewal, { grant_type: "refresh_token", refresh_token: renewal.token }).catch(() => undefined);
}

/** True for one caller in all tabs, and then for none until it is time to retry. */
function claim(name: string): Promise<boolean> {
  return new Promise((resolve) => {
    void navigator.locks.request(name, { ifAvailable: true }, async (lock) => {
      resolve(lock !== null);
      if (lock) await sleep(RETRY_MS);
    });
  });
}
