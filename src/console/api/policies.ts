// What the policies require of a namespace.

import { ApiError, get, pathOf, type Schemas } from "./client";
import { isWithin, lacks } from "./me";
import { namespaceProblem } from "./namespaces";

export interface Rules {
  approvals: number;
  requiresStages: boolean;
  schemasOf: (key: string) => unknown[];
}

/** Has only the policies that the caller may read. A dry run applies all of them. */
export async function rulesOf(namespace: string, signal?: AbortSignal): Promise<Rules> {
  return rulesIn(await policiesAbove([namespace], signal), namespace);
}

/** The policies that apply to one of these namespaces, and that the caller may read. */
export async function policiesAbove(namespaces: string[], signal?: AbortSignal): Promise<Schemas["Policy"][]> {
  const prefixesOf = (namespace: string): string[] =>
    namespace.split("/").map((_, at, parts) => parts.slice(0, at + 1).join("/"));
  const prefixes = [...new Set(namespaces.flatMap(prefixesOf))];
  const read = (prefix: string): Promise<Schemas["Policy"] | []> =>
    get<Schemas["Policy"]>(pathOf("policies", prefix), {}, signal).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 404) return [];
      throw error;
    });
  const readable = prefixes.filter((prefix) => !namespaceProblem(prefix) && !lacks("reader", prefix));
  return (await Promise.all(readable.map(read))).flat();
}

export function rulesIn(items: Schemas["Policy"][], namespace: string): Rules {
  const policies = items.filter(({ prefix }) => isWithin(namespace, prefix));
  const schemas = policies.flatMap(({ schemas }) => Object.entries(schemas));
  return {
    approvals: Math.max(0, ...policies.map(({ approvals }) => approvals)),
    requiresStages: policies.some(({ rolloutRequired }) => rolloutRequired),
    schemasOf: (key) => schemas.filter(([pattern]) => matches(pattern, key)).map(([, schema]) => schema),
  };
}

/** `*` matches any characters. */
function matches(pattern: string, key: string): boolean {
  const [first = "", ...others] = pattern.split("*");
  const last = others.pop();
  if (last === undefined) return key === first;
  let at = first.length;
  for (const part of others) {
    const found = key.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return key.startsWith(first) && key.slice(at).endsWith(last);
}
