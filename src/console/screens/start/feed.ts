// Reads what has changed in all that the caller may read, and what is wrong now.

import { useEffect, useMemo } from "preact/hooks";
import { get, type Schemas } from "../../api/client";
import { clusterNow } from "../../api/clock";
import { type Load, useLoad } from "../../ui/load";
import { Store } from "../../ui/store";

export type Revision = Schemas["RecentRevision"];
/** One revision, or those of a series, like a large import. Newest first. */
export type Write = [Revision, ...Revision[]];
type List = Schemas["RecentList"];

/** How many writes are shown at first, and how many each click adds. */
const STEP = 20;
/** The size of a page after one that a series has filled. */
const SERIES_PAGE = 100;
/** A page can be short, or be filled by one series. */
const REQUESTS_PER_STEP_MAX = 5;
const PAUSE_PER_REQUEST_MS = 4000;

interface Writes {
  items: Write[];
  hasMore: boolean;
}

export interface Feed extends Load<Writes> {
  busy: boolean;
  more: () => void;
}

const refreshes = new Store(0);

/** Reads the problems and the feed again at once. */
export function refreshFeeds(): void {
  refreshes.set(refreshes.get() + 1);
}

/** A hook: the first page of everything, for its problems. A filter of the feed must not hide them. */
export function useProblems(): Load<List> {
  const load = useLoad((signal) => get<List>("recent", { limit: 1 }, signal), [], PAUSE_PER_REQUEST_MS);
  useRefresh(load);
  return load;
}

/**
 * A hook: keeps reading all writes that are shown, because a slow group can add one anywhere, and an erasure removes
 * values. A long list is read less often. An empty namespace and a period of 0 stand for all.
 */
export function useFeed(namespace: string, periodMs: number): Feed {
  const extent = useMemo(() => ({ steps: 1, stepsRead: 0, requests: 1, limit: STEP + 1 }), [namespace, periodMs]);
  const read = async (signal: AbortSignal): Promise<Writes> => {
    const { steps } = extent;
    const wanted = steps * STEP;
    const since = periodMs > 0 ? new Date(Math.max(0, clusterNow() - periodMs)).toISOString() : undefined;
    const writes = new Map<string, Write>();
    let cursor: string | null | undefined;
    let requests = 0;
    // Only the write after the last one shows that the last one is complete.
    do {
      const page: List = await get("recent", { namespace, since, cursor, limit: extent.limit }, signal);
      if (page.items.at(-1)?.continues) extent.limit = SERIES_PAGE;
      for (const revision of page.items) append(writes, revision);
      cursor = page.pagination.nextCursor;
      requests += 1;
    } while (cursor && writes.size <= wanted && requests < steps * REQUESTS_PER_STEP_MAX);
    Object.assign(extent, { stepsRead: steps, requests });
    const items = [...writes.values()];
    return { items: items.slice(0, wanted), hasMore: Boolean(cursor) || items.length > wanted };
  };
  const load = useLoad(read, [extent], extent.requests * PAUSE_PER_REQUEST_MS);
  useRefresh(load);
  const more = (): void => {
    extent.steps += 1;
    load.reload();
  };
  return { ...load, more, busy: extent.stepsRead < extent.steps && load.error === undefined };
}

/** Other writes can come between those of a series. */
function append(writes: Map<string, Write>, revision: Revision): void {
  const id = revision.series ?? revision.revision;
  const write = writes.get(id);
  if (write) write.push(revision);
  else writes.set(id, [revision]);
}

function useRefresh({ data, reload }: Load<object>): void {
  useEffect(() => data && reload(), [refreshes.use()]);
}
