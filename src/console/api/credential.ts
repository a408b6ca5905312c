// The API key or token. It ends with the tab.

import { Store } from "../ui/store";

const NAME = `confman ${location.pathname} credential`;

export const credential = new Store<string | null>(sessionStorage.getItem(NAME));
/** Whether the cluster has refused it since the sign-in. */
export const expired = new Store(false);

export function setCredential(secret: string | null): void {
  if (secret === null) sessionStorage.removeItem(NAME);
  else sessionStorage.setItem(NAME, secret);
  credential.set(secret);
  expired.set(false);
}
