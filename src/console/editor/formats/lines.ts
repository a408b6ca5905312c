// The formats that have only text: .env files and Java properties.

import { attempt, Invalid, type Member, type Remark } from "./tree";

/** Quotes work as in a shell, and `\n` in double quotes is a line break. Variables are not expanded. */
export function parseEnv(original: string, problems: Remark[]): Member[] {
  // Unless all lines end with it, a CRLF in quotes is part of the value.
  const text = /(?<!\r)\n/.test(original) ? original : original.replaceAll("\r\n", "\n");
  const members: Member[] = [];
  const part = /'([^']*)'|"([^"\\]*(?:\\[^][^"\\]*)*)"|\\([^])|([^\s'"\\]+)/y;
  const lineFrom = (at: number): string => text.slice(at, text.includes("\n", at) ? text.indexOf("\n", at) : undefined);
  for (let [at, line] = [0, 1]; at < text.length;) {
    const [start, row] = [at, lineFrom(at)];
    const [head, name = ""] = /^\s*(?:export[ \t]+)?([^=]*)=[ \t]*/.exec(row) ?? [];
    let [value, doubt, problem]: [string, string?, string?] = [""];
    if (!/^\s*(#|$)/.test(row)) {
      if (head === undefined) problem = "missing =";
      else if (/['"]/.test(row.charAt(head.length))) {
        const first = (at += head.length);
        for (let found; (part.lastIndex = at), (found = part.exec(text)); at = part.lastIndex) {
          const [all, single, double, escaped, bare] = found;
          value += single ?? double?.replace(/\\([nrt"\\$`])/g, unescape) ?? escaped ?? bare ?? "";
          if (/\\["\\$`'abfrtv]/.test(all)) doubt = "programs read this backslash differently";
          if (at > first) doubt = "the text after the closing quote is imported, but only shells read it";
        }
        if (/['"]/.test(text.charAt(at))) problem = "missing closing quote";
        else if (!/^\s*(#|$)/.test(lineFrom(at))) problem = "unexpected text after the closing quote";
      } else {
        const rest = row.slice(head.length);
        value = rest.replace(/(^|[ \t])#[^]*/, "").trim();
        if (value.includes("#") || rest.startsWith("#")) doubt = "programs read this # differently: use quotes";
        else if (value.startsWith("`")) doubt = "the backticks are imported, but Node reads them as quotes";
      }
      if (/\$\{.*\}/.test(value)) doubt ??= "${...} is imported as text, but some programs replace it";
      if (problem) problems.push({ line, message: problem });
      else members.push({ name: name.trim(), line, node: { line, text: value, doubt } });
    }
    at += lineFrom(at).length + 1;
    line += text.slice(start, at).split("\n").length - 1;
  }
  return members;
}

const ESCAPES = new Map(Object.entries({ n: "\n", r: "\r", t: "\t", f: "\f" }));

function unescape(_: string, letter: string): string {
  return ESCAPES.get(letter) ?? letter;
}

/** The format of `java.util.Properties`. */
export function parseProperties(text: string, problems: Remark[]): Member[] {
  const [rows, members] = [text.split(/\r\n?|\n/).map((row) => row.replace(/^[ \t\f]+/, "")), [] as Member[]];
  for (let at = 0; at < rows.length;) {
    const line = at + 1;
    let [row = "", logical] = [rows[at++], ""];
    if (/^([#!]|\\?$)/.test(row)) continue;
    for (; /(?<!\\)(\\\\)*\\$/.test(row); row = rows[at++] ?? "") logical += row.slice(0, -1);
    const [, key = "", value = ""] = /^((?:\\.|[^=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(.*)/s.exec(logical + row) ?? [];
    const decode = (part: string): string =>
      part.replace(/\\(u[\da-fA-F]{4}|.)/gs, (all, code: string) => {
        if (code === "u") throw new Invalid(line, "invalid \\u escape: expected four hexadecimal digits");
        return code.length > 1 ? String.fromCharCode(parseInt(code.slice(1), 16)) : unescape(all, code);
      });
    attempt(problems, () => members.push({ name: decode(key), line, node: { line, text: decode(value) } }));
  }
  return members;
}
