// What the policies require of a namespace.

import { getAll, type Schemas } from "./client";
import { isWithin } from "./me";

export interface Rules {
  approvals: number;
  hasStages: boolean;
  requiresStages: boolean;
  schemasOf: (key: string) => unknown[];
}

/** Has only the policies that the caller may read. A dry run applies all of them. */
export async function rulesOf(namespace: string, signal?: AbortSignal): Promise<Rules> {
  return rulesIn((await getAll<Schemas["Policy"]>("policies", {}, signal)).items, namespace);
}

export function rulesIn(items: Schemas["Policy"][], namespace: string): Rules {
  const policies = items.filter(({ prefix }) => isWithin(namespace, prefix));
  const schemas = policies.flatMap(({ schemas }) => Object.entries(schemas));
  return {
    approvals: Math.max(0, ...policies.map(({ approvals }) => approvals)),
    hasStages: policies.some(({ rollout }) => rollout?.stages?.length),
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
