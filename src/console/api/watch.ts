// Follows changes by long polls. Unlike `EventSource`, they carry the credential and show the status of an error.

import { ApiError, type Query, request, type Schemas, sleep } from "./client";
import { expired } from "./credential";

export interface Watcher {
  /** Like `namespace` and `effective`. Secrets are always masked. */
  query: Query;
  /** Reads the current state, and returns its revision. It runs again when the position is lost. */
  read: () => Promise<string | null | undefined>;
  onEvents: (events: Schemas["WatchEvent"][]) => void;
  /** Runs after each attempt, with the error if it has failed. */
  onStatus: (error?: unknown) => void;
}

const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 2000;
/** Only a missing response shows that the network drops packets, so polls are short. */
const WAIT_MS = 4000;
const HEADERS_MS = WAIT_MS + 4000;

/** Reads a state and reports each change of it, until the signal aborts. It retries after every error. */
export async function watch({ query, read, onEvents, onStatus }: Watcher, signal: AbortSignal): Promise<void> {
  let from: string | null | undefined;
  for (let failures = 0; !signal.aborted;) {
    try {
      from ??= await read();
      // A short poll shows at once that the watch has recovered. A cluster before its first write has no revision.
      // All tabs share six connections to a node, so a hidden one holds none.
      const { hidden } = document;
      const wait = failures > 0 || !from || hidden ? "1ms" : `${WAIT_MS}ms`;
      const options = { query: { ...query, from, wait }, signal, once: true, headersMs: HEADERS_MS };
      const { events, next } = await request<Schemas["WatchPage"]>("GET", "watch", options);
      signal.throwIfAborted();
      if (events.length > 0) onEvents(events);
      if (from) from = next;
      if (!from || (hidden && events.length === 0)) await sleep(PAUSE_MS_MAX);
      failures = 0;
      onStatus();
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof ApiError && (error.status === 410 || error.slug === "version-unknown")) from = undefined;
      onStatus(error);
      do await sleep(Math.min(PAUSE_MS_MIN * 2 ** failures, PAUSE_MS_MAX));
      while (expired.get() && !signal.aborted);
      failures++;
    }
  }
}
