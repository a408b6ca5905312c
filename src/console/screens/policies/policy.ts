import { pathOf, ApiError, type Options, type Schemas, send } from "../../api/client";
import { type Schema, schemasIn } from "./source";

export type Policy = Omit<Schemas["Policy"], "schemas"> & { schemas: Schema[] };

export function policyPath(prefix: string): string {
  return pathOf("policies", prefix);
}

/** Returns null if the namespace has no policy of its own. */
export async function readPolicy(prefix: string, options?: Options): Promise<Policy | null> {
  try {
    const { text } = await send("GET", policyPath(prefix), options);
    return { ...(JSON.parse(text) as Schemas["Policy"]), schemas: schemasIn(text) };
  } catch (error) {
    if (error instanceof ApiError && error.slug === "not-found") return null;
    throw error;
  }
}
