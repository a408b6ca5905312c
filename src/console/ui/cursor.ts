// Moves the focus through a table with the arrow keys. Tab visits only the current row, and Escape leaves it.

import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { typedBy } from "./typing";

const CONTROLS = "a[href], button:enabled, input, textarea";

export interface Cursor {
  /** The column in which the focus enters. */
  column: number;
  /** Each new object moves the focus to its row. */
  jump?: { row: number };
}

interface Handlers {
  onKeyDown?: (event: KeyboardEvent) => void;
  onBlurCapture?: (event: FocusEvent) => void;
  onFocusIn?: (event: FocusEvent) => void;
}

function controlsOf(parent?: Element | null): HTMLElement[] {
  return [...(parent?.querySelectorAll<HTMLElement>(CONTROLS) ?? [])];
}

/** A hook for the element that scrolls. Its rows have `aria-rowindex`, and `height` in pixels. */
export function useCursor(
  ref: RefObject<HTMLElement | null>,
  length: number,
  height: number,
  cursor?: Cursor,
): Handlers {
  const [place, setPlace] = useState({ row: 0, column: cursor?.column ?? 0 });
  const state = useRef<{ isMoving?: boolean; focused?: Element }>({}).current;
  const indexOf = (row?: Element | null): number => Number(row?.getAttribute("aria-rowindex")) - 2;
  const move = (to: number, column = place.column): void => {
    const [element, row] = [ref.current, Math.max(0, Math.min(to, length - 1))];
    if (!element) return;
    element.scrollTop = Math.min(row * height, Math.max(element.scrollTop, (row + 2) * height - element.clientHeight));
    // The row is rendered before the next key arrives.
    element.dispatchEvent(new Event("scroll"));
    state.isMoving = true;
    setPlace({ row, column });
  };
  // It runs after a dialog that has caused the jump has returned the focus.
  useEffect(() => cursor?.jump && move(cursor.jump.row, cursor.column), [cursor?.jump]);
  useLayoutEffect(() => {
    if (!cursor) return;
    // A field has closed, or a row has gone.
    const isLost = state.focused?.isConnected === false && document.activeElement === document.body;
    for (const row of ref.current?.querySelectorAll("tbody [aria-rowindex]") ?? []) {
      const isCurrent = indexOf(row) === Math.min(place.row, length - 1);
      for (const control of controlsOf(row)) control.tabIndex = isCurrent ? 0 : -1;
      if (!isCurrent || !(state.isMoving || isLost)) continue;
      state.isMoving = false;
      (controlsOf(row.children[place.column])[0] ?? controlsOf(row)[0])?.focus({ preventScroll: true });
    }
  });
  if (!cursor) return {};
  const onFocusIn = (event: FocusEvent): void => {
    state.focused = event.target as Element;
    const cell = state.focused.closest("td");
    if (cell) setPlace({ row: indexOf(cell.parentElement), column: cell.cellIndex });
  };
  const onBlurCapture = (event: FocusEvent): void => {
    if (event.relatedTarget) state.focused = undefined;
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const [{ key }, target] = [event, event.target as HTMLElement];
    // In a row, no character is a shortcut. A field may already have replaced the target.
    if (target !== ref.current && typedBy(event) !== undefined) return event.stopPropagation();
    const isTyping = target.matches("textarea") && key !== "ArrowUp" && key !== "ArrowDown";
    if (isTyping || event.isComposing || event.altKey || event.metaKey || event.shiftKey) return;
    const page = Math.floor((ref.current?.clientHeight ?? 0) / height) - 1;
    const one = target.closest("td") ? 1 : 0;
    const down = { ArrowDown: one, ArrowUp: -one, PageDown: page, PageUp: -page, End: length, Home: -length }[key];
    const right = { ArrowRight: one, ArrowLeft: -one }[key];
    const enters = target === ref.current && key === "Enter";
    if (down !== undefined || enters) move(place.row + (down ?? 0), one ? place.column : cursor.column);
    else if (key === "Escape") ref.current?.focus();
    else if (right) {
      const controls = controlsOf(target.closest("tr")).filter((it) => it.offsetParent);
      controls[controls.indexOf(target) + right]?.focus();
    } else return;
    event.preventDefault();
  };
  return { onFocusIn, onBlurCapture, onKeyDown };
}
