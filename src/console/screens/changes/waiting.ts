// The open changes, and those that wait for the signed-in principal.

import { useEffect } from "preact/hooks";
import { get, getAll, type Schemas, writes } from "../../api/client";
import { me } from "../../api/me";
import { useLoad } from "../../ui/load";
import { Store } from "../../ui/store";
import { type Change, isMine, lacksFor, missingApprovals, needsMyApproval } from "./steps";

const STATES = ["unconfirmed", "scheduled", "draft"];

/** Newest first. */
export async function openChanges(namespace?: string, signal?: AbortSignal): Promise<Change[]> {
  const pages = await Promise.all(STATES.map((state) => getAll<Change>("changes", { state, namespace }, signal)));
  // A change that takes a step between the requests is in two lists.
  const byId = new Map(pages.flatMap(({ items }) => items).map((change) => [change.id, change]));
  return [...byId.values()].sort((a, b) => b.id.localeCompare(a.id));
}

/** What the principal has to do about a change now, if anything. */
export function taskOf(change: Change): string | undefined {
  const { state, stale, progress, rollout, notice } = change;
  const mayWrite = !lacksFor("writer", change);
  const isOwn = isMine(change) && mayWrite;
  if (stale) return isOwn ? "rebase it" : undefined;
  if (state === "unconfirmed") return mayWrite ? "confirm it" : undefined;
  if (progress) {
    const waitsForPerson = progress.bakingSince && !rollout?.stages?.[progress.stage - 1]?.bake;
    return waitsForPerson && !lacksFor("publisher", change) ? "advance it" : undefined;
  }
  if (state !== "draft") return undefined;
  if (isOwn && notice) return "see why it stopped";
  if (needsMyApproval(change)) return "review it";
  return isOwn && missingApprovals(change) === 0 ? "publish it" : undefined;
}

/** The own changes whose automatic revert has failed. They are closed, so only the problems of the cluster name them. */
async function readFailedReverts(): Promise<Change[]> {
  const { problems } = await get<Schemas["RecentList"]>("recent", { limit: 1 });
  const ids = new Set(problems.filter(({ kind }) => kind === "timer-failed").flatMap(({ change }) => change ?? []));
  const changes = await Promise.all([...ids].map((id) => get<Change>(`changes/${id}`)));
  return changes.filter((change) => change.state === "published" && isMine(change));
}

/** Finding the problems asks all nodes, so it is not part of each poll. */
const FAILED_KEPT_MS = 30_000;
let failed: { context: string; readAt: number; changes: Promise<Change[]> } | undefined;

function failedReverts(): Promise<Change[]> {
  const context = `${me.get().principal} ${writes.get()}`;
  const now = performance.now();
  // The open changes must show even if this read fails.
  if (failed?.context !== context || now - failed.readAt > FAILED_KEPT_MS)
    failed = { context, readAt: now, changes: readFailedReverts().catch(() => []) };
  return failed.changes;
}

export async function waitingForMe(open: Change[]): Promise<Change[]> {
  return [...(await failedReverts()), ...open.filter(taskOf)];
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
      return waitingForMe(open);
    },
    [],
    POLL_MS,
  );
  useEffect(() => data && reload(), [place, writes.use()]);
  // The next principal may read fewer.
  useEffect(() => () => allOpen.set([]), []);
  return data?.length ?? 0;
}
