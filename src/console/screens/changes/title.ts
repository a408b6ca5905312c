// The title of a change is its reason.

import { ApiError, get, pathOf, type Schemas } from "../../api/client";
import { useLoad } from "../../ui/load";
import type { Change } from "./steps";

type Published = Pick<Change, "reason" | "publishedRevision">;

/** By id. The reason of a published change is final. */
const known = new Map<string, Promise<Published | undefined>>();

/** `undefined` if it does not exist, or the caller may not read it. */
function ifReadable<T>(reading: Promise<T>): Promise<T | undefined> {
  return reading.catch((error: unknown) => {
    if (error instanceof ApiError && [403, 404].includes(error.status)) return undefined;
    throw error;
  });
}

async function read(id: string, namespace: string): Promise<Published | undefined> {
  const change = await ifReadable(get<Change>(`changes/${id}`));
  if (change) return { reason: change.reason, publishedRevision: change.publishedRevision };
  // A closed change is removed with the history. The audit log keeps its reason.
  const query = { key: id, action: "change.publish", limit: 1 };
  const event = (await ifReadable(get<Schemas["AuditList"]>(pathOf("audit", namespace), query)))?.items[0];
  return event?.detail ? { reason: event.detail, publishedRevision: event.revision } : undefined;
}

function published(id: string, namespace: string): Promise<Published | undefined> {
  const reading = known.get(id) ?? read(id, namespace);
  known.set(id, reading);
  reading.then(
    (it) => it?.publishedRevision ?? known.delete(id),
    () => known.delete(id),
  );
  return reading;
}

/** A hook. The node gives the draft of a revert the reason `Revert ID`: that id is replaced with its reason. */
export function useTitle(reason = "", namespace = ""): string {
  const id = /^Revert ([0-9a-f]{16})$/.exec(reason)?.[1];
  const { data } = useLoad(async () => (id ? published(id, namespace) : undefined), [id]);
  return data ? `Revert: ${data.reason}` : reason;
}

/** A hook: why an entry was written. Empty if no reason is known. */
export function useReason(event?: Schemas["AuditEvent"]): string {
  const { change, namespace = "", revision, override = "" } = event ?? {};
  const { data } = useLoad(async () => (change ? published(change, namespace) : undefined), [change]);
  const title = useTitle(data?.reason, namespace);
  const isRevert = (data?.publishedRevision ?? revision) !== revision;
  return isRevert ? `Revert: ${title}` : title || override;
}
