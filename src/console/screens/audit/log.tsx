// The audit log, read page by page. The API filters by namespace only.

import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { get, pathOf, type Schemas } from "../../api/client";
import { Button } from "../../ui/controls";
import { count } from "../../ui/layout";
import { type Load, useLoad } from "../../ui/load";

export type AuditEvent = Schemas["AuditEvent"];

const PAGE = 500;
/** How many events one filter or click reads at most. A rare match must not load the whole log. */
const SEARCH_MAX = 5000;
/** How many more results one click asks for. */
const STEP = 50;
const POLL_MS = 3000;

export interface Log extends Load<Events> {
  busy: boolean;
  /** How many results the user has asked for. */
  wanted: number;
  more: () => void;
}

export interface Events {
  /** Newest first, without gaps. */
  events: AuditEvent[];
  /** Continues with older events. Missing at the start of the log. */
  cursor?: string | null;
}

/**
 * A hook: reads back until `isEnough`, and adds new events as they happen. The empty namespace stands for all.
 * `filter` names what `isEnough` depends on.
 */
export function useLog(
  namespace: string,
  filter: string,
  isEnough: (events: AuditEvent[], wanted: number) => boolean,
): Log {
  const kept = useMemo<Events & { min: number }>(() => ({ events: [], min: 0 }), [namespace]);
  const [clicks, setClicks] = useState(0);
  const wanted = STEP * (clicks + 1);
  const goal = useMemo(() => ({ max: kept.events.length + SEARCH_MAX }), [kept, filter, clicks]);
  const load = useLoad(
    async (signal) => {
      const read = async (limit: number, cursor?: string | null): Promise<Events> => {
        const path = namespace ? pathOf("audit", namespace) : "audit";
        const { items, pagination } = await get<Schemas["AuditList"]>(path, { limit, cursor }, signal);
        signal.throwIfAborted();
        return { events: items, cursor: pagination.nextCursor };
      };
      if (kept.events.length === 0) Object.assign(kept, await read(PAGE));
      else Object.assign(kept, await withNewer(kept, read));
      const wantsMore = (): boolean => kept.events.length < kept.min || !isEnough(kept.events, wanted);
      while (kept.cursor && kept.events.length < goal.max && wantsMore()) {
        const { events, cursor } = await read(PAGE, kept.cursor);
        Object.assign(kept, { events: kept.events.concat(events), cursor });
      }
      return { events: kept.events, cursor: kept.cursor, goal };
    },
    [kept],
    POLL_MS,
  );
  useEffect(() => void (kept.events.length > 0 && load.reload()), [goal]);
  const busy = load.data?.goal !== goal && load.error === undefined;
  const more = (): void => {
    // Each click reads at least one page.
    kept.min = kept.events.length + 1;
    setClicks(clicks + 1);
  };
  return { ...load, busy, wanted, more };
}

async function withNewer(
  old: Events,
  read: (limit: number, cursor?: string | null) => Promise<Events>,
): Promise<Events> {
  const ids = new Set(old.events.map(({ id }) => id));
  // A node that lags begins with an event that is known, or older than the newest one.
  const isOld = ({ id, timestamp }: AuditEvent): boolean => ids.has(id) || timestamp < (old.events[0]?.timestamp ?? "");
  if ((await read(1)).events.some(isOld)) return old;
  for (let newer: Events = { events: [] }; ;) {
    const { events, cursor } = await read(PAGE, newer.cursor);
    const end = events.findIndex(isOld);
    if (end >= 0) return { cursor: old.cursor, events: newer.events.concat(events.slice(0, end), old.events) };
    newer = { events: newer.events.concat(events), cursor };
    if (!cursor || newer.events.length >= SEARCH_MAX) return newer;
  }
}

/** Local time, like `2026-01-02 15:04:05`. That is the Swedish form, and the fields accept it. */
export function timeText(time: string): string {
  // A year that is being typed has fewer digits.
  return new Date(time).toLocaleString("sv").padStart(19, "0");
}

/** Says how far the log was read. With `hasMore`, it offers to go on. */
export function Progress({ log, hasMore }: { log: Log; hasMore: boolean }): VNode {
  const { events = [], cursor } = log.data ?? {};
  const [read, oldest] = [count(events.length, "event"), events.at(-1)];
  return (
    <div class="row">
      <small class="grow muted" role="status">
        {cursor && oldest ? `Read ${read}, back to ${timeText(oldest.timestamp)}.` : `Read the whole log: ${read}.`}
      </small>
      {hasMore && (
        <Button busy={log.busy} onClick={log.more}>
          Load older
        </Button>
      )}
    </div>
  );
}
