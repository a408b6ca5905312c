// The open changes, and those that wait for the signed-in principal.

import { getAll } from "../../api/client";
import { type Change, isMine, lacksFor, missingApprovals, policiesFor, type Policy, whyNotApprove } from "./steps";

/** Newest first. */
export async function openChanges(namespace?: string, signal?: AbortSignal): Promise<Change[]> {
  const states = ["draft", "scheduled", "unconfirmed"];
  const pages = await Promise.all(states.map((state) => getAll<Change>("changes", { state, namespace }, signal)));
  // A change that takes a step between the requests is in two lists.
  const byId = new Map(pages.flatMap(({ items }) => items).map((change) => [change.id, change]));
  return [...byId.values()].sort((a, b) => b.id.localeCompare(a.id));
}

function waits(change: Change, policies: Policy[]): boolean {
  if (change.state === "draft" && missingApprovals(change) > 0 && !whyNotApprove(change, policies)) return true;
  if (lacksFor("writer", change)) return false;
  if (change.state === "unconfirmed") return true;
  if (change.stale) return isMine(change);
  if (change.state !== "draft") return false;
  return missingApprovals(change) === 0 && isMine(change);
}

/** The changes that the principal can approve or confirm now, and the own ones to publish or rebase. */
export async function waitingForMe(signal?: AbortSignal): Promise<Change[]> {
  const open = await openChanges(undefined, signal);
  const policies = await policiesFor(open, signal);
  return open.filter((change) => waits(change, policies));
}
