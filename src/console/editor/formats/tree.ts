// What the parsers return. The rules are those of `confman import`, in src/cli/source.

import type { Content } from "../../save/edit";

export interface Remark {
  line: number;
  message: string;
}

/** Ends the reading of a text, or of one item. */
export class Invalid extends Error {
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** Returns the result, or adds a problem. */
export function attempt<T>(problems: Remark[], read: () => T, prefix = ""): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof Invalid)) throw error;
    problems.push({ line: error.line, message: prefix + error.message });
    return undefined;
  }
}

export const DEPTH_MAX = 400;

/** A scalar, a list (`items`) or a mapping (`members`). */
export interface Node {
  line: number;
  text?: string;
  /** Whether a scalar has no quotes, so that its text decides its type. */
  isPlain?: boolean;
  items?: Node[];
  /** In the order of the text, with duplicates. */
  members?: Member[];
  tag?: string;
  /** Its text as written, unless it is in the block style of YAML. */
  source?: string;
  /** How other programs read it. */
  doubt?: string;
}

export interface Member {
  name: string;
  line: number;
  node: Node;
}

export interface Value {
  type: Content["type"];
  value: string;
}

export const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;

export function isNumber(text: string): boolean {
  return NUMBER.test(text) && Number.isFinite(Number(text));
}

/** The core schema of YAML 1.2. Numbers get the notation of JSON, and keep their digits. */
export function plain(text: string): Value {
  if (/^(|~|null|Null|NULL)$/.test(text)) return { type: "json", value: "null" };
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return { type: "boolean", value: text.toLowerCase() };
  if (/^(0x[\da-fA-F]{1,32}|0o[0-7]{1,42})$/.test(text)) return { type: "number", value: String(BigInt(text)) };
  const [, sign = "", whole = "", fraction, exponent = ""] =
    /^(?:\+|(-))?(?=\.?\d)(\d*)(?:\.(\d*))?([eE][-+]?\d+)?$/.exec(text) ?? [];
  const digits = fraction === undefined ? whole : `${whole.replace(/^0+/, "") || "0"}.${fraction || "0"}`;
  const value = sign + digits + exponent;
  return isNumber(value) ? { type: "number", value } : { type: "string", value: text };
}

const TAGS = new Map(Object.entries({ "!!int": "number", "!!float": "number", "!!bool": "boolean", "!!null": "json" }));

/** A scalar with its type, or a collection as compact JSON. With `sorted`, equal documents have equal texts. */
export function valueOf(node: Node, sorted = false): Value {
  const { line, text, tag, items, members = [] } = node;
  if (text !== undefined) {
    if (tag ? ["!", "!!str", "!!timestamp"].includes(tag) : !node.isPlain) return { type: "string", value: text };
    if (!tag || TAGS.get(tag) === plain(text).type) return plain(text);
    throw new Invalid(line, TAGS.has(tag) ? `invalid value for the tag ${tag}` : `unsupported tag ${tag}`);
  }
  if (hasOwnTag(node)) throw new Invalid(line, `unsupported tag ${tag}`);
  if (items) return { type: "json", value: `[${items.map((item) => jsonOf(valueOf(item, sorted))).join()}]` };
  const names = new Set<string>();
  const pairs = members.map(({ name, line, node }) => {
    if (names.has(name)) throw new Invalid(line, `duplicate key ${JSON.stringify(name)}`);
    names.add(name);
    return `${JSON.stringify(name)}:${jsonOf(valueOf(node, sorted))}`;
  });
  return { type: "json", value: `{${(sorted ? pairs.sort() : pairs).join()}}` };
}

export function hasOwnTag({ tag = "!", items }: Node): boolean {
  return tag !== "!" && tag !== (items ? "!!seq" : "!!map");
}

export function jsonOf({ type, value }: Value): string {
  return type === "string" ? JSON.stringify(value) : value;
}
