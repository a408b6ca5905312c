// The tabs of one console share their sign-in by messages, so that it needs no persistent storage.

import { randomId, sleep } from "../api/client";
import { clearTab, expired, keepSignIn, type Renewal, SCOPE, type SignIn, signIn } from "../api/credential";
import { stopGuards } from "../ui/route";

interface Offer {
  signIn: SignIn;
  /** When the user has last worked in the sending tab, in milliseconds since 1970. */
  usedAt: number;
  /** The secret that the sender had before. */
  replaces?: string;
}
type Message = "ask" | "sign-out" | Offer;

/** How long a new tab collects offers before it shows the form. A later offer still signs it in. */
const ASK_MS = 150;
/**
 * A tab that is unloaded or shows another site misses messages. It learns of a sign-out from a random mark in this
 * cookie, which ends with the browser. All ports of a host share their cookies.
 */
const COOKIE = `confman-signed-out-${location.port}=`;

const channel = new BroadcastChannel(`${SCOPE}tabs`);
const post = (message: Message): void => channel.postMessage(message);
let usedAt = 0;

function lastSignOut(): string | undefined {
  return document.cookie.split("; ").find((it) => it.startsWith(COOKIE));
}

function hasEnded(it: SignIn | null): boolean {
  const mark = lastSignOut();
  return it !== null && mark !== undefined && mark !== it.after;
}

/** Signs in this tab. The other tabs keep their principals. */
export function signInAlone(secret: string): void {
  keepSignIn({ id: randomId(), version: 0, secret, after: lastSignOut() });
}

/** Gives a secret to this tab, to those that share its sign-in, and to those that have none. */
export function signInAll(secret: string, renewal?: Renewal): void {
  const { id = randomId(), version = 0, secret: replaces } = signIn.get() ?? {};
  const next = { id, version: version + 1, secret, renewal, after: lastSignOut() };
  keepSignIn(next);
  post({ signIn: next, usedAt, replaces });
}

export function signOutAll(): void {
  document.cookie = `${COOKIE}${randomId()}; path=${location.pathname}; samesite=strict`;
  post("sign-out");
  leave();
}

function leave(): void {
  channel.onmessage = null;
  stopGuards();
  clearTab();
  // This also clears the memory of the page.
  location.reload();
}

function consider({ signIn: offered, replaces }: Offer): void {
  const own = signIn.get();
  const isNewer = !own || own.secret === replaces || (own.id === offered.id && own.version < offered.version);
  if (isNewer && !hasEnded(offered)) keepSignIn(offered);
}

/** Listens to the other tabs. Without a sign-in, it takes that of the tab that was used last. */
export async function joinTabs(): Promise<void> {
  if (hasEnded(signIn.get())) clearTab();
  addEventListener("pageshow", () => hasEnded(signIn.get()) && leave());
  for (const type of ["pointerdown", "keydown"]) addEventListener(type, () => (usedAt = Date.now()), true);
  const offers: Offer[] = [];
  let onOffer = (offer: Offer): void => void offers.push(offer);
  channel.onmessage = ({ data }: MessageEvent<Message>) => {
    const own = signIn.get();
    if (data === "sign-out") leave();
    else if (data !== "ask") onOffer(data);
    else if (own && !expired.get()) post({ signIn: own, usedAt });
  };
  post("ask");
  // Another tab may have spent the refresh token while this one was away.
  if (!signIn.get() || signIn.get()?.renewal) await sleep(ASK_MS);
  onOffer = consider;
  offers.sort((a, b) => b.usedAt - a.usedAt).forEach(consider);
}
