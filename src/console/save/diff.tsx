// Differences of entries, as the lines that change.

import { diffLines } from "diff";
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Button } from "../ui/controls";
import { Badge, count } from "../ui/layout";
import { FILE_LINES_MIN, lineCount } from "../ui/lines";
import { type Content, labelsText } from "./edit";
import "./style.css";

export interface DiffItem {
  namespace?: string;
  key: string;
  before?: Content;
  after?: Content;
  /** With `after`, a delete uncovers an inherited entry. */
  deletes?: boolean;
  note?: ComponentChildren;
  footer?: ComponentChildren;
}

/** How many entries, and how many lines of one, are rendered at first. */
const [ITEMS_SHOWN, LINES_SHOWN] = [100, 200];
/** The unchanged lines around a change, and the unchanged characters within a line. */
const [CONTEXT_LINES, CONTEXT_CHARS] = [2, 160];
/** Beyond this many changed lines, the texts are shown whole. The search takes quadratic time. */
const EDITS_MAX = 1000;

export function Diffs({ items }: { items: DiffItem[] }): VNode {
  const [shown, setShown] = useState(ITEMS_SHOWN);
  return (
    <div class="stack">
      {items.slice(0, shown).map((item) => (
        <EntryDiff {...{ item }} key={`${item.namespace} ${item.key}`} />
      ))}
      {items.length > shown && (
        <Button onClick={() => setShown(3 * shown)}>Show more ({count(items.length - shown, "key")} left)</Button>
      )}
    </div>
  );
}

function EntryDiff({
  item: { namespace, key, before, after, deletes = !after, note, footer },
}: {
  item: DiffItem;
}): VNode {
  // A plain value that replaces a secret is shown: every reader will see it.
  const isSecret = after?.secret || (before?.secret && after?.value === undefined);
  const types = [...new Set([before, after].flatMap((it) => (it ? `${it.secret ? "secret " : ""}${it.type}` : [])))];
  const [oldLabels, newLabels] = [labelsText(before), labelsText(after)];
  return (
    <section class="diff">
      <header class="row">
        <strong class="mono">
          {namespace && <span class="muted">{namespace}/</span>}
          {key}
        </strong>
        <Badge tone={!before ? "success" : deletes ? "danger" : "warning"}>
          {!before ? "added" : deletes ? "deleted" : "changed"}
        </Badge>
        <span class="muted">{types.join(" → ")}</span>
        {note}
      </header>
      {isSecret ? (
        <p class="muted">The value is a secret.</p>
      ) : before?.value === after?.value ? (
        <p class="muted">The value is the same.</p>
      ) : (
        <TextDiff before={before?.secret ? undefined : before?.value} after={after?.value} />
      )}
      {after && oldLabels !== newLabels && <p>{`Labels: ${oldLabels || "none"} → ${newLabels || "none"}`}</p>}
      {footer && <div class="diff-footer stack">{footer}</div>}
    </section>
  );
}

interface Line {
  kind: "removed" | "added" | "same" | "skipped";
  text: string;
  /** The line that replaces it, or that it replaces. */
  partner?: string;
  /** Its number in the new text, or in the old one if it is removed. */
  number?: number;
}

const SIGNS = { removed: "−", added: "+", same: "", skipped: "" };

/** A side that is missing has no lines. An empty side has one. */
export function TextDiff({ before, after }: { before?: string; after?: string }): VNode {
  const lines = useMemo(() => linesOf(before, after), [before, after]);
  const [shown, setShown] = useState(LINES_SHOWN);
  const isFile = Math.max(lineCount(before), lineCount(after)) >= FILE_LINES_MIN;
  return (
    <div class="diff-lines mono">
      {lines.slice(0, shown).map((line) => (
        <div class={line.kind} data-line={isFile ? (line.number ?? "") : undefined}>
          <span class="sign">{SIGNS[line.kind]}</span>
          <span>{line.text === "" ? <i>empty</i> : marked(line)}</span>
        </div>
      ))}
      {lines.length > shown && (
        <Button kind="quiet" onClick={() => setShown(5 * shown)}>
          Show more ({count(lines.length - shown, "line")} left)
        </Button>
      )}
    </div>
  );
}

function linesOf(before?: string, after?: string): Line[] {
  const as = (kind: Line["kind"], text?: string): Line[] =>
    text?.split(/(?<=\n)/).map((text) => ({ kind, text })) ?? [];
  const parts = before && after ? diffLines(before, after, { maxEditLength: EDITS_MAX }) : undefined;
  const blocks = parts?.map(({ added, removed, value }) =>
    as(added ? "added" : removed ? "removed" : "same", value),
  ) ?? [as("removed", before), as("added", after)];
  numberLines(blocks.flat());
  return blocks.flatMap((block, at): Line[] => {
    const kind = block[0]?.kind;
    if (kind !== "same") {
      const other = blocks[kind === "removed" ? at + 1 : at - 1];
      const isPair = other?.length === block.length && other[0]?.kind !== "same";
      return isPair ? block.map((line, at) => ({ ...line, partner: other[at]?.text })) : block;
    }
    const [head, tail] = [at === 0 ? 0 : CONTEXT_LINES, at === blocks.length - 1 ? 0 : CONTEXT_LINES];
    const skipped = block.length - head - tail;
    if (skipped < 2) return block;
    const gap: Line = { kind: "skipped", text: count(skipped, "unchanged line") };
    return [...block.slice(0, head), gap, ...block.slice(block.length - tail)];
  });
}

function numberLines(lines: Line[]): void {
  let inOld = 0;
  let inNew = 0;
  for (const line of lines) {
    if (line.kind !== "added") inOld += 1;
    if (line.kind !== "removed") inNew += 1;
    line.number = line.kind === "removed" ? inOld : inNew;
  }
}

/** Marks the part that differs from the partner. A line end shows only there. */
function marked({ text, partner }: Line): ComponentChildren {
  const plain = (text: string): string => visible(text.replace(/\r?\n$/, ""));
  if (partner === undefined) return plain(text);
  const [own, other] = [[...text], [...partner]];
  let [start, end] = [0, 0];
  while (start < own.length && own[start] === other[start]) start += 1;
  while (start + end < Math.min(own.length, other.length) && own.at(-1 - end) === other.at(-1 - end)) end += 1;
  const part = (from: number, to: number): string => own.slice(Math.max(0, from), to).join("");
  const stop = own.length - end;
  return [
    (start > CONTEXT_CHARS ? "…" : "") + plain(part(start - CONTEXT_CHARS, start)),
    <mark>{visible(part(start, stop))}</mark>,
    plain(part(stop, stop + CONTEXT_CHARS)) + (end > CONTEXT_CHARS ? "…" : ""),
  ];
}

/** A reviewer must see control characters, and those that reorder text. */
export function visible(text: string): string {
  const escaped = (char: string): string => `\\u{${char.codePointAt(0)?.toString(16)}}`;
  return text.replace(/(?![\t\u200d])[\p{Cc}\p{Cf}]/gu, (char) => ({ "\r": "␍", "\n": "⏎" })[char] ?? escaped(char));
}
