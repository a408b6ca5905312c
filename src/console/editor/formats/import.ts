// Merges a file into a namespace, as `confman import` does.

import type { Content } from "../../save/edit";
import type { Format } from "./file";
import { parseJson, withoutComments } from "./json";
import { parseEnv, parseProperties } from "./lines";
import { flatten, isObject, newReading, put, type Reading } from "./reading";
import { attempt, type Member, type Value, valueOf } from "./tree";
import { documentOf, fits } from "./types";
import { parseYaml } from "./yaml";

export function readImport(text: string, format: Format, entries: Map<string, Content>, asSecrets = false): Reading {
  const reading = newReading();
  const { problems, warnings } = reading;
  const hasTypes = format === "yaml" || format === "json";
  const parse = (text: string): Member[] => {
    if (!hasTypes) return (format === "env" ? parseEnv : parseProperties)(text, problems);
    const roots = format === "yaml" ? parseYaml(text) : [parseJson(withoutComments(text))];
    return roots.flatMap((root) => flatten(root, (key) => isObject(entries.get(key)), problems));
  };
  const leaves = new Map<string, Member>();
  for (const leaf of attempt(problems, () => parse(text.replace(/^\uFEFF/, ""))) ?? []) {
    const { name, line } = leaf;
    const earlier = leaves.get(name);
    if (earlier) warnings.push({ line, message: `${name}: replaces the value on line ${earlier.line}` });
    leaves.set(name, leaf);
    // Merging the documents of all profiles would give a configuration that none of them has.
    if (/^spring\.(profiles$|config\.activate\.)/.test(name)) {
      problems.push({ line, message: "Remove the documents of profiles, or use confman import --spring-profile" });
    }
    if (name === "apiVersion" && /\bkind"?:\s*"?(ConfigMap|Secret|List)\b/.test(text)) {
      problems.push({ line, message: "Use confman import for objects of Kubernetes" });
    }
  }
  for (const leaf of leaves.values()) {
    const [{ node }, old] = [leaf, entries.get(leaf.name)];
    const read = (): Value => {
      const found = valueOf(node);
      if (format === "json" && (node.items ?? node.members?.length)) found.value = node.source ?? found.value;
      return old ? fit(found, old, hasTypes) : found;
    };
    put(reading, leaf, old, read, asSecrets);
  }
  return reading;
}

/** Gives a value what its format cannot express: the type of the entry, and its notation. */
function fit(found: Value, { type, value }: Content, hasTypes: boolean): Value {
  const isText = found.type === "string";
  if (value !== undefined) {
    const isEqual =
      !hasTypes || (type === "yaml" && isText)
        ? found.value === value || (found.value === "" && type === "json" && value.trim() === "null")
        : isSameDocument(found, { type, value });
    if (isEqual) return { type, value };
  }
  const mayKeep = !hasTypes || (type === "yaml" && (isText || found.value.startsWith("{")));
  return mayKeep && fits({ type, value: found.value }) ? { type, value: found.value } : found;
}

function isSameDocument(one: Value, other: Value): boolean {
  // A YAML export writes 1e6 as 1.0e+6.
  const [a, b] = [one, other].map((it) =>
    documentOf(it)?.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|(?<=\d)(?:\.0)?[eE]\+?/g, (_, text?: string) => text ?? "e"),
  );
  return a !== undefined && a === b;
}
