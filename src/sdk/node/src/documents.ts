/** Makes entries without a cluster: from an object, or from the file in `CONFMAN_FILE`. */

import { readText } from "./connection.js";
import { ConfmanError } from "./errors.js";
import { parseExactly } from "./numbers.js";
import type { Selection } from "./options.js";
import type { Entry } from "./protocol.js";
import { JOINED, namesOf } from "./values.js";

const STRING_OR_BOUNDARY = /"[^"\\]*(?:\\.[^"\\]*)*"|\}\s*\{/g;

/** The outermost names are keys, so dots divide them. */
export function entriesOf(values: object, isFlat = false): Entry[] {
  if (!isGroup(values)) throw new TypeError("invalid values: expected an object");
  return membersOf(values).flatMap(([key, value]) =>
    isFlat ? { key, type: "json", value: jsonText(value) } : leaves(namesOf({ key }), value),
  );
}

function leaves(names: string[], value: unknown): Entry[] {
  const members = isGroup(value) ? membersOf(value) : [];
  if (members.length) return members.flatMap(([name, member]) => leaves([...names, name], member));
  const followsJoinedDot = names.flatMap((name) => name.split(".").map((_, n) => n > 0));
  const joined = followsJoinedDot.flatMap((isJoined, n) => (isJoined ? n : []));
  return [{ key: names.join("."), type: "json", value: jsonText(value), labels: { [JOINED]: joined.join() } }];
}

/** The inverse of `parseExactly`. */
export function jsonText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(jsonText).join()}]`;
  if (isGroup(value)) {
    const members = membersOf(value).map(([name, member]) => `${JSON.stringify(name)}:${jsonText(member)}`);
    return `{${members.join()}}`;
  }
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && Number.isFinite(value)) return value.toExponential();
  if (value === null || typeof value === "string" || typeof value === "boolean") return JSON.stringify(value);
  throw new TypeError("invalid value: expected one that JSON can represent");
}

/** Reads the lines of `confman export`, or one JSON object. */
export function readFile(file: string, { namespace, prefix }: Selection, isFlat = false): Entry[] {
  const documents = jsonDocuments(file);
  let entries: Entry[];
  if (documents.length && documents.every(isExportedEntry)) {
    entries = documents.filter((entry) => entry.namespace === namespace);
    if (!entries.length) {
      const others = [...new Set(documents.map((entry) => entry.namespace))].join(", ");
      throw new ConfmanError("not-found", `namespace not found: ${namespace}: ${file} has only ${others}`);
    }
  } else if (documents.length === 1 && isGroup(documents[0])) {
    entries = entriesOf(documents[0], isFlat);
  } else {
    const advice = `\`confman render --namespace ${namespace} --format json --nested --out FILE\` or \`confman export\``;
    throw new ConfmanError("invalid", `cannot read CONFMAN_FILE ${file}: expected the JSON of ${advice}`);
  }
  return entries.filter((entry) => entry.key.startsWith(prefix));
}

/** Returns none if the text is invalid, because the error of the parser can quote a secret. */
function jsonDocuments(file: string): unknown[] {
  const list = `[${readText(file).replace(STRING_OR_BOUNDARY, (it) => (it.startsWith('"') ? it : "},{"))}]`;
  try {
    // `parseExactly` relies on valid JSON.
    JSON.parse(list);
    return parseExactly(list) as unknown[];
  } catch (error) {
    if (!(error instanceof RangeError)) return [];
    throw new ConfmanError("misfit", `JavaScript would round a number in ${file}: store it as a string`);
  }
}

function isExportedEntry(document: unknown): document is Entry & { namespace: string } {
  return isGroup(document) && ["namespace", "key", "type", "value"].every((name) => typeof document[name] === "string");
}

function isGroup(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function membersOf(group: Record<string, unknown>): [string, unknown][] {
  return Object.entries(group).filter(([, member]) => member !== undefined);
}
