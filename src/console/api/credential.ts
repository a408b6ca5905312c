// The sign-in of this tab. It ends with the tab.

import { Store } from "../ui/store";
import type { Schemas } from "./client";

export type Provider = Schemas["IdentityProvider"] & { sendAudience?: boolean };

/** How to get the next token from the identity provider. */
export interface Renewal {
  provider: Provider;
  tokenEndpoint: string;
  token: string;
  /** Milliseconds since 1970. */
  due: number;
}

export interface SignIn {
  /** The same in all tabs that share it. */
  id: string;
  /** Increases with each new secret. */
  version: number;
  /** The API key or token. */
  secret: string;
  renewal?: Renewal;
  /** The mark of the last sign-out before it. */
  after?: string;
}

/** Begins each name in the browser. One origin can serve several clusters, each under its own path. */
export const SCOPE = `confman ${location.pathname} `;
const NAME = `${SCOPE}sign-in`;

export const signIn = new Store(JSON.parse(sessionStorage.getItem(NAME) ?? "null") as SignIn | null);
/** Whether the cluster has refused its secret. */
export const expired = new Store(false);

export function keepSignIn(next: SignIn): void {
  sessionStorage.setItem(NAME, JSON.stringify(next));
  signIn.set(next);
  expired.set(false);
}

/** Removes the sign-in and the unsaved edits from the storage of the tab. */
export function clearTab(): void {
  for (const name of Object.keys(sessionStorage)) if (name.startsWith(SCOPE)) sessionStorage.removeItem(name);
  signIn.set(null);
}
