// What a promotion writes. The rules are those of `confman promote`.

import { type Entry, get, pathOf } from "../../api/client";
import { lacksSecrets } from "../../api/me";
import { type Edit, isSame } from "../../save/edit";

/** A selected key, with its effective entries. */
export interface Candidate {
  key: string;
  source?: Entry;
  target?: Entry;
  /** Whether it was selected by itself. */
  isNamed: boolean;
}

export interface Plan {
  /** With the stored entries only. Without a source, the target is deleted. */
  steps: Candidate[];
  /** The keys for each reason. */
  skipped: Map<string, string[]>;
}

export function stored(entry?: Entry): Entry | undefined {
  return entry?.from === undefined ? entry : undefined;
}

function whySkip(candidate: Candidate, from: string, prune: boolean): string | undefined {
  const [source, target] = [stored(candidate.source), stored(candidate.target)];
  if (!source && !(target && prune))
    return candidate.source ? `Inherited by ${from}, and not stored there` : `Missing in ${from}`;
  if ([source, target].some((it) => it?.labels?.["promote"] === "never")) return "Has the label promote:never";
  if ((source?.secret || target?.secret) && !candidate.isNamed) return "A secret that was not selected by itself";
  if (source?.secret) return lacksSecrets(from)?.slice(0, -1);
  return isSame(source, target) ? "Already the same" : undefined;
}

export function planOf(candidates: Candidate[], from: string, prune: boolean): Plan {
  const plan: Plan = { steps: [], skipped: new Map() };
  for (const candidate of candidates) {
    const why = whySkip(candidate, from, prune);
    if (!why) plan.steps.push({ ...candidate, source: stored(candidate.source), target: stored(candidate.target) });
    else if (!plan.skipped.get(why)?.push(candidate.key)) plan.skipped.set(why, [candidate.key]);
  }
  return plan;
}

async function revealed(entry: Entry): Promise<Entry> {
  if (!entry.secret) return entry;
  const current = await get<Entry>(pathOf("config", entry.namespace, entry.key));
  if (current.revision === entry.revision) return current;
  throw new Error(`The secret ${entry.key} has changed in ${entry.namespace}. Close this and refresh the comparison.`);
}

/** Reads the secrets of the steps, and leaves out those that turn out to be the same. */
export async function editsOf(steps: Candidate[], namespace: string): Promise<Edit[]> {
  const edits = steps.map(async ({ key, source, target: before }): Promise<Edit[]> => {
    if (!source) return [{ namespace, key, before }];
    const { value, type, labels } = await revealed(source);
    // A secret remains one.
    const after = { value, type, labels, secret: source.secret || before?.secret };
    const known = before && !lacksSecrets(namespace) ? await revealed(before) : before;
    return isSame(known, after) ? [] : [{ namespace, key, before, after }];
  });
  return (await Promise.all(edits)).flat();
}
