/** Merges own and inherited entries: mappings merge, and all else is replaced whole. */

import { jsonText } from "./documents.js";
import type { Entry, Update } from "./protocol.js";
import { namesOf, typed } from "./values.js";

const INDEX = /\[(\d+)\]/g;

/** An entry, or a member of its value. Layer 0 is the strongest. */
interface Part {
  entry: Entry;
  names: string[];
  layer: number;
}

type Step = string | number;

/** The entries that make the value. Throws an error of the kind `misfit`. */
export function merged({ entries, ancestors = [] }: Update, isFlat: boolean): Entry[] {
  if (isFlat || entries.every((entry) => entry.from === entries[0]?.from)) return entries;
  const layers = new Map([undefined, ...ancestors].map((source, layer) => [source, layer]));
  const parts = entries.map((entry) => ({
    entry,
    names: namesOf(entry),
    layer: layers.get(entry.from) ?? layers.size,
  }));
  const positions = new Map(entries.map((entry, position) => [entry.key, position]));
  const position = (entry: Entry): number => positions.get(entry.key) ?? 0;
  const kept = mergeMapping(parts, 0).map((part) => part.entry);
  return kept.sort((one, other) => position(one) - position(other));
}

function mergeMapping(given: Part[], depth: number, outerList = ""): Part[] {
  if (isOneLayer(given)) return given;
  const parts = withOverriddenItems(given, depth);
  const names = parts.map((part) => part.names[depth] ?? "");
  const lists = new Set(names.filter((name) => name.includes("[0]")).map((name) => name.split("[0]")[0]));
  const members = Map.groupBy(parts, (part) => {
    const name = part.names[depth] ?? "";
    const starts = [...name.matchAll(INDEX)].map(({ index }) => name.slice(0, index));
    return starts.find((start) => lists.has(start) && start.length > outerList.length) ?? name;
  });
  return [...members].flatMap(([name, member]) => mergeMember(name, member, depth));
}

/** Takes a real list apart if stronger layers override or append single items. */
function withOverriddenItems(parts: Part[], depth: number): Part[] {
  const indexes = parts.flatMap(({ names, layer }) => {
    const name = names[depth] ?? "";
    return [...name.matchAll(INDEX)].map((it) => ({ list: name.slice(0, it.index), index: Number(it[1]), layer }));
  });
  const keyed = Map.groupBy(indexes, ({ list }) => list);
  return parts.flatMap((part) => {
    if (part.names.length > depth + 1 || !isJson(part, "[")) return part;
    const name = part.names[depth] ?? "";
    const stronger = keyed.get(name)?.filter(({ layer }) => layer < part.layer) ?? [];
    const first = stronger.reduce((least, { index }) => Math.min(least, index), Infinity);
    const values = stronger.length && first ? (typed(part.entry) as unknown[]) : [];
    if (first < 1 || first > values.length) return part;
    const items = values.map((value, index) => moved(part, [...part.names.slice(0, -1), `${name}[${index}]`], value));
    // Its items replace it, and then become a list again.
    return [...items, { ...part, layer: Infinity }];
  });
}

/** Merges what all layers have at one name, with the items of a list that is stored as `name[0]`. */
function mergeMember(name: string, parts: Part[], depth: number): Part[] {
  const kinds = Map.groupBy(parts, (part) => {
    if (part.names[depth] !== name) return "item";
    return part.names.length > depth + 1 || isJson(part, "{") ? "mapping" : "whole";
  });
  const items = kinds.get("item") ?? [];
  const mappings = kinds.get("mapping") ?? [];
  const wholes = kinds.get("whole") ?? [];
  const firstItems = items.filter((part) => part.names[depth]?.startsWith(`${name}[0]`));
  // Mappings merge down to the first layer that has something else.
  const end = strongest([...wholes, ...firstItems]);
  const top = Math.min(end, strongest(mappings));
  // A layer without the first item changes single items.
  const keptItems = mergeMapping(upTo(top, items), depth, name);
  const replacedList = wholes.find((part) => part.layer > top && isJson(part, "["));
  return [
    ...upTo(top, wholes),
    ...(replacedList && keptItems.length ? asList(keptItems, replacedList) : keptItems),
    ...mergeWithin(upTo(end, mappings), depth + 1),
  ];
}

function mergeWithin(mappings: Part[], depth: number): Part[] {
  if (isOneLayer(mappings)) return mappings;
  // Within one layer, the entry with the longer key wins.
  const placeOf = ({ layer, names }: Part): string => JSON.stringify([layer, names]);
  const taken = new Set(mappings.map(placeOf));
  const isFree = (member: Part): boolean => !taken.has(placeOf(member));
  const members = mappings.flatMap((part) => (part.names.length > depth ? part : membersOf(part).filter(isFree)));
  return members.length ? mergeMapping(members, depth) : mappings.slice(0, 1);
}

function membersOf(part: Part): Part[] {
  return Object.entries(typed(part.entry) as object).map(([name, value]) => moved(part, [...part.names, name], value));
}

function moved({ entry, layer }: Part, names: string[], value: unknown): Part {
  return { entry: { ...entry, names, value: jsonText(value) }, names, layer };
}

/** Items that replace a real list become a list, unless they have a gap. */
function asList(items: Part[], replaced: Part): Part[] {
  const all = items.map(({ entry, names }) => ({ entry, steps: stepsOf(names) }));
  const value = assembled(all, stepsOf(replaced.names).length);
  const secret = items.some((item) => item.entry.secret);
  return value ? [{ ...replaced, entry: { ...replaced.entry, value, secret } }] : items;
}

function stepsOf(names: string[]): Step[] {
  return names.flatMap((name) => {
    const indexes = /(\[\d+\])*$/.exec(name)?.[0] ?? "";
    const numbers = [...indexes.matchAll(INDEX)].map((index) => Number(index[1]));
    return [name.slice(0, name.length - indexes.length), ...numbers];
  });
}

/** Returns JSON if the entries are one value, the members of a mapping, or all items of a list. */
function assembled(all: { entry: Entry; steps: Step[] }[], depth: number): string | undefined {
  if (all.length === 1 && all[0]?.steps.length === depth) return jsonText(typed(all[0].entry));
  const groups = Map.groupBy(all, ({ steps }) => steps[depth]);
  const steps = [...groups.keys()];
  const isMapping = steps.every((step) => typeof step === "string");
  const texts = [];
  for (const step of isMapping ? steps : steps.keys()) {
    const group = groups.get(step);
    const text = group && assembled(group, depth + 1);
    if (!text) return undefined;
    texts.push(isMapping ? `${JSON.stringify(step)}:${text}` : text);
  }
  return isMapping ? `{${texts.join()}}` : `[${texts.join()}]`;
}

function isJson({ entry }: Part, bracket: string): boolean {
  return entry.type === "json" && entry.value.trimStart().startsWith(bracket);
}

function isOneLayer(parts: Part[]): boolean {
  return parts.every((part) => part.layer === parts[0]?.layer);
}

function strongest(parts: Part[]): number {
  return parts.reduce((layer, part) => Math.min(layer, part.layer), Infinity);
}

function upTo(layer: number, parts: Part[]): Part[] {
  return parts.filter((part) => part.layer <= layer);
}
