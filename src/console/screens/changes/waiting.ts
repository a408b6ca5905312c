// The open changes, and those that wait for the signed-in principal.

import { useEffect } from "preact/hooks";
import { getAll, writes } from "../../api/client";
import { useLoad } from "../../ui/load";
import { Store } from "../../ui/store";
import { type Change, isMine, lacksFor, missingApprovals, policiesFor, type Policy, whyNotApprove } from "./steps";

const STATES = ["unconfirmed", "scheduled", "draft"];

/** Newest first. */
export async function openChanges(namespace?: string, signal?: AbortSignal): Promise<Change[]> {
  const pages = await Promise.all(STATES.map((state) => getAll<Change>("changes", { state, namespace }, signal)));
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
export async function waitingForMe(open: Change[], signal?: AbortSignal): Promise<Change[]> {
  const policies = await policiesFor(open, signal);
  return open.filter((change) => waits(change, policies));
}

const POLL_MS = 5000;

/** All open changes. Those that go on without a person come first. */
export const allOpen = new Store<Change[]>([]);

/** A hook for the frame: keeps {@link allOpen} current, and counts those that wait. `place` names the screen. */
export function useWaiting(place: string): number {
  const { data, reload } = useLoad(
    async (signal) => {
      const open = await openChanges(undefined, signal);
      allOpen.set(open.toSorted((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state)));
      return waitingForMe(open, signal);
    },
    [],
    POLL_MS,
  );
  useEffect(() => data && reload(), [place, writes.use()]);
  // The next principal may read fewer.
  useEffect(() => () => allOpen.set([]), []);
  return data?.length ?? 0;
}
