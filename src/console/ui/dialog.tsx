import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { Button } from "./controls";
import { useLeaveGuard } from "./route";

interface Props {
  title: string;
  children: ComponentChildren;
  /** The buttons. The last one is the main action. */
  actions?: ComponentChildren;
  onClose?: () => void;
  /** Runs for Enter in a field, and for a button with `submit`. */
  onSubmit?: () => void;
  /** Whether closing would lose what was typed. If so, it asks first. */
  hasEdits?: boolean;
  wide?: boolean;
}

/** A modal dialog, which is open while it is rendered. */
export function Dialog({ title, children, actions, onClose, onSubmit, hasEdits = false, wide }: Props): VNode {
  const [element, id] = [useRef<HTMLDialogElement>(null), useId()];
  useLeaveGuard(hasEdits);
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    // This returns the focus.
    return () => dialog?.close();
  }, []);
  const close = (): void => {
    if (onClose && (!hasEdits || confirm("Discard what you have typed?"))) onClose();
  };
  const instead = (action?: () => void) => (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
    action?.();
  };
  return (
    <dialog
      ref={element}
      class={wide ? "wide" : undefined}
      aria-labelledby={id}
      onKeyDown={(event) => event.key === "Escape" && !event.defaultPrevented && instead(close)(event)}
      onCancel={(event) => event.target === element.current && instead(close)(event)}
    >
      <form onSubmit={instead(onSubmit)}>
        <header class="row">
          <h2 id={id} class="grow">
            {title}
          </h2>
          {onClose && <Button kind="quiet" icon="close" label="Close" onClick={close} />}
        </header>
        <div class="body stack">{children}</div>
        {actions && <footer class="row">{actions}</footer>}
      </form>
    </dialog>
  );
}
