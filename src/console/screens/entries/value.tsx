// The value in a row: plain, masked, or in a field.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { readSecret, whyNotReveal } from "../../api/secrets";
import { Button, CopyButton } from "../../ui/controls";
import { messageOf, useAction } from "../../ui/load";
import { toast } from "../../ui/toast";
import { baseOf, type Drafts, type Row } from "./drafts";
import { valueProblem } from "./fields";

/** More characters do not fit into a row. */
const SHOWN_MAX = 300;

export function fitsInPlace({ content }: Row): boolean {
  const { value = "", secret } = content;
  return !secret && value.length <= SHOWN_MAX && !/[\r\n]/.test(value);
}

export function Preview({ value = "" }: { value?: string }): VNode {
  return value === "" ? <i class="muted">empty</i> : <>{value.slice(0, SHOWN_MAX)}</>;
}

/** The plain text ends with the component, which is mounted anew for each revision. */
export function Secret({ row: { key, entry, draft } }: { row: Row }): VNode {
  const [fetched, setFetched] = useState<string>();
  const { run, busy } = useAction();
  const typed = draft?.after?.value;
  const text = fetched === undefined ? undefined : (typed ?? fetched);
  const toggle = (): void => {
    if (text !== undefined) setFetched(undefined);
    else if (typed !== undefined) setFetched("");
    else if (entry) run(() => readSecret(entry).then(setFetched, (error) => toast(messageOf(error))));
  };
  return (
    <div class="entries-line">
      <span class={`mono clip ${text === undefined ? "muted" : ""}`}>
        {text === undefined ? "••••••••" : <Preview value={text} />}
      </span>
      <Button
        kind="quiet"
        icon={text === undefined ? "reveal" : "lock"}
        label={`${text === undefined ? "Reveal" : "Hide"} ${key}`}
        whyNot={entry && typed === undefined ? whyNotReveal(entry) : undefined}
        busy={busy}
        onClick={toggle}
      />
      {text !== undefined && <CopyButton text={text} label={`Copy ${key}`} />}
    </div>
  );
}

/** Each keystroke goes into the draft, so that the row can scroll out of view. Escape restores the earlier one. */
export function InPlace({ row, drafts, onDone }: { row: Row; drafts: Drafts; onDone: () => void }): VNode {
  const [opened] = useState(row);
  const [value, setValue] = useState(opened.content.value);
  const element = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    element.current?.focus();
    element.current?.select();
    return onDone;
  }, []);
  const input = (value: string): void => {
    setValue(value);
    drafts.put([{ key: row.key, before: baseOf(opened), after: { ...opened.content, value } }]);
  };
  const press = (event: KeyboardEvent): void => {
    if (event.isComposing || (event.key !== "Enter" && event.key !== "Escape")) return;
    event.preventDefault();
    if (event.key === "Escape") drafts.put([opened.draft ?? { key: row.key }]);
    const cell = element.current?.parentElement;
    onDone();
    // The button replaces the field in a microtask.
    setTimeout(() => document.activeElement === document.body && cell?.querySelector("button")?.focus());
  };
  const problem = valueProblem({ ...opened.content, value });
  return (
    <input
      ref={element}
      class="entries-value mono"
      aria-label={`Value of ${row.key}`}
      aria-invalid={problem !== undefined}
      title={problem}
      autocomplete="off"
      spellcheck={false}
      value={value}
      onInput={(event) => input(event.currentTarget.value)}
      onKeyDown={press}
      onBlur={onDone}
    />
  );
}
