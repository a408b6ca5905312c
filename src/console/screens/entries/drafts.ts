// The unsaved edits of a namespace, and the rows that result from them.

import type { Entry } from "../../api/client";
import { replacing } from "../../api/secrets";
import { type Content, type Edit, isSame, own } from "../../save/edit";
import { merge } from "../../save/merge";
import type { EntryMap } from "./live";
import { keep, keptIn, scopeOf } from "./storage";

export interface Row {
  key: string;
  /** The effective entry. */
  entry?: Entry;
  draft?: Edit;
  /** What the row shows. For a delete, it is the old content. */
  content: Content;
}

export interface Drafts {
  /** With the operations of the change that is edited. */
  all: Map<string, Edit>;
  /** Without them. An edit with neither side removes an operation. */
  unsaved: Map<string, Edit>;
  /** False if a reload would lose some. */
  areStored: boolean;
  /** Sets drafts. An edit that changes nothing removes its draft. */
  put: (edits: Omit<Edit, "namespace">[]) => void;
  /** Removes drafts, and the other half of each rename. */
  drop: (keys: string[]) => void;
  /** Removes these drafts of `unsaved`. Those that were edited again since then remain. */
  forget: (edits: Iterable<Edit>) => void;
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
  return keys.sort().flatMap((key) => rowOf(key, entries.get(key), drafts.get(key)) ?? []);
}

export function rowOf(key: string, entry?: Entry, draft?: Edit): Row | undefined {
  const content = draft?.after ?? entry ?? draft?.before;
  return content && { key, entry, draft, content };
}

export function stateOf({ draft }: Row): "added" | "changed" | "removed" | undefined {
  return draft && (!draft.after ? "removed" : draft.before ? "changed" : "added");
}

/** The drafts as they are now. A component reads them again for each `version` of the storage. */
export function draftsOf(namespace: string, change?: { id: string; edits: Map<string, Edit> }): Drafts {
  const scope = scopeOf(namespace, change);
  const { edits: unsaved, areStored } = keptIn(scope);
  const all = new Map([...(change?.edits ?? []), ...unsaved]);
  for (const { key, before, after } of unsaved.values()) if (!before && !after) all.delete(key);
  const put: Drafts["put"] = (edits) => {
    const next = new Map(keptIn(scope).edits);
    for (const edit of edits) {
      const { key, before } = edit;
      const { value, type, labels, secret } = edit.after ?? {};
      const after = type && replacing({ value, type, labels, secret }, before);
      const [proposed, isVoid] = [change?.edits.get(key), isSame(before, after)];
      const isKnown = proposed ? isSame(proposed.after, after) && !isOutdated(before, proposed.before) : isVoid;
      if (isKnown) next.delete(key);
      else next.set(key, isVoid ? { namespace, key } : { ...edit, namespace, after });
    }
    keep(scope, next);
  };
  const drop: Drafts["drop"] = (keys) => {
    const renames = [...all.values()].flatMap(({ key, renamedTo }) => (renamedTo ? [[key, renamedTo]] : []));
    put([keys, ...renames.filter((pair) => pair.some((key) => keys.includes(key)))].flat().map((key) => ({ key })));
  };
  const forget: Drafts["forget"] = (edits) => {
    const next = new Map(keptIn(scope).edits);
    for (const edit of edits) if (next.get(edit.key) === edit) next.delete(edit.key);
    keep(scope, next);
  };
  return { all, unsaved, areStored, put, drop, forget };
}

/** Bases the drafts on what others have saved since. Those that remain outdated are conflicts. */
export function reconcile(drafts: Drafts, entries: EntryMap): void {
  const edits = [...drafts.all.values()].flatMap((edit) => {
    const { key, before, after } = edit;
    const theirs = own(entries.get(key));
    if (!isOutdated(before, theirs)) return [];
    const renamed = drafts.all.get(edit.renamedTo ?? "");
    // The rename would bring back an entry that they have deleted, or have given another key.
    if (!theirs && renamed && !own(entries.get(renamed.key))) return [];
    if (isSame(theirs, after)) return { key };
    // Their edit of a renamed key goes to the new one.
    const { result, isClean } = merge(before, renamed?.after ?? after, theirs);
    const rebased = { ...edit, before: theirs };
    return isClean ? [rebased, { ...(renamed ?? rebased), after: result, isMerged: true }] : [];
  });
  if (edits.length > 0) drafts.put(edits);
}
