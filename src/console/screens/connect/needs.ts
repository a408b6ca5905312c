// What an application needs to read a namespace, with all that it inherits.

import { ApiError, type Entry, getAll, pathOf, send } from "../../api/client";
import { isWithin } from "../../api/me";
import { hasReferences, isBroken } from "../../api/references";
import { messageOf } from "../../ui/load";

export interface Needs {
  resolves: boolean;
  /** The namespaces that store its secrets. None is below another. */
  secrets: string[];
  /** Why the recipes may not work. */
  warning?: string;
  /** Two keys that would be one environment variable. */
  clash?: string[];
}

const NONE: Needs = { resolves: false, secrets: [] };

export async function needsOf(namespace: string, signal: AbortSignal): Promise<Needs> {
  try {
    const { items } = await getAll<Entry>(pathOf("config", namespace), { effective: true }, signal);
    const stores = [...new Set(items.filter(({ secret }) => secret).map(({ from }) => from ?? namespace))];
    const secrets = stores.filter((it) => !stores.some((other) => other !== it && isWithin(it, other))).sort();
    const resolves = items.some(hasReferences);
    const warning = resolves ? await whyBroken(namespace, signal) : undefined;
    return { resolves, secrets, warning, clash: await clashOf(namespace, signal) };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.slug === "not-found") return NONE;
    if (error.status !== 403) throw error;
    return { ...NONE, warning: "You cannot read this namespace, so these lines ignore its references and secrets." };
  }
}

/** The node stops at the first entry that it cannot write, like a masked secret. So this can miss a clash. */
async function clashOf(namespace: string, signal: AbortSignal): Promise<string[] | undefined> {
  try {
    await send("GET", pathOf("config", namespace), { query: { format: "env", effective: true }, signal });
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.problem?.keys?.length === 2) return error.problem.keys;
  }
}

async function whyBroken(namespace: string, signal: AbortSignal): Promise<string | undefined> {
  try {
    await getAll(pathOf("config", namespace), { effective: true, resolve: true }, signal);
  } catch (error) {
    if (!isBroken(error)) throw error;
    return `${messageOf(error)}. These lines fail until that is corrected. If your application replaces references itself, leave out the option resolve.`;
  }
}
