// How a save reports its failure.

import { useLayoutEffect, useRef } from "preact/hooks";
import { ApiError } from "../api/client";
import { type Action, messageOf, useAction } from "../ui/load";
import { toast } from "../ui/toast";

/** A hook like `useAction`. A save goes on when its dialog is closed, and a toast then shows the error. */
export function useSave(): Action {
  const action = useAction();
  const isGone = useRef(false);
  useLayoutEffect(() => () => void (isGone.current = true), []);
  const report = (error: unknown): never => {
    if (isGone.current) toast(`Saving has failed. ${messageOf(error)}`);
    throw error;
  };
  return { ...action, run: (work) => action.run(() => work().catch(report)) };
}

/** The error of a request after earlier ones have succeeded. `done` is a sentence that says what those wrote. */
export function afterPartialWrite(done: string, error: unknown): Error {
  // The node knows only of the last request.
  const why = messageOf(error).replace(/^Nothing was written: |, nothing was deleted/, "");
  const message = `${done} The rest has failed. ${messageOf(why)}`;
  return error instanceof ApiError ? new ApiError(message, error.status, error.problem) : new Error(message);
}
