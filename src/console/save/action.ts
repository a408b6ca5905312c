// A save goes on when the user closes its dialog.

import { useLayoutEffect, useRef } from "preact/hooks";
import { type Action, messageOf, useAction } from "../ui/load";
import { toast } from "../ui/toast";

/** A hook like `useAction`. If the component is gone when the work fails, a toast shows the error. */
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
