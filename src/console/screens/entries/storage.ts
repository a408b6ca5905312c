// Where unsaved edits are kept. All are in memory, and those without secrets also in the session storage.
// They belong to the tab, because the replacement of a revoked key usually has another principal.

import { SCOPE } from "../../api/credential";
import type { Edit } from "../../save/edit";
import { guardTab } from "../../ui/route";
import { Store } from "../../ui/store";

export interface Kept {
  edits: Map<string, Edit>;
  /** False if a reload would lose some. */
  areStored: boolean;
}

const memory = new Map<string, Kept>();
/** Counts the calls of {@link keep}. */
export const version = new Store(0);

guardTab(() => [...memory.values()].some(({ edits }) => edits.size > 0));

/** Names a namespace, or its part of a change. */
export function scopeOf(namespace: string, change?: { id: string }): string {
  return change ? `${namespace}#${change.id}` : namespace;
}

function nameOf(scope: string): string {
  return `${SCOPE}draft ${scope}`;
}

export function keptIn(scope: string): Kept {
  const name = nameOf(scope);
  const kept = memory.get(name) ?? { edits: restore(name), areStored: true };
  memory.set(name, kept);
  return kept;
}

export function keep(scope: string, edits: Map<string, Edit>): void {
  const name = nameOf(scope);
  memory.set(name, { edits, areStored: store(name, edits) });
  version.set(version.get() + 1);
}

/** Leaves what a reload would leave. A draft can hold a secret that the next principal may not read. */
export function forgetUnstored(): void {
  memory.clear();
}

function restore(name: string): Map<string, Edit> {
  try {
    return new Map((JSON.parse(sessionStorage.getItem(name) ?? "[]") as Edit[]).map((edit) => [edit.key, edit]));
  } catch {
    return new Map();
  }
}

function store(name: string, edits: Map<string, Edit>): boolean {
  // Half of a rename would only delete the secret.
  const plain = [...edits.values()].filter(({ key, renamedTo = key }) => !edits.get(renamedTo)?.after?.secret);
  sessionStorage.removeItem(name);
  try {
    if (plain.length > 0) sessionStorage.setItem(name, JSON.stringify(plain));
    return plain.length === edits.size;
  } catch {
    // The storage is full.
    return false;
  }
}
