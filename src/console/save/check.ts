// Dry runs: what the cluster would say to a plan.

import { ApiError, type Options, type Reply, type Schemas, send } from "../api/client";

/** A stored value may have duplicate keys. The plan has refused them in new ones. */
export const TXN_QUERY = { duplicates: true };

/** Asks the node to refuse a write that would skip the default stages of a policy, and to give them to a draft. */
export const USE_STAGES = { "X-Confman-Rollout": "default" };

export function slugOf(error: unknown): string {
  return error instanceof ApiError ? error.slug : "";
}

/** Whether somebody has changed what a request is conditional on. */
export function isConflict(error: unknown): error is ApiError {
  return slugOf(error) === "precondition-failed";
}

/** Receives the warnings of a dry run. */
export type Warn = (warnings: string[]) => void;

/** The warnings about the unconfirmed changes whose revert a write disarms. A plan has all other warnings. */
export function disarmedReverts({ headers }: Reply): string[] {
  return (headers.get("X-Confman-Warning") ?? "").split("; ").filter((it) => it.startsWith("this disarms "));
}

async function dryRun<T>(path: string, options: Options, warn?: Warn): Promise<T> {
  const reply = await send("POST", path, { ...options, query: { ...options.query, dryRun: true } });
  warn?.(disarmedReverts(reply));
  return JSON.parse(reply.text) as T;
}

/** Why a policy refuses a direct write. One that needs approvals may need stages too. */
export type Requirement = "approvals" | "stages";

export function requirementOf(error: unknown): Requirement | undefined {
  const slug = slugOf(error);
  return slug === "change-required" ? "approvals" : slug === "rollout-required" ? "stages" : undefined;
}

/** What the policies say about direct writes, also those that the user may not read. */
export interface Verdict {
  requirement?: Requirement;
  /** Whether instances could try the values in stages that the user may skip. */
  hasDefaultStages?: boolean;
}

/** Throws a refusal that is not that of a policy. Without `usesStages`, it ignores default stages. */
export async function checkWrites(
  txns: Schemas["TxnRequest"][],
  signal: AbortSignal,
  warn: Warn,
  usesStages: boolean,
): Promise<Verdict> {
  const headers = usesStages ? USE_STAGES : undefined;
  try {
    for (const body of txns) await dryRun("txn", { body, query: TXN_QUERY, headers, signal }, warn);
    return {};
  } catch (error) {
    if (error instanceof ApiError && error.problem?.rolloutIsDefault)
      return { ...(await checkWrites(txns, signal, warn, false)), hasDefaultStages: true };
    const requirement = requirementOf(error);
    if (!requirement) throw error;
    return { requirement };
  }
}

export async function checkOverride(txns: Schemas["TxnRequest"][], signal: AbortSignal, warn: Warn): Promise<void> {
  for (const body of txns) await dryRun("txn", { body, query: { ...TXN_QUERY, override: "dry run" }, signal }, warn);
}

/** A write that lacks approvals is refused before its schemas are checked. A draft is not. Returns that draft. */
export async function checkChange(
  txns: Schemas["TxnRequest"][],
  signal: AbortSignal,
  warn?: Warn,
  restore?: Schemas["Restore"][],
): Promise<Schemas["ChangeRequest"] | undefined> {
  if (txns.length > 1) throw new Error("A change has at most 512 entries or 4 MiB. Save fewer at a time.");
  const body = { ...txns[0], restore, reason: "dry run" };
  return txns[0] && dryRun<Schemas["ChangeRequest"]>("changes", { body, headers: USE_STAGES, signal }, warn);
}
