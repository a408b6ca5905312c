// Reads and writes the entries of a namespace as text.

import { check } from "../check";
import type { Reading } from "./reading";
import type { Remark } from "./tree";

export { decodeFile, detectFormat, type Format } from "./file";
export { readImport } from "./import";
export { readNamespace, writeNamespace } from "./namespace";

/** Where the changed entries violate their schemas. */
export function violationsOf({ changes, lines }: Reading, schemasOf: (key: string) => unknown[]): Remark[] {
  return [...changes].flatMap(([key, content]) => {
    const schemas = schemasOf(key);
    if (content?.value === undefined || schemas.length === 0) return [];
    const language = content.type === "string" ? "text" : content.type === "yaml" ? "yaml" : "json";
    const findings = check(content.value, language, schemas);
    return findings.map(({ message }) => ({ line: lines.get(key) ?? 1, message: `${key}: ${message}` }));
  });
}
