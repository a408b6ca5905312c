/** Turns entries into the value that the application sees. */

import { inspect, types } from "node:util";
import { ConfmanError, foreign } from "./errors.js";
import { parseExactly } from "./numbers.js";
import type { Entry } from "./protocol.js";
import type { Immutable, Options } from "./types.js";

export const JOINED = "nested.joined";

type Group = Record<string, unknown>;
type Divided = Entry & { names: string[] };

/** Throws an error of the kind `misfit`. */
export function build<T>(entries: Entry[], { flat, parse }: Options<T>): Immutable<T> {
  const divided = entries.map((entry) => ({ ...entry, names: flat ? [entry.key] : (entry.names ?? namesOf(entry)) }));
  const [tree, secrets] = [nest(divided), divided.filter((entry) => entry.secret).map((entry) => entry.names)];
  let value;
  try {
    value = freeze(parse ? parse(tree) : tree, secrets);
  } catch (error) {
    const key = keyAtFault(error, divided);
    throw foreign("misfit", key ? `${key} does not fit` : "the entries do not fit", error, secrets.length > 0, key);
  }
  if (!types.isPromise(value)) return value as Immutable<T>;
  value.catch(() => {});
  throw new ConfmanError("invalid", "parse must not be async");
}

/** Divides a key like `--nested`. The label lists the dots that are within names. */
export function namesOf({ key, labels }: Pick<Entry, "key" | "labels">): string[] {
  const joined = labels?.[JOINED]?.split(",").map((n) => (/^\s*\+?\d+\s*$/.test(n) ? Number(n) : 0));
  const names = [];
  let start = 0;
  for (const [n, { index: at }] of [...key.matchAll(/\./g)].entries()) {
    const isInBrackets = key.lastIndexOf("[", at) > key.lastIndexOf("]", at) && key.includes("]", at);
    if (joined ? !joined.includes(n + 1) : start < at && at + 1 < key.length && !isInBrackets) {
      names.push(key.slice(start, at));
      start = at + 1;
    }
  }
  return [...names, key.slice(start)];
}

function nest(divided: Divided[]): Group {
  const tree: Group = {};
  const keys = new Map(divided.map(({ names, key }) => [JSON.stringify(names), key]));
  for (const entry of divided) {
    entry.names.reduce((group, name, depth, names) => {
      const outer = keys.get(JSON.stringify(names.slice(0, depth)));
      if (outer) {
        const why = `the key "${outer}" has a value, so "${entry.key}" cannot be nested in it`;
        throw new ConfmanError("misfit", `${why}. Rename one, or use flat: true`, entry.key);
      }
      if (!Object.hasOwn(group, name)) {
        // An assignment to `__proto__` would change the prototype.
        const value = depth + 1 < names.length ? {} : typed(entry);
        Object.defineProperty(group, name, { value, enumerable: true, writable: true, configurable: true });
      }
      return group[name] as Group;
    }, tree);
  }
  return tree;
}

export function typed({ key, value, type }: Entry): unknown {
  try {
    return ["number", "boolean", "json"].includes(type) ? parseExactly(value) : value;
  } catch {
    throw new ConfmanError("misfit", `JavaScript would round a number in ${key}: store it as a string`, key);
  }
}

/** Freezes plain objects and arrays. `console.log` then hides what is at or below the paths of the secrets. */
function freeze(value: unknown, secrets: string[][], visited = new Set<unknown>()): unknown {
  if (typeof value !== "object" || !value || visited.has(value)) return value;
  if (![Object.prototype, Array.prototype, null].includes(Object.getPrototypeOf(value) as object | null)) return value;
  visited.add(value);
  const shown = Object.entries(value as Group).map(([name, member]): [string, unknown] => {
    const below = secrets.filter((path) => !path.length || path[0] === name).map((path) => path.slice(1));
    freeze(member, below, visited);
    return [name, below.some((path) => !path.length) ? "(secret)" : member];
  });
  if (secrets.length) Reflect.defineProperty(value, inspect.custom, { value: () => Object.fromEntries(shown) });
  return Object.freeze(value);
}

/** Reads the path in an error of zod. The part within a value is left out: it may be secret. */
function keyAtFault(error: unknown, divided: Divided[]): string | undefined {
  const { path, code } = (error as { issues?: { path?: unknown; code?: unknown }[] } | undefined)?.issues?.[0] ?? {};
  if (!Array.isArray(path)) return undefined;
  const entry = divided.find(({ names }) => names.every((name, depth) => name === path[depth]));
  return entry?.key ?? ((code === "invalid_type" && path.map(String).join(".")) || undefined);
}
