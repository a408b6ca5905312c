// The steps of a change, and who may take them.

import { randomId, request, type Query, type Schemas } from "../../api/client";
import { lacks, me, type Role } from "../../api/me";

export type Change = Schemas["ChangeRequest"];
export type Policy = Schemas["Policy"];

export function namespacesOf(change: Change): string[] {
  return [...new Set(change.diff.map(({ namespace }) => namespace))];
}

export function isMine(change: Change): boolean {
  return change.author === me.get().principal;
}

/** Like `lacks`, for all namespaces of a change. */
export function lacksFor(role: Role, change: Change): string | undefined {
  return namespacesOf(change)
    .map((namespace) => lacks(role, namespace))
    .find(Boolean);
}

/** Whether the principal is its author, or has edited it. */
function hasWritten(change: Change): boolean {
  return isMine(change) || (change.editors ?? []).includes(me.get().principal);
}

export function hasApproved(change: Change): boolean {
  return change.approvals.some(({ principal }) => principal === me.get().principal);
}

export function missingApprovals(change: Change): number {
  const counts = change.approvalsMissing?.map(({ count }) => count) ?? [];
  return Math.max(0, change.approvalsNeeded - change.approvals.length, ...counts);
}

/** Whether it is a draft that somebody has approved, and that needs no further approval. */
export function isApproved(change: Change): boolean {
  return change.state === "draft" && change.approvals.length > 0 && missingApprovals(change) === 0;
}

/** The approvals that count for the namespace that lacks the most. */
export function countedApprovals(change: Change): number {
  return change.approvalsMissing ? change.approvalsNeeded - missingApprovals(change) : change.approvals.length;
}

/** The namespaces that wait for an approval which the principal can give. */
function myPart(change: Change): string[] {
  return (change.approvalsMissing ?? []).map(({ namespace }) => namespace).filter((it) => !lacks("publisher", it));
}

/** A publisher of one namespace that waits is enough. */
export function lacksPublisher(change: Change): string | undefined {
  return myPart(change).length > 0 ? undefined : lacksFor("publisher", change);
}

function countsIn(change: Change, namespace: string): boolean {
  return !hasWritten(change) || (change.selfApprovalIn ?? []).includes(namespace);
}

/** Whether it lacks an approval that the principal can give, and that would count. */
export function needsMyApproval(change: Change): boolean {
  return !hasApproved(change) && myPart(change).some((namespace) => countsIn(change, namespace));
}

export function whyNotApprove(change: Change): string | undefined {
  if (!needsMyApproval(change) && !namespacesOf(change).every((namespace) => countsIn(change, namespace)))
    return isMine(change) ? "You cannot approve your own change." : "You cannot approve a change that you have edited.";
  return lacksPublisher(change) ?? (change.stale ? "Rebase it first: that removes all approvals." : undefined);
}

export function whyNotPublish(change: Change): string | undefined {
  if (change.stale) return "It is stale. Rebase it first.";
  const missing = missingApprovals(change)
    ? `It has ${countedApprovals(change)} of ${change.approvalsNeeded} approvals.`
    : undefined;
  return lacksFor("writer", change) ?? missing;
}

export function whyNotEdit(change: Change): string | undefined {
  return lacksFor("writer", change);
}

/** Takes a step like `approve`. The result is another change if a revert needs approvals. */
export function takeStep(change: Change, step: string, body?: object, query?: Query): Promise<Change> {
  return request("POST", `changes/${change.id}/${step}`, { body, query, idempotencyKey: randomId() });
}

/** Writes the same operations again. It fails unless the entries have the revisions in `compare`. */
export async function rewrite(
  change: Change,
  compare: Schemas["Compare"][],
  edited: Pick<Change, "publishAt" | "confirmWithin"> & { rollout?: Schemas["Rollout"] | null } = {},
): Promise<Change> {
  const path = `changes/${change.id}`;
  // An edit takes no digest, and would undo the edit of somebody else.
  const current = await request<Change>("GET", path, { headers: { "X-Confman-Consistency": "linearizable" } });
  if (current.digest !== change.digest)
    throw new Error("Somebody has edited the change. Close this and read it again.");
  const keep = change.diff.filter((it) => it.proposed?.secret).map(({ namespace, key }) => ({ namespace, key }));
  const ops = change.diff
    .filter((it) => !it.proposed?.secret)
    .map(({ namespace, key, proposed }) =>
      proposed ? { set: { namespace, key, ...proposed } } : { delete: { namespace, key } },
    );
  // The node keeps the stages. `change.rollout` has the defaults of policies, and sending it would pin them.
  const { reason, publishAt, confirmWithin } = change;
  const body = { reason, ops, keep, compare, publishAt, confirmWithin, ...edited };
  return request("PUT", path, { body, headers: { "If-Match": `"${current.revision}"` }, idempotencyKey: randomId() });
}
