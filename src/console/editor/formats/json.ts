// JSON as a tree whose numbers keep their digits.

import { DEPTH_MAX, Invalid, isNumber, type Node } from "./tree";

const STRING = String.raw`"[^"\\\n]*(?:\\.[^"\\\n]*)*"`;

/** Replaces the comments and trailing commas of files like appsettings.json by spaces. */
export function withoutComments(text: string): string {
  const blank = (found: string): string => (found.startsWith('"') ? found : found.replace(/[^\r\n]/g, " "));
  const bare = text.replace(new RegExp(String.raw`${STRING}|//.*|/\*[^]*?\*/`, "g"), blank);
  return bare.replace(new RegExp(String.raw`${STRING}|,(?=\s*[\]}])`, "g"), blank);
}

export function parseJson(text: string): Node {
  const tokens = new RegExp(String.raw`([ \t\r\n]*)(${STRING}|[\w.+-]+|[^]|$)`, "y");
  let [token, line, start, end] = ["", 1, 0, 0];
  const next = (): void => {
    end = tokens.lastIndex;
    const [, space = "", found = ""] = tokens.exec(text) ?? [];
    [token, line, start] = [found, line + space.split("\n").length - 1, end + space.length];
  };
  const take = (wanted: string): boolean => token === wanted && (next(), true);
  const expected = (what: string): never => {
    throw new Invalid(line, `invalid JSON: expected ${what}`);
  };
  const string = (): string => {
    try {
      if (token.startsWith('"')) return JSON.parse(token) as string;
    } catch {
      // Reported below.
    }
    return expected("a string in double quotes");
  };
  function list<T>(close: string, item: () => T): T[] {
    const items = [];
    while (!take(close)) {
      if (items.length > 0 && !take(",")) expected(`, or ${close}`);
      items.push(item());
    }
    return items;
  }
  function value(depth: number): Node {
    if (depth > DEPTH_MAX) throw new Invalid(line, `more than ${DEPTH_MAX} levels deep`);
    const [node, from]: [Node, number] = [{ line }, start];
    if (take("[")) node.items = list("]", () => value(depth + 1));
    else if (take("{")) {
      node.members = list("}", () => {
        const member = { name: string(), line };
        next();
        return take(":") ? { ...member, node: value(depth + 1) } : expected(":");
      });
    } else {
      node.isPlain = /^(true|false|null)$/.test(token) || isNumber(token);
      node.text = node.isPlain ? token : token.startsWith('"') ? string() : expected("a value");
      next();
    }
    node.source = text.slice(from, end);
    return node;
  }
  next();
  const root = value(0);
  return token === "" ? root : expected("the end of the text");
}
