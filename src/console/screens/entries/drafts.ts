// The unsaved edits of a namespace, and the rows that result from them.

import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { Entry } from "../../api/client";
import { me } from "../../api/me";
import { replacing } from "../../api/secrets";
import { type Content, type Edit, isSame, own } from "../../save/edit";
import type { EntryMap } from "./live";

export interface Row {
  key: string;
  /** The effective entry. */
  entry?: Entry;
  draft?: Edit;
  /** What the row shows. For a delete, it is the old content. */
  content: Content;
}

export interface Drafts {
  all: Map<string, Edit>;
  /** False if a reload would lose some. */
  areStored: boolean;
  /** Sets drafts. An edit that changes nothing removes its draft. */
  put: (edits: Omit<Edit, "namespace">[]) => void;
  drop: (keys: Iterable<string>) => void;
}

/** The entry that a further edit of the row is based on. */
export function baseOf(row?: Row): Entry | undefined {
  return row?.draft ? row.draft.before : own(row?.entry);
}

export function isOutdated(before: Entry | undefined, current: Entry | undefined): boolean {
  return before?.revision !== own(current)?.revision;
}

/** Sorted by key. */
export function rowsOf(entries: EntryMap, drafts: Map<string, Edit>): Row[] {
  const keys = [...entries.keys(), ...[...drafts.keys()].filter((key) => !entries.has(key))];
  return keys.sort().flatMap((key) => {
    const [entry, draft] = [entries.get(key), drafts.get(key)];
    const content = draft?.after ?? entry ?? draft?.before;
    return content ? { key, entry, draft, content } : [];
  });
}

/** A hook. `entries` is missing until all are loaded. */
export function useDrafts(namespace: string, entries?: EntryMap): Drafts {
  const name = `confman ${location.pathname} draft ${namespace} ${me.get().principal}`;
  const [all, setAll] = useState(() => restore(name));
  const areStored = useMemo(() => store(name, [...all.values()]), [all]);
  const put: Drafts["put"] = (edits) =>
    setAll((old) => {
      const next = new Map(old);
      for (const { key, before, after: content } of edits) {
        const { value, type, labels, secret } = content ?? {};
        const after = type && replacing({ value, type, labels, secret }, before);
        if (isSame(before, after)) next.delete(key);
        else next.set(key, { namespace, key, before, after });
      }
      return next;
    });
  const drop: Drafts["drop"] = (keys) => put([...keys].map((key) => ({ key })));
  // The same edit by somebody else leaves nothing to save.
  useLayoutEffect(() => {
    const done = [...all.values()].filter(({ key, after }) => entries && isSame(own(entries.get(key)), after));
    if (done.length > 0) drop(done.map(({ key }) => key));
  }, [entries]);
  return { all, areStored, put, drop };
}

function restore(name: string): Map<string, Edit> {
  try {
    return new Map((JSON.parse(sessionStorage.getItem(name) ?? "[]") as Edit[]).map((edit) => [edit.key, edit]));
  } catch {
    return new Map();
  }
}

/** Returns whether all edits are stored. Secrets never are. */
function store(name: string, edits: Edit[]): boolean {
  const plain = edits.filter(({ after }) => !after?.secret);
  sessionStorage.removeItem(name);
  try {
    if (plain.length > 0) sessionStorage.setItem(name, JSON.stringify(plain));
    return plain.length === edits.length;
  } catch {
    // The storage is full.
    return false;
  }
}
