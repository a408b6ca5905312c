// What the cluster accepts in the fields of an entry. The dry run of a review has the last word.

import type { Content } from "../../save/edit";

export function keyProblem(key: string): string | undefined {
  if (!key || new TextEncoder().encode(key).length > 512) return "A key has 1 to 512 bytes.";
  if (/[\p{Cc}\p{Cf}\p{Co}\p{DI}]|[^\S ]/u.test(key)) return "A key has no control or invisible characters.";
  if (key.trim() !== key) return "A key has no space at its ends.";
  const segments = key.replace(/^\//, "").split("/");
  return segments.some((it) => /^\.{0,2}$/.test(it)) ? "A part between slashes cannot be empty, . or .." : undefined;
}

/** The editor checks JSON and YAML. */
export function valueProblem({ type, value = "" }: Content): string | undefined {
  const isNumber = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(value);
  if (type === "number" && !isNumber) return "Expected a number like 42, -0.5 or 1e6.";
  return type === "boolean" && value !== "true" && value !== "false" ? "Expected true or false." : undefined;
}

/** One label in each line, because its value can contain commas. */
export function labelLines(content?: Content): string[] {
  return Object.entries(content?.labels ?? {}).map(([name, value]) => `${name}:${value}`);
}

export function parseLabels(text: string): { labels: Record<string, string>; problem?: string } {
  const labels = new Map<string, string>();
  let problem: string | undefined;
  for (const line of text.split("\n").filter((line) => line.trim() !== "")) {
    const [, name, value = ""] = /^\s*([a-z0-9][\w./-]{0,63})(?::(.{0,128}))?$/isu.exec(line) ?? [];
    if (name === undefined) problem ??= `Invalid label: ${line}`;
    else if (labels.has(name)) problem ??= `Duplicate label: ${name}`;
    else labels.set(name, value);
  }
  if (labels.size > 16) problem ??= "An entry has at most 16 labels.";
  return { labels: Object.fromEntries(labels), problem };
}
