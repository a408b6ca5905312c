// The value in a row: plain, masked, or in a field.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { expired } from "../../api/credential";
import { lacks } from "../../api/me";
import { hasReferences } from "../../api/references";
import { readSecret, whyNotReveal } from "../../api/secrets";
import { loadEditor } from "../../editor/load";
import { Button, CopyButton } from "../../ui/controls";
import { Excerpt } from "../../ui/excerpt";
import { count } from "../../ui/layout";
import { FILE_LINES_MIN, lineCount } from "../../ui/lines";
import { messageOf, useAction } from "../../ui/load";
import { toast } from "../../ui/toast";
import { isCommand, typedBy } from "../../ui/typing";
import { baseOf, type Drafts, type Row, stateOf } from "./drafts";
import type { Opening } from "./entry";
import { valueProblem, withValue } from "./fields";
import type { EntryMap } from "./live";
import { Problem } from "./problem";
import { Resolved } from "./resolved";

/** More characters do not fit into a row. */
const SHOWN_MAX = 300;

function fitsInPlace({ content }: Row): boolean {
  const { value = "", secret } = content;
  return !secret && value.length <= SHOWN_MAX && !/[\r\n]/.test(value);
}

type Others = (string | undefined)[];

/** The first line that tells a file from another version of it, or else its first line. */
function firstDifferentLine(text: string, others: Others): string {
  const other = others.find((it) => it !== undefined && it !== text) ?? "";
  let at = 0;
  while (at < text.length && text[at] === other[at]) at += 1;
  const start = text.slice(0, at).lastIndexOf("\n") + 1;
  return /\S.*/.exec(text.slice(start, start + SHOWN_MAX))?.[0] ?? "";
}

export function Preview({ value = "", others = [] }: { value?: string; others?: Others }): VNode {
  const lines = lineCount(value);
  if (lines >= FILE_LINES_MIN) {
    return (
      <>
        <span class="muted">{count(lines, "line")}</span> {firstDifferentLine(value, others)}
      </>
    );
  }
  return value === "" ? <i class="muted">empty</i> : <Excerpt text={value} others={others} />;
}

interface Props {
  namespace: string;
  entries: EntryMap;
  row: Row;
  drafts: Drafts;
  /** The values to tell this one from. */
  others: Others;
  /** Those of the key. */
  schemas?: unknown[];
  /** Shown instead of a secret, which then cannot be revealed. */
  mask?: VNode;
  isEditing: boolean;
  onEditing: (isEditing: boolean) => void;
  onOpen: (opening: Opening) => void;
}

export function ValueCell(props: Props): VNode {
  const { namespace, entries, row, others, schemas = [], mask, isEditing, onEditing, onOpen } = props;
  const { entry, draft, content } = row;
  if (isEditing) return <InPlace {...props} />;
  const problem = draft?.after?.value === undefined ? undefined : valueProblem(draft.after);
  const whyNot = lacks("writer", namespace);
  const mayWrite = !whyNot;
  const edit = (): void => (mayWrite && fitsInPlace(row) ? onEditing(true) : onOpen({ row }));
  const replace = (event: KeyboardEvent, value: string): void => {
    // The field gets the focus in time for the key, so the browser types or composes it there.
    if (mayWrite && fitsInPlace(row)) return onEditing(true);
    event.preventDefault();
    if (whyNot) toast(whyNot);
    else onOpen({ row, start: { value } });
  };
  const press = (event: KeyboardEvent): void => {
    const typed = typedBy(event);
    const isPaste = isCommand(event) && event.key === "v";
    if (event.key === "F2" && event.shiftKey) onOpen({ row });
    else if (event.key === "F2" || isPaste) edit();
    // Space presses the button, and keeps the value.
    else if (typed !== undefined && typed !== " ") replace(event, typed);
  };
  const button = (text: VNode): VNode => (
    <button
      type="button"
      class={`entries-value mono clip ${problem ? "problem" : ""} ${stateOf(row) ?? ""}`}
      title={problem ?? (content.secret ? undefined : content.value?.slice(0, SHOWN_MAX))}
      onClick={content.secret && !mayWrite ? undefined : edit}
      onKeyDown={press}
      // The dialog reports a failure.
      onFocus={() => void loadEditor().catch(() => undefined)}
    >
      {text}
      {draft?.after && <Problem content={draft.after} schemas={schemas} />}
      {!draft && entry && hasReferences(entry) && <Resolved {...{ entry, entries }} />}
    </button>
  );
  if (!content.secret)
    return button(<Preview value={content.value} others={draft && entry ? [entry.value] : others} />);
  return mask ? button(mask) : <Secret key={`${entry?.revision} ${stateOf(row)}`} row={row} button={button} />;
}

