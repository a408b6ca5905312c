// A key presses the nearest control that names it in `aria-keyshortcuts`. `?` lists the keys.

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { Dialog } from "../ui/dialog";

const KEYS = {
  Everywhere: { "/ Ctrl+K": "Search", "?": "Show this list" },
  "Entries and environments": {
    T: "Go to the table",
    F: "Filter",
    "R Ctrl+Enter": "Preview the unsaved edits",
  },
  "In a table": {
    "↑ ↓ ← →": "Move. Also Home, End, Page Up and Page Down",
    "Enter F2": "Edit the value",
    E: "Edit the value, type and labels",
    Delete: "Delete the entry",
    U: "Undo the edit",
  },
  "In one namespace": {
    A: "Add an entry",
    H: "Show the history of the entry",
    M: "Rename the key, or erase old values",
  },
  "In a value or a dialog": {
    Enter: "Apply a value of one line",
    "Shift+Enter": "Add a line",
    "Ctrl+Enter": "Press the main button",
    Esc: "Cancel",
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
      const [target, hasControl] = [event.target as Element, event.ctrlKey || event.metaKey];
      const isTyping = target.closest("input:not([type=checkbox]), textarea, select, .editor") && !hasControl;
      if (isTyping || event.altKey || event.repeat || event.defaultPrevented) return;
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
