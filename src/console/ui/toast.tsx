import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Store } from "./store";

const current = new Store<{ text: string } | undefined>(undefined);

/** Shows a short message for a few seconds. An error that needs an action belongs in `Failure`. */
export function toast(text: string): void {
  const message = { text };
  current.set(message);
  setTimeout(() => current.get() === message && current.set(undefined), 5000);
}

export function Toast(): VNode {
  const [message, element] = [current.use(), useRef<HTMLDivElement>(null)];
  // A popover that opens last lies above dialogs.
  useLayoutEffect(() => {
    element.current?.togglePopover(false);
    element.current?.togglePopover(message !== undefined);
  }, [message]);
  return (
    <div ref={element} class="toast" popover="manual" role="status">
      {message?.text}
    </div>
  );
}
