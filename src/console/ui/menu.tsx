import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Button } from "./controls";
import "./parts.css";

interface Item {
  title: string;
  whyNot?: string;
  onClick: () => void;
}

/** A button that opens the actions that are rarely needed. */
export function Menu({ label, items }: { label: string; items: Item[] }): VNode {
  const [isOpen, setOpen] = useState(false);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const [element, opener] = [list.current, list.current?.previousElementSibling?.getBoundingClientRect()];
    if (!element || !opener) return;
    element.showPopover();
    element.style.left = `${Math.max(0, opener.right - element.offsetWidth)}px`;
    element.style.top = `${Math.min(opener.bottom, innerHeight - element.offsetHeight)}px`;
    element.querySelector("button")?.focus();
  }, [isOpen]);
  const onKeyDown = (event: KeyboardEvent): void => {
    event.stopPropagation();
    const { nextElementSibling, previousElementSibling } = event.target as Element;
    const next = { ArrowDown: nextElementSibling, ArrowUp: previousElementSibling }[event.key];
    if (next !== undefined) event.preventDefault();
    if (next instanceof HTMLElement) next.focus();
  };
  const choose = (item: Item): void => {
    // This returns the focus.
    list.current?.hidePopover();
    item.onClick();
  };
  return (
    <>
      <Button kind="quiet" icon="more" label={label} onClick={() => setOpen(true)} />
      {isOpen && (
        <div
          ref={list}
          class="popup"
          popover="auto"
          onKeyDown={onKeyDown}
          onToggle={({ newState }) => setOpen(newState === "open")}
        >
          {items.map((item) => (
            <Button whyNot={item.whyNot} onClick={() => choose(item)}>
              {item.title}
            </Button>
          ))}
        </div>
      )}
    </>
  );
}
