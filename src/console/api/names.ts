// The readable names of people. A person may have chosen the name, so decisions use the principal.

import { useEffect } from "preact/hooks";
import { Store } from "../ui/store";
import { request, type Schemas } from "./client";
import { me } from "./me";

/** The limit of one request. */
const PRINCIPALS_MAX = 1000;
/** Collects the principals of one screen for one request. */
const BATCH_MS = 20;
/** How long a response or a failure is cached. A name can change, and is unknown until its first write. */
const CACHE_MS = 60_000;

const names = new Store(new Map<string, string>());
const requestedAt = new Map<string, number>();
const waiting: string[] = [];

/** A hook: the name of a principal, as soon as it is known. */
export function useName(principal: string): string | undefined {
  const [known, own] = [names.use(), me.use()];
  const ownName = principal === own.principal ? own.name : undefined;
  // Only the principals of tokens have names, and each of those has a colon.
  const needsName = !ownName && principal.includes(":");
  useEffect(() => void (needsName && enqueue(principal)));
  return ownName ?? known.get(principal);
}

function enqueue(principal: string): void {
  const now = performance.now();
  if (now - (requestedAt.get(principal) ?? -Infinity) < CACHE_MS) return;
  requestedAt.set(principal, now);
  if (waiting.length === 0) setTimeout(flush, BATCH_MS);
  waiting.push(principal);
}

function flush(): void {
  // After a failure, the principal is shown alone.
  while (waiting.length > 0) load(waiting.splice(0, PRINCIPALS_MAX)).catch(() => undefined);
}

async function load(principals: string[]): Promise<void> {
  const found = await request<Schemas["Names"]>("POST", "names", { body: { principals }, isRead: true, once: true });
  names.set(new Map([...names.get(), ...Object.entries(found.names)]));
}
