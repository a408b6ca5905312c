// A key presses the nearest control that names it in `aria-keyshortcuts`. `?` lists the keys.

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Dialog } from "../ui/dialog";
import { isCommand } from "../ui/typing";

const KEYS = {
  "Outside of fields and rows": {
    "/ Ctrl+K": "Search. Ctrl+K also works in them",
    "?": "Show this list",
    T: "Go to the table",
    F: "Filter",
    A: "Add an entry",
  },
  "In a row": {
    "↑ ↓ ← →": "Move. Also Home, End, Page Up and Page Down",
    Typing: "Replace the value",
    "Enter F2": "Edit the value",
    "Shift+F2": "Edit the value, type and labels",
    Delete: "Mark the entry for deletion",
    "Ctrl+Z": "Undo the edit",
    "Ctrl+Enter": "Preview the unsaved edits",
    Esc: "Leave the row",
  },
  "In a value or a dialog": {
    Enter: "Apply a value of one line. It saves nothing",
    "Shift+Enter": "Add a line",
    "Ctrl+Enter": "Press the main button",
    Esc: "Cancel",
  },
  "On a button that saves, approves, publishes or deletes": {
    "Ctrl+Enter": "Press it. Enter and Space do not",
  },
};

function controlFor(name: string, target: Element): HTMLElement | null | undefined {
  const selector = `[aria-keyshortcuts~="${CSS.escape(name)}" i]`;
  const inRow = target.closest("tr")?.querySelector<HTMLElement>(selector);
  return inRow ?? document.querySelector<HTMLElement>(`main ${selector}:not(td *)`);
}

export function Shortcuts(): VNode | null {
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const [target, hasControl] = [event.target as Element, isCommand(event)];
      const isInField = target.closest("input:not([type=checkbox]), textarea, select, .editor");
      const isForField = isInField && !(hasControl && event.key === "Enter");
      if (isForField || event.isComposing || event.altKey || event.repeat || event.defaultPrevented) return;
      if (document.querySelector("dialog[open]")) return;
      if (event.key === "?") return setOpen(true);
      const control = controlFor(hasControl ? `Control+${event.key}` : event.key, target);
      if (!control) return;
      event.preventDefault();
      if (control.matches("a, button")) control.click();
      else control.focus();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  if (!isOpen) return null;
  return (
    <Dialog title="Keyboard shortcuts" onClose={() => setOpen(false)}>
      {Object.entries(KEYS).map(([title, keys]) => [
        <h3>{title}</h3>,
        <dl class="shortcuts">
          {Object.entries(keys).map(([names, effect]) => [
            <dt>
              {names.split(" ").map((name) => (
                <kbd class="badge">{name}</kbd>
              ))}
            </dt>,
            <dd>{effect}</dd>,
          ])}
        </dl>,
      ])}
    </Dialog>
  );
}
