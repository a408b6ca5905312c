// The events of the audit log that match a filter. The node does the search.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { get, pathOf, type Query, type Schemas } from "../../api/client";
import { Button } from "../../ui/controls";
import { type Load, useLoad } from "../../ui/load";

export type AuditEvent = Schemas["AuditEvent"];

const PAGE = 500;
/** The node searches thousands of events for one request. A rare match must not make it search a huge log unasked. */
const REQUESTS_MAX = 20;
const POLL_MS = 3000;

export interface Log extends Load<Events> {
  busy: boolean;
  /** 1, and one more for each call of `more`. */
  round: number;
  more: () => void;
}

export interface Events {
  /** Newest first, without gaps. */
  events: AuditEvent[];
  /** Continues with older events. Missing at the start of the log. */
  cursor?: string | null;
}

type Read = (query: Query) => Promise<Events>;

/**
 * A hook: reads back until `isEnough`, and adds new events as they happen. The empty namespace stands for all.
 * `filter` has parameters of the API.
 */
export function useLog(
  namespace: string,
  filter: Query,
  isEnough: (events: AuditEvent[], round: number) => boolean,
): Log {
  const kept = useMemo<{ log?: Events; round: number; done: number }>(
    () => ({ round: 1, done: 0 }),
    [namespace, JSON.stringify(filter)],
  );
  const load = useLoad(
    async (signal) => {
      const read: Read = async (query) => {
        const path = namespace ? pathOf("audit", namespace) : "audit";
        const { items, pagination } = await get<Schemas["AuditList"]>(
          path,
          { ...filter, limit: PAGE, ...query },
          signal,
        );
        signal.throwIfAborted();
        return { events: items, cursor: pagination.nextCursor };
      };
      const { round, done } = kept;
      const known = kept.log?.events.length ?? 0;
      let log = await (kept.log ? withNewer(kept.log, read) : read({}));
      for (let left = round > done ? REQUESTS_MAX : 0; left > 0 && log.cursor; left--) {
        if (log.events.length > known && isEnough(log.events, round)) break;
        const { events, cursor } = await read({ cursor: log.cursor });
        log = { events: log.events.concat(events), cursor };
      }
      Object.assign(kept, { log, done: round });
      return log;
    },
    [kept],
    POLL_MS,
  );
  const more = (): void => {
    kept.round++;
    load.reload();
  };
  return { ...load, busy: kept.done < kept.round && load.error === undefined, round: kept.round, more };
}

async function withNewer(old: Events, read: Read): Promise<Events> {
  const [ids, [newest]] = [new Set(old.events.map(({ id }) => id)), old.events];
  const isNew = ({ id }: AuditEvent): boolean => !ids.has(id);
  const since = newest && { since: newest.timestamp };
  if (!(await read({ ...since, limit: 1 })).events.some(isNew)) return old;
  let newer: Events = { events: [] };
  for (let left = newest ? REQUESTS_MAX : 0; left > 0; left--) {
    const { events, cursor } = await read({ ...since, cursor: newer.cursor });
    newer = { events: newer.events.concat(events.filter(isNew)), cursor };
    if (!cursor || !events.every(isNew)) return { ...old, events: newer.events.concat(old.events) };
  }
  // There is no known event to connect them to.
  return read({});
}

/** Local time, like `2026-01-02 15:04:05`. That is the Swedish form, and the fields accept it. */
export function timeText(time: string): string {
  // A year that is being typed has fewer digits.
  return new Date(time).toLocaleString("sv").padStart(19, "0");
}

/** Says how many results there are. With `hasMore`, it offers to go on. */
export function Progress({ log, found, hasMore }: { log: Log; found: string; hasMore: boolean }): VNode {
  return (
    <div class="row">
      <small class="grow muted" role="status">
        {found} {hasMore ? "so far" : "in all"}.
      </small>
      {hasMore && (
        <Button busy={log.busy} onClick={log.more}>
          Load older
        </Button>
      )}
    </div>
  );
}
