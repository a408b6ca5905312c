// Dry runs: what the cluster would say to a plan.

import { ApiError, type Query, type Reply, type Schemas, send } from "../api/client";

/** A stored value may have duplicate keys. The plan has refused them in new ones. */
export const TXN_QUERY = { duplicates: true };

export function slugOf(error: unknown): string {
  return error instanceof ApiError ? error.slug : "";
}

/** Whether somebody has changed what a request is conditional on. */
export function isConflict(error: unknown): boolean {
  return slugOf(error) === "precondition-failed";
}

/** Receives the warnings of a dry run. */
export type Warn = (warnings: string[]) => void;

/** The warnings about the unconfirmed changes whose revert a write disarms. A plan has all other warnings. */
export function disarmedReverts({ headers }: Reply): string[] {
  return (headers.get("X-Confman-Warning") ?? "").split("; ").filter((it) => it.startsWith("this disarms "));
}

async function dryRun<T>(path: string, body: object, query: Query, signal: AbortSignal, warn?: Warn): Promise<T> {
  const reply = await send("POST", path, { query: { ...query, dryRun: true }, body, signal });
  warn?.(disarmedReverts(reply));
  return JSON.parse(reply.text) as T;
}

/** Why a policy refuses a direct write. One that needs approvals may need stages too. */
export type Requirement = "approvals" | "stages";

export function requirementOf(error: unknown): Requirement | undefined {
  const slug = slugOf(error);
  return slug === "change-required" ? "approvals" : slug === "rollout-required" ? "stages" : undefined;
}

/** Returns what a policy requires instead of these writes. Throws any other refusal. */
export async function checkWrites(
  txns: Schemas["TxnRequest"][],
  signal: AbortSignal,
  warn: Warn,
): Promise<Requirement | undefined> {
  try {
    for (const txn of txns) await dryRun("txn", txn, TXN_QUERY, signal, warn);
    return undefined;
  } catch (error) {
    if (!requirementOf(error)) throw error;
    return requirementOf(error);
  }
}

export async function checkOverride(txns: Schemas["TxnRequest"][], signal: AbortSignal, warn: Warn): Promise<void> {
  for (const txn of txns) await dryRun("txn", txn, { ...TXN_QUERY, override: "dry run" }, signal, warn);
}

/** A write that lacks approvals is refused before its schemas are checked. A draft is not. Returns that draft. */
export async function checkChange(
  txns: Schemas["TxnRequest"][],
  signal: AbortSignal,
  warn?: Warn,
  restore?: Schemas["Restore"][],
): Promise<Schemas["ChangeRequest"] | undefined> {
  if (txns.length > 1) throw new Error("A change has at most 512 entries or 4 MiB. Save fewer at a time.");
  return (
    txns[0] && dryRun<Schemas["ChangeRequest"]>("changes", { ...txns[0], restore, reason: "dry run" }, {}, signal, warn)
  );
}
