// The namespaces that the caller may read.

import { Store } from "../ui/store";
import { getAll, type Schemas, send } from "./client";

/** Sorted by path. `undefined` until they are loaded. */
export const namespaces = new Store<Schemas["Namespace"][] | undefined>(undefined);

export async function reloadNamespaces(signal?: AbortSignal): Promise<void> {
  namespaces.set((await getAll<Schemas["Namespace"]>("namespaces", {}, signal)).items);
}

/** Of the list when it was last loaded. */
let etag: string | null = null;

/** Reloads them if they have changed. */
export async function refreshNamespaces(signal: AbortSignal): Promise<void> {
  const known = namespaces.get() && etag;
  const headers = known ? { "If-None-Match": known } : undefined;
  const reply = await send("GET", "namespaces", { query: { limit: 1 }, headers, signal });
  if (reply.status !== 304) await reloadNamespaces(signal);
  etag = reply.headers.get("ETag");
}

/** Says why a name is invalid, or returns `undefined`. */
export function namespaceProblem(name: string): string | undefined {
  const segments = name.split("/");
  if (segments.length <= 8 && segments.every((segment) => /^[a-z0-9][\w.-]{0,63}$/i.test(segment))) return undefined;
  return "A namespace has 1 to 8 parts with / between them. Each starts with a letter or digit, and has only those and . _ -";
}
