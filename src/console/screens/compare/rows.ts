// The entries of several namespaces, by key.

import { ApiError, type Entry, getAll, pathOf } from "../../api/client";
import { type Content, isSame, labelsText } from "../../save/edit";
import type { EntryMap } from "../entries/live";

export interface Row {
  key: string;
  /** The effective entry of each namespace. */
  entries: (Entry | undefined)[];
  /** The first entry that has a value. The others are compared with it. */
  reference?: Entry;
  /** Empty if all entries are the same. */
  marks: ("missing" | "different" | "unknown")[];
}

/** Names what differs. The values of secrets are not known. */
export function difference(one?: Content, other?: Content): string | undefined {
  if (one?.value === undefined || other?.value === undefined || isSame(one, other)) return undefined;
  if (one.value !== other.value) return "value";
  return one.type !== other.type ? "type" : "labels";
}

async function entriesOf(namespace: string, signal: AbortSignal): Promise<Entry[]> {
  try {
    return (await getAll<Entry>(pathOf("config", namespace), { effective: true }, signal)).items;
  } catch (error) {
    // A promotion can create the namespace.
    if (error instanceof ApiError && error.slug === "not-found") return [];
    throw error;
  }
}

export async function loadColumns(names: string[], signal: AbortSignal): Promise<EntryMap[]> {
  const lists = await Promise.all(names.map((name) => entriesOf(name, signal)));
  return lists.map((list) => new Map(list.map((entry) => [entry.key, entry])));
}

/** `added` has the keys that exist only in unsaved edits. A parent of the others misses no key. */
export function rowsOf(columns: EntryMap[], areParents: boolean[], added: string[]): Row[] {
  const keys = new Set([...columns.flatMap((column) => [...column.keys()]), ...added]);
  return [...keys].sort().map((key) => {
    const entries = columns.map((column) => column.get(key));
    const present = entries.filter((entry) => entry !== undefined);
    const reference = present.find((entry) => !entry.secret);
    const marks: Row["marks"] = [];
    if (entries.some((entry, at) => !entry && !areParents[at])) marks.push("missing");
    if (present.some((entry) => entry !== reference && difference(reference, entry))) marks.push("different");
    else if (present.length > 1 && present.some((entry) => entry.secret)) marks.push("unknown");
    return { key, entries, reference, marks };
  });
}

export function matches({ key, entries }: Row, lowerCase: string): boolean {
  const has = (text?: string): boolean => text?.toLowerCase().includes(lowerCase) ?? false;
  return has(key) || entries.some((entry) => has(entry?.value) || (entry?.labels && has(labelsText(entry))));
}
