// Edits that are not saved yet.

import type { Entry, Schemas } from "../api/client";

/** What an entry holds. An {@link Entry} is one too. */
export interface Content {
  /** Missing in a masked secret. */
  value?: string;
  type: Schemas["ValueType"];
  labels?: Record<string, string>;
  /** In an edit, false says that the user wants it plain. */
  secret?: boolean;
}

export interface Edit {
  namespace: string;
  key: string;
  /** The entry that the namespace itself stores, as the user has seen it. The write fails if it has changed. */
  before?: Entry;
  /** Missing for a delete. It needs its `value`, and all labels that the entry is to have. */
  after?: Content;
  /** The value was not typed, so the preview does not ask about its strays. */
  isExact?: boolean;
  /** It includes an edit that somebody else has saved in the meantime. */
  isMerged?: boolean;
  /** Of a delete: the key of the edit that has the content now. */
  renamedTo?: string;
}

/** The entry, unless it is inherited. */
export function own(entry?: Entry): Entry | undefined {
  return entry?.from === undefined ? entry : undefined;
}

export function labelsText(content?: Content): string {
  const labels = Object.entries(content?.labels ?? {}).map(([name, value]) => `${name}:${value}`);
  return labels.sort().join(", ");
}

/** Of a label like `promote:Never` or `promote:no`, which looks as if it protected the entry. */
export function promoteWarning({ labels = {} }: Pick<Content, "labels">): string | undefined {
  const isSimilar = ([name, value]: [string, string]): boolean =>
    /(^|[\s,;])promot(e|ion)\s*[:=]/i.test(`${name}:${value}`);
  if (labels.promote === "never" || !Object.entries(labels).some(isSimilar)) return undefined;
  return "Only the exact label promote:never keeps an entry out of promotions.";
}

/** A masked secret equals nothing. */
export function isSame(one?: Content, other?: Content): boolean {
  if (!one || !other) return one === other;
  const [a, b] = [one, other].map((it) =>
    JSON.stringify([it.type, !it.secret, Object.entries(it.labels ?? {}).sort()]),
  );
  return one.value !== undefined && one.value === other.value && a === b;
}
