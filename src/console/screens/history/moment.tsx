// A moment is a revision or a time.

import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { Field } from "../../ui/controls";
import { Empty } from "../../ui/layout";
import { type Load, Loaded } from "../../ui/load";
import { go, linkWith } from "../../ui/route";
import { timeText } from "../audit/log";

export function isRevision(moment: string): boolean {
  return /^\d+:\d+$/.test(moment);
}

export function indexOf(revision: string): number {
  return Number(revision.split(":")[1]);
}

/** Each Raft group has its own range of terms. */
export function groupOf(revision: string): number {
  return Math.floor(parseInt(revision) / 2 ** 40);
}

/** The revision before a write. It has the same term, because a term begins with an empty log entry. */
export function previous(revision: string): string {
  return revision.replace(/\d+$/, String(Math.max(0, indexOf(revision) - 1)));
}

export function momentText(moment: string): string {
  return !moment ? "now" : isRevision(moment) ? `revision ${moment}` : timeText(moment);
}

/** A time without a zone is local. */
function parseTime(text: string): Date {
  const [, day, time = "00:00"] = /^(\d{4}-\d\d-\d\d)(?:[T ](.+))?$/i.exec(text) ?? [];
  // `Date` would turn February 30 into a day of March.
  return new Date(new Date(`${day}T00:00Z`).toJSON()?.slice(0, 10) === day ? `${day}T${time}` : NaN);
}

/** Says why a text is not a moment, or returns `undefined`. */
export function momentProblem(text: string): string | undefined {
  if (!text || isRevision(text)) return undefined;
  const time = +parseTime(text);
  if (isNaN(time)) return "Enter a revision like 5:42, or a time like 2026-01-02 15:04.";
  return time > Date.now() ? "This time is in the future." : undefined;
}

interface FieldProps {
  label: string;
  value: string;
  placeholder: string;
  onEnter: (value: string) => void;
  problemOf?: (value: string) => string | undefined;
}

/** A field that takes effect with Enter, or when it loses the focus. */
export function EnterField({ value, onEnter, problemOf, ...shown }: FieldProps): VNode {
  const [{ text, problem }, setState] = useState<{ text: string; problem?: string }>({ text: value });
  useLayoutEffect(() => setState({ text: value }), [value]);
  const enter = (event: Event): void => {
    event.preventDefault();
    const problem = problemOf?.(text);
    setState({ text, problem });
    if (!problem && text !== value) onEnter(text);
  };
  return (
    <form onSubmit={enter} onFocusOut={enter}>
      <Field {...shown} value={text} problem={problem} onInput={(text) => setState({ text })} />
    </form>
  );
}

/** Edits a parameter of the URL. Times are stored in UTC, so that a link means the same in each zone. */
export function MomentField({
  name,
  ...shown
}: {
  name: string;
  label: string;
  value: string;
  placeholder: string;
}): VNode {
  const enter = (text: string): void => go(linkWith({ [name]: parseTime(text.trim()).toJSON() ?? text.trim() }));
  return <EnterField {...shown} onEnter={enter} problemOf={(text) => momentProblem(text.trim())} />;
}

/** Like `Loaded`, and explains compacted history. */
export function Past<T>({ of, children }: { of: Load<T>; children: (data: T) => ComponentChildren }): VNode {
  if (!(of.error instanceof ApiError && of.error.slug === "compacted")) return <Loaded of={of}>{children}</Loaded>;
  const oldest = of.error.problem?.oldest;
  return (
    <Empty title="This history was compacted">
      <p>The cluster removes old values by age and size. The audit log still shows who changed each key, and when.</p>
      {oldest && (
        <a href={linkWith({ at: oldest, to: null, view: "snapshot" })}>Show the oldest available revision, {oldest}</a>
      )}
    </Empty>
  );
}
