// Writes that take effect only if nobody else has written since the page has read.

import { type Options, type Reply, send } from "../../api/client";
import { isConflict } from "../../save/check";

/** What the user has seen of a resource. Without one, it must not exist. */
type Seen = { revision: string } | null | undefined;

export function conditionOf(seen: Seen): Record<string, string> {
  return seen ? { "If-Match": `"${seen.revision}"` } : { "If-None-Match": "*" };
}

interface ConditionalOptions extends Pick<Options, "body"> {
  seen: Seen;
  /** Names the resource in the error, like `hook`. */
  noun: string;
}

/** Like `send`. A conflict is an error for a dialog. */
export async function sendIfUnchanged(
  method: "PUT" | "DELETE",
  path: string,
  { seen, noun, body }: ConditionalOptions,
): Promise<Reply> {
  try {
    return await send(method, path, { body, headers: conditionOf(seen) });
  } catch (cause) {
    if (!isConflict(cause)) throw cause;
    if (!seen) throw new Error(`A ${noun} with this name exists already.`, { cause });
    if (cause.problem?.current === null) throw new Error(`Somebody has deleted this ${noun}.`, { cause });
    throw new Error(`Somebody has changed this ${noun}. Close this to see the change, and try again.`, { cause });
  }
}
