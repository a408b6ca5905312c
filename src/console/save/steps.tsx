// The steps of a plan, as applications will see them.

import type { VNode } from "preact";
import { Notice } from "../ui/layout";
import { messageOf } from "../ui/load";
import { type DiffItem, Diffs } from "./diff";
import { keysText, Notes, Offer } from "./notes";
import type { Note, Planning, Step } from "./plan";

/** Steps with warnings or a choice come first, because a long list shows only its start. */
export function Steps({ of }: { of: Planning }): VNode | null {
  if (!of.shown) return null;
  const { steps, warnings, offers } = of.shown;
  const byKey = new Map<string | undefined, Note[]>(steps.map(({ key }) => [key, []]));
  const others: Note[] = [];
  for (const note of warnings) (byKey.get(note.key) ?? others).push(note);
  const itemOf = (step: Step): DiffItem => {
    const { key, before, after, deletes, reaches = [] } = step;
    const notes = byKey.get(key) ?? [];
    const footer = (notes.length > 0 || offers.has(key)) && (
      <>
        {notes.map(({ message }) => (
          <Notice tone="warning">{messageOf(message)}</Notice>
        ))}
        <Offer name={key} of={of} />
      </>
    );
    const note = (
      <>
        {before?.from && <span>Overrides the entry of {before.from}.</span>}
        {after?.from && <span>Inherits the entry of {after.from} again.</span>}
        {reaches.length > 0 && <span>Reaches {keysText(reaches)}.</span>}
      </>
    );
    return { key, before, after, deletes, note, footer };
  };
  const items = steps.map(itemOf).sort((a, b) => Number(!a.footer) - Number(!b.footer) || (a.key < b.key ? -1 : 1));
  return (
    <>
      <Notes tone="warning" notes={others} />
      <Diffs items={items} />
    </>
  );
}
