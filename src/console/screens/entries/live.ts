// The effective entries of a namespace, as the watch reports them.

import { useEffect, useState } from "preact/hooks";
import { type Entry, get, type Page, pathOf, type Schemas } from "../../api/client";
import { watch } from "../../api/watch";

export type EntryMap = Map<string, Entry>;

interface State {
  entries?: EntryMap;
  /** False while further pages are loading. */
  isComplete?: boolean;
  /** Why the entries may be stale. */
  error?: unknown;
}

/** A hook. After a failed write, a linearizable reload sees the write that was faster. */
export function useEntries(namespace: string): State & { reload: (consistency?: "linearizable") => void } {
  const [state, setState] = useState<State>({});
  const [round, setRound] = useState<{ consistency?: string }>({});
  useEffect(() => {
    const abort = new AbortController();
    const { signal } = abort;
    let entries: EntryMap;
    const read = async (): Promise<Page<Entry>["revision"]> => {
      const query = { effective: true, limit: 1000, ...round };
      entries = new Map();
      for (let cursor: string | null | undefined; ;) {
        const page: Page<Entry> = await get(pathOf("config", namespace), { ...query, cursor }, signal);
        for (const entry of page.items) entries.set(entry.key, entry);
        const isFirst = !cursor;
        cursor = page.pagination?.nextCursor;
        if (!cursor) {
          setState({ entries, isComplete: true });
          return page.revision;
        }
        const first = isFirst && new Map(entries);
        if (first) setState((old) => (old.isComplete ? old : { entries: first }));
      }
    };
    const onEvents = (events: Schemas["WatchEvent"][]): void => {
      entries = new Map(entries);
      for (const { key, entry } of events) {
        if (entry) entries.set(key, entry);
        else entries.delete(key);
      }
      setState({ entries, isComplete: true });
    };
    const onStatus = (error?: unknown): void => setState((old) => (old.error === error ? old : { ...old, error }));
    void watch({ query: { namespace, effective: true }, read, onEvents, onStatus }, signal);
    return () => abort.abort();
  }, [namespace, round]);
  return { ...state, reload: (consistency) => setRound({ consistency }) };
}
