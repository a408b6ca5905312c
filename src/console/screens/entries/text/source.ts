// The text that the dialog starts with. Only the node reads it.

import { type Content, isSame } from "../../../save/edit";
import type { Plan } from "../../../save/plan";
import { FILE_LINES_MIN, lineCount } from "../../../ui/lines";

/** In Base64, it fills a request. */
const FILE_BYTES_MAX = (6 << 20) - 4096;

export interface Source {
  text: string;
  name?: string;
  /** The bytes of a file. They are sent until the text is edited, so that the node can refuse invalid ones. */
  base64?: string;
}

export async function sourceOf(file: File): Promise<Source> {
  const { name } = file;
  if (file.size > FILE_BYTES_MAX) throw new Error(`The file ${name} is larger than 6 MiB. Use confman import.`);
  const [text, url] = await Promise.all([read(file, "readAsText"), read(file, "readAsDataURL")]);
  return { name, base64: url.split(",")[1] ?? "", text: text.includes("\n") ? text : text.replaceAll("\r", "\n") };
}

/** `readAsText` decodes like the node: as UTF-8, or by a byte order mark. It turns invalid bytes into U+FFFD. */
function read(file: File, method: "readAsText" | "readAsDataURL"): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(new Error(`The file ${file.name} cannot be read.`));
    reader[method](file);
  });
}

/** Characters that YAML forbids, or that an editor hides. */
const INVISIBLE = /[^\P{C}\n]|[\u2028\u2029]/gu;
/** The numbers and booleans that every parser of YAML reads as they are written. */
const LITERALS: Record<string, RegExp> = { number: /^(0|-?[1-9]\d*)(\.\d+)?$/, boolean: /^(true|false)$/ };

/** The entries without the secrets, as a file of `confman pull` with flat keys. No route has the unsaved edits. */
export function writeNamespace(entries: Map<string, Content>): Source {
  const sections = { entries: "", types: "", labels: "" };
  for (const [key, { type, value = "", labels = {}, secret }] of entries) {
    if (secret) continue;
    const [name, isLiteral] = [`  ${inline(key)}:`, LITERALS[type]?.test(value)];
    sections.entries += `${name} ${isLiteral ? value : block(value)}\n`;
    if (!isLiteral && type !== "string") sections.types += `${name} ${type}\n`;
    const lines = Object.entries(labels).map(([name, value]) => `    ${inline(name)}: ${inline(value)}\n`);
    if (lines.length > 0) sections.labels += `${name}\n${lines.join("")}`;
  }
  const parts = Object.entries(sections).map(([name, lines]) =>
    lines || name === "entries" ? `${name}:\n${lines}` : "",
  );
  return { name: "namespace.yaml", text: `confman: namespace/v1\n${parts.join("")}` };
}

function block(text: string): string {
  const isBlock = /^\S.*\n/.test(text) && !/ \n| $|\n\n$/.test(text) && text.search(INVISIBLE) < 0;
  if (!isBlock) return lineCount(text) >= FILE_LINES_MIN ? quotedLines(text) : inline(text);
  return `|${text.endsWith("\n") ? "" : "-"}\n${text.replace(/\n$/, "").replace(/^(?=.)/gm, "    ")}`;
}

/** One line for each line of a text that a block cannot hold, like a file with CRLF. A backslash joins them. */
function quotedLines(text: string): string {
  const lines = text.split(/(?<=\n)/).map((line) => quoted(line).slice(1, -1).replace(/^ /, "\\ "));
  return `"\\\n    ${lines.join("\\\n    ")}"`;
}

function inline(text: string): string {
  const isWord = /^(true|false|null|yes|no|on|off|y|n)$/i.test(text);
  if (/^[\p{L}/$][\p{L}\p{N} -~]*$/u.test(text) && !/: | #|[: ]$/.test(text) && !isWord) return text;
  if (/["\\]/.test(text) && !/[\p{C}\u2028\u2029]/u.test(text)) return `'${text.replaceAll("'", "''")}'`;
  return quoted(text);
}

function quoted(text: string): string {
  const escape = (char: string): string => {
    const digits = (char.codePointAt(0) ?? 0).toString(16);
    return digits.length > 4 ? `\\U${digits.padStart(8, "0")}` : `\\u${digits.padStart(4, "0")}`;
  };
  return JSON.stringify(text).replace(INVISIBLE, escape);
}

/**
 * The part of a plan that the user has typed into the text of these entries. The other steps are earlier unsaved edits,
 * or would undo what somebody has written since the text was made.
 */
export function typedPart(plan: Plan, entries: Map<string, Content>): Plan {
  const steps = plan.steps.filter(({ key, deletes, after }) => {
    const old = entries.get(key);
    return deletes ? old && !old.secret : !isSame(old, after);
  });
  const others = new Set<string | undefined>(plan.steps.map(({ key }) => key));
  for (const { key } of steps) others.delete(key);
  const unchanged = plan.unchanged + plan.steps.filter(({ key, deletes }) => !deletes && others.has(key)).length;
  return { ...plan, steps, unchanged, warnings: plan.warnings.filter(({ key }) => !others.has(key)) };
}
