// What the cluster accepts in the fields of an entry. The dry run of a preview has the last word.

import { type Content, promoteWarning } from "../../save/edit";
import { hasInvisible } from "../../save/strays";

/** Of a key that is trimmed. */
export function keyProblem(key: string): string | undefined {
  if (!key || new TextEncoder().encode(key).length > 512) return "A key has 1 to 512 bytes.";
  if (/[\p{Cc}\p{Cf}\p{Co}\p{DI}]|[^\S ]/u.test(key)) return "A key has no control or invisible characters.";
  const segments = key.replace(/^\//, "").split("/");
  return segments.some((it) => /^\.{0,2}$/.test(it)) ? "A part between slashes cannot be empty, . or .." : undefined;
}

/** White space around a number or a boolean cannot be meant. */
export function withValue(content: Content, typed: string): Content {
  return { ...content, value: content.type === "number" || content.type === "boolean" ? typed.trim() : typed };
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

interface Labels {
  labels: Record<string, string>;
  problem?: string;
  warning?: string;
}

/** Spaces around names and values are dropped. The other labels of `old` stay as they are. */
export function parseLabels(text: string, old?: Content): Labels {
  const [parsed, stored] = [new Map<string, string>(), labelLines(old)];
  let [problem, warning]: (string | undefined)[] = [];
  for (const line of text.split("\n").filter((line) => line.trim() !== "")) {
    const [, name, typed = ""] = /^\s*([a-zA-Z0-9][\w./-]{0,63})\s*(?::(.*))?$/s.exec(line) ?? [];
    const isNew = !stored.includes(line);
    const value = isNew || name === "promote" ? typed.trim() : typed;
    if (isNew && hasInvisible(name === undefined ? line : value))
      problem ??= `Invisible character in the label ${line}`;
    else if (name === undefined) problem ??= `Invalid label: ${line}. Write name:value.`;
    else if ([...value].length > 128) problem ??= `The value of the label ${name} has more than 128 characters.`;
    else if (parsed.has(name)) problem ??= `Duplicate label: ${name}`;
    else {
      parsed.set(name, value);
      const miss = isNew && /never/i.test(value) && promoteWarning({ labels: { [name]: value } });
      if (miss) problem ??= `${miss} Give it a line of its own.`;
      if (isNew && /[,; ][\w.-]+:/.test(value)) warning ??= `"${line}" is one label. Put each label on its own line.`;
    }
  }
  if (parsed.size > 16) problem ??= "An entry has at most 16 labels.";
  const labels = Object.fromEntries(parsed);
  return { labels, problem, warning: warning ?? promoteWarning({ labels }) };
}
