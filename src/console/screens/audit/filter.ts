// The filter of the audit log: from the URL of the page to the parameters of the API.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { Query } from "../../api/client";
import { clusterNow } from "../../api/clock";
import { durationMs } from "../../rollout/syntax";

/** A search costs the node some work, so it waits for a pause in the typing. */
const PAUSE_MS = 200;
const TIME_MAX = Date.UTC(9999, 0);

export const PERIODS = new Map([
  ["1h", "Last hour"],
  ["24h", "Last 24 hours"],
  ["168h", "Last 7 days"],
  ["720h", "Last 30 days"],
]);

/** A year that is being typed can be outside the range of the API. */
function timeOf(text: string, plusMs: number): string | undefined {
  const time = Date.parse(text) + plusMs;
  return isNaN(time) ? undefined : new Date(Math.min(Math.max(0, time), TIME_MAX)).toISOString();
}

/** A hook. */
export function useFilter(params: URLSearchParams): Query {
  const text = (name: string): string => params.get(name)?.trim() ?? "";
  const period = text("period");
  // A start that moved with the clock would begin a new search each time.
  const start = useMemo(
    () => (PERIODS.has(period) ? new Date(clusterNow() - durationMs(period)).toJSON() : undefined),
    [period],
  );
  const typed = {
    actor: text("actor"),
    key: text("key"),
    ...(text("action") === "override" ? { override: true } : { action: text("action") }),
    since: start ?? timeOf(text("since"), 0),
    // The field has no seconds, and means its whole minute.
    until: timeOf(text("until"), 59_999),
  };
  const [filter, setFilter] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(() => setFilter(typed), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [JSON.stringify(typed)]);
  return filter;
}
