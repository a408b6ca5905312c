// What is a secret, and who may read it. `client.ts` masks secrets in every read but `readSecret`.

import { type Entry, pathOf, request } from "./client";
import { isWithin, lacks, me } from "./me";

/**
 * What a write leaves in the place of an effective entry. A secret remains one. An override of an inherited secret is
 * a secret too, unless `secret` is false.
 */
export function replacing<T extends { secret?: boolean }>(content: T, old?: { secret?: boolean; from?: string }): T {
  const isKept = old?.secret && (old.from === undefined || content.secret !== false);
  return isKept ? { ...content, secret: true } : content;
}

/** Like {@link lacks}, for the secrets that a namespace stores. */
export function lacksSecrets(namespace: string): string | undefined {
  const hasRight = me.get().secrets.some((prefix) => prefix === "*" || isWithin(namespace, prefix));
  return hasRight || !lacks("admin", namespace) ? undefined : `Requires the right to the secrets of ${namespace}.`;
}

export function whyNotReveal(entry: Entry): string | undefined {
  return lacksSecrets(entry.from ?? entry.namespace);
}

export async function readSecret(entry: Entry): Promise<string> {
  // The entry may come from a node that is ahead of the one that gets this request.
  const options = { query: { effective: true, reveal: true }, headers: { "X-Confman-Min-Version": entry.revision } };
  return (await request<Entry>("GET", pathOf("config", entry.namespace, entry.key), options)).value ?? "";
}
