// Dry runs: what the cluster would say to a plan.

import { ApiError, type Query, request, type Schemas } from "../api/client";

/** A stored value may have duplicate keys. The plan has refused them in new ones. */
export const TXN_QUERY = { duplicates: true };

export function slugOf(error: unknown): string {
  return error instanceof ApiError ? error.slug : "";
}

function dryRun(path: string, body: object, query: Query, signal: AbortSignal): Promise<unknown> {
  return request("POST", path, { query: { ...query, dryRun: true }, body, signal });
}

/** Returns whether a policy wants approvals. Throws any other refusal. */
export async function checkWrites(txns: Schemas["TxnRequest"][], signal: AbortSignal): Promise<boolean> {
  try {
    for (const txn of txns) await dryRun("txn", txn, TXN_QUERY, signal);
    return false;
  } catch (error) {
    if (slugOf(error) === "change-required") return true;
    throw error;
  }
}

export async function checkOverride(txns: Schemas["TxnRequest"][], signal: AbortSignal): Promise<void> {
  for (const txn of txns) await dryRun("txn", txn, { ...TXN_QUERY, override: "dry run" }, signal);
}

/** A write that lacks approvals is refused before its schemas are checked. A draft is not. */
export async function checkChange(txns: Schemas["TxnRequest"][], signal: AbortSignal): Promise<void> {
  if (txns.length > 1) throw new Error("A change has at most 512 entries or 4 MiB. Save fewer at a time.");
  for (const txn of txns) await dryRun("changes", { ...txn, reason: "dry run" }, {}, signal);
}
