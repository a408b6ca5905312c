// A text in one line. If it does not fit, it loses what it has in common with similar texts.

import type { VNode } from "preact";
import "./parts.css";

/** In characters: a text that always fits, and one that never does. */
const [SHORT, LONG] = [14, 300];
/** What remains of the first part, of one in the middle, and of the last. */
const [HEAD_MIN, MIDDLE_MIN, TAIL_MIN] = [3, 9, 20];
/** How far a part reaches back, to begin with a whole word. */
const WORD_MAX = 6;
const CUTS_MAX = 3;

/** Each part but the first begins where the text differs from another one. */
function partsOf(text: string, others: (string | undefined)[]): string[] {
  const cuts = new Set<number>();
  for (const other of text.length > SHORT ? others : []) {
    if (other === undefined || other === text) continue;
    let at = 0;
    while (text.codePointAt(at) === other.codePointAt(at)) at += 1;
    at -= /\w*$/.exec(text.slice(Math.max(0, at - WORD_MAX), at))?.[0].length ?? 0;
    if (at > HEAD_MIN && at < text.length) cuts.add(at);
  }
  const starts = [0, ...[...cuts].sort((a, b) => a - b).slice(-CUTS_MAX)];
  return starts.map((start, at) =>
    text
      .slice(start, starts[at + 1])
      .slice(0, LONG)
      .replace(/\r?\n[ \t]*/g, "⏎"),
  );
}

/** It needs a block with a monospaced font and `clip`. A block of two lines sets `--room`. */
export function Excerpt({ text, others }: { text: string; others: (string | undefined)[] }): VNode {
  const parts = partsOf(text, others);
  const tail = parts.pop() ?? "";
  // The parts shrink one after the other, from the first. They leave 40% to the last one.
  let needed = parts.join("").length + Math.min(tail.length, TAIL_MIN) + 0.5;
  const shrunk = parts.map((part, at) => {
    const [least, rest] = [at === 0 ? HEAD_MIN : MIDDLE_MIN, needed - part.length];
    needed = rest + Math.min(least, part.length);
    return (
      <span
        class="excerpt"
        style={{
          maxWidth: `min(100%, max(min(${least + 0.1}ch, var(--room, 100%) * ${0.6 / parts.length}), var(--room, 100%) - ${rest}ch))`,
        }}
      >
        {part}
      </span>
    );
  });
  return <>{[shrunk, tail]}</>;
}

/** The rows around one, to tell it from. */
export function around<T>(rows: T[], index: number, distance: number): T[] {
  return rows.slice(Math.max(0, index - distance), index + distance + 1);
}
