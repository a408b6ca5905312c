import type { ComponentChildren, VNode } from "preact";
import { useEffect, useId, useLayoutEffect, useRef } from "preact/hooks";
import { Button } from "./controls";
import { useLeaveGuard } from "./route";
import { isCommand } from "./typing";

interface Props {
  title: string;
  children: ComponentChildren;
  /** The buttons. The first one with `submit` is the main action. */
  actions?: ComponentChildren;
  onClose?: () => void;
  /** Runs when a button with `submit` is pressed. It gets the `name` of that button. */
  onSubmit?: (button?: string | null) => void;
  /** Whether closing would lose what was typed. If so, it asks first. */
  hasEdits?: boolean;
  wide?: boolean;
}

/** Presses the main button of the dialog, which may refuse and say why. */
export function submitAround(element: Element | null): void {
  element?.closest("dialog")?.querySelector<HTMLElement>("[type=submit]")?.click();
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
  // The keys of the dialog keep working after the focused button has gone.
  useEffect(() => void (document.activeElement === document.body && element.current?.focus()));
  const close = (): void => {
    if (onClose && (!hasEdits || confirm("Discard what you have typed?"))) onClose();
  };
  const instead = (action?: () => void) => (event: Event) => {
    event.preventDefault();
    event.stopPropagation();
    action?.();
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.defaultPrevented || event.isComposing) return;
    if (event.key === "Escape") instead(close)(event);
    if (event.key !== "Enter") return;
    // A key that is held down must not confirm the dialog that it has opened.
    const addsLine = event.target instanceof HTMLTextAreaElement && !isCommand(event);
    if (event.repeat && !addsLine) event.preventDefault();
    else if (isCommand(event)) instead(() => submitAround(event.target as Element))(event);
  };
  return (
    <dialog
      ref={element}
      class={wide ? "wide" : undefined}
      aria-labelledby={id}
      onKeyDown={onKeyDown}
      onCancel={(event) => event.target === element.current && instead(close)(event)}
    >
      <form onSubmit={(event) => instead(() => onSubmit?.(event.submitter?.getAttribute("name")))(event)}>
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
