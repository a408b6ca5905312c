// A whole namespace as one YAML text with flat keys.

import type { Content } from "../../save/edit";
import { flatten, isObject, newReading, put, type Reading } from "./reading";
import { attempt, Invalid, type Member, type Node, plain, type Value, valueOf } from "./tree";
import { documentOf, fits } from "./types";
import { doubtOf, parseYaml } from "./yaml";

/** Characters that YAML forbids, or that an editor hides. */
const INVISIBLE = /[^\P{C}\n]|[\u2028\u2029]/gu;

/** Leaves out the secrets. */
export function writeNamespace(entries: Map<string, Content>): string {
  const shown = [...entries].filter(([, { secret }]) => !secret).sort(([a], [b]) => (a < b ? -1 : 1));
  return shown.map(([key, { type, value = "" }]) => `${inline(key)}: ${written({ type, value })}\n`).join("");
}

function written({ type, value }: Value): string {
  if (type === "number" || type === "boolean") return value;
  if (type === "json") return value.trim().replace(/\r\n?|\n/g, "\n  ");
  const isBlock = /^\S.*\n/.test(value) && !/ \n| $|\n\n$/.test(value) && value.search(INVISIBLE) < 0;
  if (!isBlock) return inline(value);
  return `|${value.endsWith("\n") ? "" : "-"}\n${value.replace(/\n$/, "").replace(/^(?=.)/gm, "  ")}`;
}

function inline(text: string): string {
  const isSafe = /^[\p{L}\d_/$][\p{L}\p{N} -~]*$/u.test(text) && !/: | #|[: ]$/.test(text);
  if (isSafe && plain(text).type === "string" && !doubtOf(text)) return text;
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(text).replace(INVISIBLE, (found) => found.split("").map(escape).join(""));
}

/** Reads an edited text of {@link writeNamespace}. A missing key is deleted, unless it is a secret. */
export function readNamespace(text: string, entries: Map<string, Content>): Reading {
  const reading = newReading();
  const parse = (): Member[] => {
    const [root, other] = parseYaml(text);
    if (other) throw new Invalid(other.line, "expected one document");
    const isWhole = (key: string, node: Node): boolean => node.source !== undefined || isObject(entries.get(key));
    return root ? flatten(root, isWhole, reading.problems) : [];
  };
  const leaves = attempt(reading.problems, parse);
  if (!leaves) return reading;
  for (const leaf of leaves) {
    const old = entries.get(leaf.name);
    put(reading, leaf, old, () => {
      if (old?.secret) throw new Invalid(leaf.line, "this is a secret: change it in the table");
      return edited(leaf.node, old);
    });
  }
  for (const [key, { secret }] of entries) if (!secret && !reading.lines.has(key)) reading.changes.set(key, undefined);
  return reading;
}

/** An entry keeps its type if the new value fits it. */
function edited(node: Node, old?: Content): Value {
  const before = old && { type: old.type, value: old.value ?? "" };
  if (before?.type === "json" && node.source === written(before)) return before;
  const found = valueOf(node);
  const asJson: Value = { type: "json", value: node.source?.replaceAll("\n  ", "\n") ?? "" };
  if ((found.type === "json" || before?.type === "json") && !node.tag && fits(asJson)) return asJson;
  if (!before) return found;
  const isDocument = node.text === undefined && (before.type === "json" || before.type === "yaml");
  if (isDocument && documentOf(found) === documentOf(before)) return before;
  if (node.text === undefined && !isDocument) return found;
  const isLiteral = before.type === "string" || before.type === "yaml";
  const kept = { type: before.type, value: isLiteral ? (node.text ?? found.value) : found.value };
  return kept.value === before.value || fits(kept) ? kept : found;
}
