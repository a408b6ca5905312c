// Whether a text is a value of a type, and what it means.

import { parseJson } from "./json";
import { attempt, isNumber, jsonOf, type Value, valueOf } from "./tree";
import { parseYaml } from "./yaml";

export function fits({ type, value }: Value): boolean {
  if (type === "number") return isNumber(value);
  if (type === "boolean") return value === "true" || value === "false";
  return attempt([], () => (type === "yaml" ? parseYaml(value) : documentOf({ type, value }))) !== undefined;
}

/** JSON that is equal for the same document in any notation. `undefined` unless the value is one valid document. */
export function documentOf({ type, value }: Value): string | undefined {
  if (type === "string") return JSON.stringify(value);
  return attempt([], () => {
    const [root, other] = type === "yaml" ? parseYaml(value) : [parseJson(value)];
    return root && !other ? jsonOf(valueOf(root, true)) : undefined;
  });
}
