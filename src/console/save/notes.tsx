// The warnings, problems and skipped keys of a plan.

import type { VNode } from "preact";
import { count, Notice } from "../ui/layout";
import { messageOf } from "../ui/load";
import { promoteWarning } from "./edit";
import type { Note, Plan, Planning } from "./plan";

const [NOTES_SHOWN, KEYS_SHOWN] = [100, 20];

/** The message, with the entry that it is about. */
export function noteText({ kind, key, message }: Note): string {
  return key === undefined || kind === "file" ? message : `${key}: ${message}`;
}

/** Puts the namespace before the key, for a plan that can have several. */
export function withNamespace(note: Note): Note {
  return note.namespace && note.key ? { ...note, key: `${note.namespace}/${note.key}` } : note;
}

/** Shows nothing without notes. */
export function Notes({ tone, notes }: { tone: "warning" | "danger"; notes: Note[] }): VNode | null {
  if (notes.length === 0) return null;
  const textOf = (note: Note): string =>
    note.line ? `Line ${note.line}: ${noteText(note)}` : note.key ? noteText(note) : messageOf(note.message);
  return (
    <Notice tone={tone}>
      <div role={tone === "danger" ? "alert" : "status"} aria-label={tone === "danger" ? "Problems" : "Warnings"}>
        {notes.slice(0, NOTES_SHOWN).map((note) => (
          <div>{textOf(note)}</div>
        ))}
        {notes.length > NOTES_SHOWN && `and ${count(notes.length - NOTES_SHOWN, "more", "more")}`}
      </div>
    </Notice>
  );
}

/** The keys for each reason. Shows nothing without notes. */
export function Skipped({ notes }: { notes: Note[] }): VNode | null {
  if (notes.length === 0) return null;
  const reasons = new Map(notes.map(({ message }) => [message, [] as string[]]));
  for (const { message, key } of notes) if (key !== undefined) reasons.get(message)?.push(key);
  return (
    <section class="card stack" aria-label="Skipped">
      <h3>Skipped</h3>
      {[...reasons].slice(0, NOTES_SHOWN).map(([why, keys]) => (
        <p>
          {keys.length > 0 && [<code>{keysText(keys)}</code>, ": "]}
          <span class="muted">{why}</span>
        </p>
      ))}
    </section>
  );
}

export function keysText(keys: string[]): string {
  const others = keys.length > KEYS_SHOWN ? ` and ${count(keys.length - KEYS_SHOWN, "other")}` : "";
  return keys.slice(0, KEYS_SHOWN).join(", ") + others;
}

/** Lets the user make a plain value a secret. Shows nothing unless the plan offers that. */
export function Offer({ name, of, short }: { name: string; of: Planning; short?: boolean }): VNode | null {
  const planned = of.shown?.offers.get(name);
  if (planned === undefined) return null;
  const label = `Store ${name} as a secret`;
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        aria-label={label}
        checked={of.choices.get(name) ?? planned}
        onInput={(event) => of.choose(name, event.currentTarget.checked)}
      />
      {short ? "Secret" : label}
    </label>
  );
}

/** The warnings of each step, and those that belong to none. */
export function warningsByKey({ steps, warnings }: Plan): { byKey: Map<string | undefined, Note[]>; others: Note[] } {
  const byKey = new Map<string | undefined, Note[]>();
  for (const { key, line, after } of steps) {
    const message = after && promoteWarning(after);
    byKey.set(key, message ? [{ kind: "label", key, line, message }] : []);
  }
  const keyAt = new Map(steps.flatMap(({ line, key }) => (line ? [[line, key]] : [])));
  const others: Note[] = [];
  for (const note of warnings) (byKey.get(note.key ?? keyAt.get(note.line ?? 0)) ?? others).push(note);
  return { byKey, others };
}
