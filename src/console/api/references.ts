// References like `${db.host}`. Only the node resolves them.

import { ApiError, type Entry } from "./client";

/** The references of a secret are not known. */
export function hasReferences({ type, value }: Entry): boolean {
  return type === "string" && value !== undefined && value.includes("${");
}

/** Whether a read with `resolve` has failed because of a reference. */
export function isBroken(error: unknown): error is ApiError {
  return error instanceof ApiError && ["invalid-value", "payload-too-large"].includes(error.slug);
}