/** The plain text ends with the sign-in, and with the component, which is mounted anew for each revision. */
function Secret({ row: { key, entry, draft }, button }: { row: Row; button: (text: VNode) => VNode }): VNode {
  const [fetched, setFetched] = useState<string>();
  const { run, busy } = useAction();
  useLayoutEffect(() => setFetched(undefined), [expired.use()]);
  const typed = draft?.after?.value;
  const text = fetched === undefined ? undefined : (typed ?? fetched);
  const toggle = (): void => {
    if (text !== undefined) setFetched(undefined);
    else if (typed !== undefined) setFetched("");
    else if (entry) run(() => readSecret(entry).then(setFetched, (error) => toast(messageOf(error))));
  };
  const whyNot = draft?.after ? "The secret of a change cannot be read." : entry && whyNotReveal(entry);
  return (
    <div class="entries-line">
      {text === undefined ? (
        button(<span class="muted">••••••••</span>)
      ) : (
        <span class="mono clip">
          <Preview value={text} />
        </span>
      )}
      <Button
        kind="quiet"
        icon={text === undefined ? "reveal" : "lock"}
        label={`${text === undefined ? "Reveal" : "Hide"} ${key}`}
        whyNot={typed === undefined ? whyNot : undefined}
        busy={busy}
        onClick={toggle}
      />
      {text !== undefined && <CopyButton text={text} label={`Copy ${key}`} />}
    </div>
  );
}

/** In the matrix, Tab skips the button that would undo what was just typed. */
function focusNextValue(event: KeyboardEvent): void {
  const nextCell = (event.target as Element).closest("td")?.nextElementSibling;
  const value = nextCell?.querySelector<HTMLElement>(".entries-value");
  if (!value) return;
  event.preventDefault();
  value.focus();
}

/** Each keystroke goes into the draft, so that the row can scroll out of view. Escape restores the earlier one. */
function InPlace({ row, drafts, onEditing, onOpen }: Props): VNode {
  const onDone = (): void => onEditing(false);
  const [opened] = useState(row);
  const [value, setValue] = useState(opened.content.value ?? "");
  const element = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    element.current?.focus();
    element.current?.select();
    return onDone;
  }, []);
  const input = (value: string): void => {
    if (/[\r\n]/.test(value)) {
      onDone();
      return onOpen({ row: opened, start: { value } });
    }
    setValue(value);
    drafts.put([{ key: row.key, before: baseOf(opened), after: withValue(opened.content, value) }]);
  };
  // The field would drop carriage returns.
  const paste = (event: ClipboardEvent): void => {
    const text = event.clipboardData?.getData("text/plain") ?? "";
    if (!/[\r\n]/.test(text)) return;
    event.preventDefault();
    const whole = value.slice(0, element.current?.selectionStart) + text + value.slice(element.current?.selectionEnd);
    input(withValue(opened.content, whole).value ?? "");
  };
  const press = (event: KeyboardEvent): void => {
    if (event.isComposing || event.shiftKey) return;
    if (event.key === "Tab") return focusNextValue(event);
    if (event.key !== "Enter" && event.key !== "Escape") return;
    // With Ctrl, the key goes on to open the preview.
    if (!isCommand(event)) event.preventDefault();
    if (event.key === "Escape") drafts.put([opened.draft ?? { key: row.key }]);
    onDone();
  };
  const problem = valueProblem(withValue(opened.content, value));
  // An `input` would turn the line breaks of a text into spaces.
  return (
    <textarea
      rows={1}
      wrap="off"
      autocapitalize="off"
      onPaste={paste}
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
