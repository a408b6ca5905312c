// The three-way merge of two edits of one entry. Unlike diff3, it also merges edits of adjacent lines.

import { diffArrays } from "diff";
import type { Content } from "./edit";

/** The search takes quadratic time. Beyond this many changed lines, the whole text counts as replaced. */
const EDITS_MAX = 1000;

export interface Merged<T> {
  /** Where both have changed the same part, it has mine. */
  result: T;
  isClean: boolean;
}

/** Replaces the lines of the base from `start` until before `end`. */
interface Hunk {
  start: number;
  end: number;
  lines: string[];
}

function hunksOf(base: string[], text: string): Hunk[] {
  const lines = text.split("\n");
  const parts = diffArrays(base, lines, { maxEditLength: EDITS_MAX });
  if (!parts) return [{ start: 0, end: base.length, lines }];
  let hunk: Hunk = { start: 0, end: 0, lines: [] };
  const hunks = [hunk];
  for (const { added, removed, value } of parts) {
    const end = hunk.end + value.length;
    if (added) hunk.lines.push(...value);
    else if (removed) hunk.end = end;
    else hunks.push((hunk = { start: end, end, lines: [] }));
  }
  // Lines that are replaced one for one are separate edits.
  return hunks.flatMap(({ start, end, lines }) =>
    lines.length === end - start
      ? lines.map((line, at) => ({ start: start + at, end: start + at + 1, lines: [line] }))
      : { start, end, lines },
  );
}

function collide(a: Hunk, b: Hunk): boolean {
  if ((a.start < b.end && b.start < a.end) || (a.start === b.start && a.end === b.end)) return true;
  // Both may have inserted the same line, and one of them has also changed its neighbour.
  const inserts = ({ start, end, lines }: Hunk): boolean => lines.length > end - start;
  return (a.end === b.start || b.end === a.start) && inserts(a) && inserts(b);
}

function mergeLines(base: string, mine: string, theirs: string): Merged<string> {
  let lines = base.split("\n");
  const own = hunksOf(lines, mine);
  const known = new Set(own.map((hunk) => JSON.stringify(hunk)));
  const others = hunksOf(lines, theirs).filter((hunk) => !known.has(JSON.stringify(hunk)));
  const taken = others.filter((other) => !own.some((hunk) => collide(hunk, other)));
  for (const hunk of [...own, ...taken].sort((a, b) => b.start - a.start || b.end - a.end)) {
    lines = lines.slice(0, hunk.start).concat(hunk.lines, lines.slice(hunk.end));
  }
  return { result: lines.join("\n"), isClean: taken.length === others.length };
}

/** Merges values by line, and labels by name. Deletes, secrets and different types always conflict. */
export function merge(base?: Content, mine?: Content, theirs?: Content): Merged<Content | undefined> {
  if (
    base?.value === undefined ||
    mine?.value === undefined ||
    theirs?.value === undefined ||
    mine.type !== theirs.type
  ) {
    return { result: mine, isClean: false };
  }
  const value = mergeLines(base.value, mine.value, theirs.value);
  const labelsOf = ({ labels = {} }: Content): Map<string, string> => new Map(Object.entries(labels));
  const [old, own, labels] = [labelsOf(base), labelsOf(mine), labelsOf(theirs)];
  let { isClean } = value;
  for (const name of new Set([...old.keys(), ...own.keys()])) {
    const label = own.get(name);
    if (label === old.get(name)) continue;
    isClean &&= [label, old.get(name)].includes(labels.get(name));
    if (label === undefined) labels.delete(name);
    else labels.set(name, label);
  }
  return { result: { ...mine, value: value.result, labels: Object.fromEntries(labels) }, isClean };
}
