// The steps that an import and an edit of the whole namespace share.

import { type Content, isSame } from "../../save/edit";
import { attempt, hasOwnTag, Invalid, type Member, type Node, type Remark, type Value } from "./tree";
import { documentOf } from "./types";

const ENTRIES_MAX = 100_000;
const KEY_LENGTH_MAX = 512;

export interface Reading {
  /** The entries that differ. `undefined` deletes one. Incomplete if there are problems. */
  changes: Map<string, Content | undefined>;
  /** The line of each key. */
  lines: Map<string, number>;
  problems: Remark[];
  /** Changes of a type, and values that other programs read differently. */
  warnings: Remark[];
}

export function newReading(): Reading {
  return { changes: new Map(), lines: new Map(), problems: [], warnings: [] };
}

/** Whether a mapping at the key of this entry is its new value. */
export function isObject(entry?: Content): boolean {
  if (entry?.type !== "json" && entry?.type !== "yaml") return false;
  return entry.value === undefined || (documentOf({ type: entry.type, value: entry.value }) ?? "").startsWith('{"');
}

/** The values of a document, with their names joined by dots. `isWhole` selects the mappings that are one value. */
export function flatten(root: Node, isWhole: (key: string, node: Node) => boolean, problems: Remark[]): Member[] {
  if (!root.members || hasOwnTag(root)) throw new Invalid(root.line, "expected a mapping of keys to values");
  const [leaves, lines] = [[] as Member[], new Map<string, number>()];
  const isNew = (seen: Map<string, number>, name: string, line: number): boolean => {
    const first = seen.get(name);
    if (first === undefined) seen.set(name, line);
    else problems.push({ line, message: `${name}: duplicate key, first set on line ${first}` });
    return first === undefined;
  };
  let visited = 0;
  const walk = (members: Member[], prefix: string): void => {
    const siblings = new Map<string, number>();
    for (const { name: last, line, node } of members) {
      const name = prefix + last;
      if (!isNew(siblings, name, line)) visited += 1;
      else if (node.members?.length && !hasOwnTag(node) && name.length < KEY_LENGTH_MAX && !isWhole(name, node)) {
        walk(node.members, `${name}.`);
      } else {
        visited += 1;
        if (isNew(lines, name, line)) leaves.push({ name, line, node });
      }
      if (visited > ENTRIES_MAX) throw new Invalid(line, "more than 100,000 entries");
    }
  };
  walk(root.members, "");
  return leaves;
}

function isKey(key: string): boolean {
  const segments = key.replace(/^\//, "").split("/");
  return key.length <= KEY_LENGTH_MAX && segments.every((it) => /^(?!\.\.?$)[\w.~:@[\]+,-]+$/.test(it));
}

function doubtIn(node: Node): string | undefined {
  const children = node.items ?? node.members?.map((member) => member.node) ?? [];
  return children.reduce((found, child) => found ?? doubtIn(child), node.doubt);
}

/** Records the value that `read` gives an entry. The entry keeps its labels, and a secret remains one. */
export function put(reading: Reading, leaf: Member, old: Content | undefined, read: () => Value, hide = false): void {
  const { name, line, node } = leaf;
  const prefix = `${name.length > 80 ? `${name.slice(0, 80)}…` : name}: `;
  const warn = (why: string): number => reading.warnings.push({ line, message: prefix + why });
  reading.lines.set(name, line);
  const check = (): void => {
    const { type, value } = read();
    const content: Content = { type, value, ...(old?.labels && { labels: old.labels }) };
    if (hide || old?.secret) content.secret = true;
    if (isSame(old, content)) return;
    if (!isKey(name)) {
      throw new Invalid(line, "invalid key: use up to 512 of A-Z a-z 0-9 . _ ~ : @ / - [ ] + , and no empty segment");
    }
    if (/\p{Cs}/u.test(value)) throw new Invalid(line, "invalid \\u escape: half of a surrogate pair");
    const kib = content.secret ? 512 : 1024;
    if (new TextEncoder().encode(value).length > kib << 10) throw new Invalid(line, `the value exceeds ${kib} KiB`);
    reading.changes.set(name, content);
    const doubt = doubtIn(node);
    if (doubt) warn(doubt);
    if (old && old.type !== type) warn(`the type changes from ${old.type} to ${type}`);
    if (old && !old.secret && hide) warn("becomes a secret, but its old values remain in the history");
  };
  attempt(reading.problems, check, prefix);
}
