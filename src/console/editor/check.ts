// Finds the errors of a value, each with its place in the text.

import { type SchemaObject, Validator } from "@cfworker/json-schema";
import { jsonLanguage } from "@codemirror/lang-json";
import { type Document, isNode, isScalar, parseAllDocuments, visit } from "yaml";
import type { Content } from "../save/edit";

export type Language = "text" | "json" | "yaml";

export interface Finding {
  from: number;
  to: number;
  message: string;
}

export function check(text: string, language: Language, schemas: unknown[]): Finding[] {
  if (language === "text")
    return violations(text, schemas).map(({ message }) => ({ from: 0, to: text.length, message }));
  const syntax = language === "json" ? jsonError(text) : undefined;
  if (syntax) return [syntax];
  const documents = parseAllDocuments(text, { merge: language === "yaml", prettyErrors: false, uniqueKeys: false });
  return documents.flatMap((document): Finding[] => {
    const errors = language === "yaml" ? document.errors : [];
    const findings = errors.map(({ pos: [from, to], message }) => ({ from, to, message }));
    findings.push(...duplicates(document));
    if (findings.length > 0 || schemas.length === 0) return findings;
    try {
      const value: unknown = language === "json" ? JSON.parse(text) : document.toJS();
      return violations(value, schemas).map(({ path, message }) => ({ ...placeOf(document, path), message }));
    } catch (error) {
      return [{ ...placeOf(document, []), message: (error as Error).message }];
    }
  });
}

/** How an entry violates its schemas. */
export function violationsOf(content: Content | undefined, schemas: unknown[]): string[] {
  if (content?.value === undefined || schemas.length === 0) return [];
  const language = content.type === "string" ? "text" : content.type === "yaml" ? "yaml" : "json";
  return check(content.value, language, schemas).map(({ message }) => message);
}

function jsonError(text: string): Finding | undefined {
  try {
    JSON.parse(text);
  } catch {
    // Browsers word their errors differently, and do not always give the place.
    const cursor = jsonLanguage.parser.parse(text).cursor();
    while (!cursor.type.isError && cursor.next());
    return { from: cursor.from, to: cursor.to, message: "Invalid JSON" };
  }
}

/** The check of the parser takes quadratic time. */
function duplicates(document: Document): Finding[] {
  const findings: Finding[] = [];
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<string>();
      for (const { key } of items) {
        if (!isScalar(key) || typeof key.value === "symbol") continue;
        const [name, [from, to]] = [key.source ?? "", key.range ?? [0, 0]];
        if (seen.has(name)) findings.push({ from, to, message: `Duplicate key ${name}` });
        seen.add(name);
      }
    },
  });
  return findings;
}

/** These only say that a subschema has failed, which has its own error. */
const SUMMARIES = ["properties", "patternProperties", "items", "prefixItems", "$ref", "allOf", "if", "false"];

/** Draft 6 is a part of draft 7. */
function draftOf($schema: string): "4" | "7" | "2019-09" | "2020-12" {
  if ($schema.includes("draft-04")) return "4";
  if (/draft-0[67]/.test($schema)) return "7";
  return $schema.includes("2019-09") ? "2019-09" : "2020-12";
}

function violations(value: unknown, schemas: unknown[]): { path: string[]; message: string }[] {
  return schemas.flatMap((schema) => {
    try {
      // The validator refuses a schema that declares draft 6.
      const { $schema = "", ...rules } = schema as SchemaObject;
      // For the cluster, `format` is an annotation.
      const options = { defaultDraft: draftOf($schema), shortCircuit: false, formatAssertions: false };
      const { errors } = new Validator(typeof schema === "boolean" ? schema : rules, options).validate(value);
      const causes = errors.filter(({ keyword }) => !SUMMARIES.includes(keyword));
      return (causes.length > 0 ? causes : errors.slice(0, 1)).map(({ instanceLocation, error }) => {
        const parts = instanceLocation.split("/").slice(1).map(decodeURIComponent);
        return { path: parts.map((part) => part.replaceAll("~1", "/").replaceAll("~0", "~")), message: error };
      });
    } catch {
      // A schema that only the cluster supports. The dry run checks it.
      return [];
    }
  });
}

function placeOf(document: Document, path: string[]): { from: number; to: number } {
  const node = document.getIn(path, true);
  if (!isNode(node) && path.length > 0) return placeOf(document, path.slice(0, -1));
  const [from, to] = (isNode(node) && node.range) || [0, 0];
  return { from, to: isScalar(node) ? to : from + 1 };
}
