// Reads schemas from the text of a response. JSON.parse would round their large numbers.

import type { Schemas } from "../../api/client";

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

const opens = (token?: string): boolean => token === "{" || token === "[";
const closes = (token?: string): boolean => token === "}" || token === "]";

/** The tokens of each member of an object. */
function members(tokens: string[]): Map<string, string[]> {
  const found = new Map<string, string[]>();
  let [depth, start] = [0, 1];
  tokens.forEach((token, at) => {
    if (depth === 1 && (token === "," || token === "}") && at > start) {
      found.set(JSON.parse(tokens[start] ?? "") as string, tokens.slice(start + 2, at));
      start = at + 1;
    }
    depth += Number(opens(token)) - Number(closes(token));
  });
  return found;
}

function indented(tokens: string[]): string {
  let depth = 0;
  const pieces = tokens.map((token, at) => {
    const previous = tokens[at - 1];
    depth += Number(opens(previous)) - Number(closes(token));
    const startsLine = previous === "," || opens(previous) !== closes(token);
    return (startsLine ? `\n${"  ".repeat(depth)}` : previous === ":" ? " " : "") + token;
  });
  return pieces.join("");
}

export interface Schema {
  pattern: string;
  text: string;
}

/** `policy` is valid JSON. */
export function schemasIn(policy: string): Schema[] {
  const schemas = members(members(policy.match(TOKEN) ?? []).get("schemas") ?? []);
  return [...schemas].map(([pattern, tokens]) => ({ pattern, text: indented(tokens) }));
}

/** Whether a pattern looks like a list, a regular expression or a quotation. It would then protect no key. */
export function isDoubtful(pattern: string): boolean {
  return /[\s,;|?\\{\p{Cf}]|^["'^]|^\.\*|\$$/u.test(pattern);
}

/** Says why the schemas cannot be sent, or returns `undefined`. */
export function schemasProblem(schemas: Schema[]): string | undefined {
  for (const [at, { pattern, text }] of schemas.entries()) {
    if (!pattern) return `Schema ${at + 1} needs a key pattern.`;
    if (schemas.findIndex((other) => other.pattern === pattern) < at) return `Two schemas have the pattern ${pattern}.`;
    try {
      JSON.parse(text);
    } catch {
      return `Schema ${at + 1} is invalid JSON.`;
    }
  }
}

/** The body of a request. The schemas have no {@link schemasProblem}. */
export function policyText(settings: Schemas["SetPolicyRequest"], schemas: Schema[]): string {
  const pairs = schemas.map(({ pattern, text }) => `${JSON.stringify(pattern)}:${text}`);
  return JSON.stringify({ ...settings, schemas: {} }).replace(/}}$/, () => `${pairs.join()}}}`);
}
