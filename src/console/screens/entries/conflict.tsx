// Both versions of an entry that somebody else has changed during an edit.

import type { VNode } from "preact";
import type { Entry } from "../../api/client";
import { replacing } from "../../api/secrets";
import { Diffs } from "../../save/diff";
import { type Content, type Edit, own } from "../../save/edit";
import { merge } from "../../save/merge";
import { Button } from "../../ui/controls";
import { count, Notice } from "../../ui/layout";
import { Person } from "../../ui/person";
import type { Drafts } from "./drafts";
import type { EntryMap } from "./live";

interface Props {
  name: string;
  theirs?: Entry;
  mine?: Content;
  /** The new key, if my edit is a rename. */
  renamedTo?: string;
  onKeep: () => void;
  onTake: () => void;
}

export function Conflict({ name, theirs, mine, renamedTo, onKeep, onTake }: Props): VNode {
  const after = mine && replacing(mine, theirs);
  const hasDiff = Boolean(theirs ?? after);
  return (
    <div class="stack" role="group" aria-label={`Conflict in ${name}`}>
      <Notice tone="warning">
        <span class="save-say" role="alert">
          {theirs
            ? [<Person principal={theirs.updatedBy} />, " has changed"]
            : `Somebody has deleted${renamedTo ? " or renamed" : ""}`}{" "}
          <code>{name}</code> during your edit.
          {hasDiff && " The diff goes from their version to yours."}
          {after?.value?.includes("\n") && theirs?.value && " Yours includes their edits of other lines."}
          {renamedTo && !theirs && ` Your rename would bring it back as ${renamedTo}.`}
          {renamedTo &&
            theirs &&
            ` Your rename to ${renamedTo} has the old value. To keep the new one, take theirs and rename it again.`}
        </span>
        <Button onClick={onTake}>Take theirs</Button>
        <Button onClick={onKeep}>Keep mine</Button>
      </Notice>
      {hasDiff && <Diffs items={[{ key: name, before: theirs, after }]} />}
    </div>
  );
}

/** Further conflicts appear as these are resolved. */
const SHOWN_MAX = 10;

export function Conflicts({ edits, entries, drafts }: { edits: Edit[]; entries: EntryMap; drafts: Drafts }): VNode {
  const rebased = (edit: Edit): Edit => {
    const before = own(entries.get(edit.key));
    return { ...edit, before, after: merge(edit.before, edit.after, before).result };
  };
  const keep = (mine: Edit[]): void => drafts.put(mine.map(rebased));
  return (
    <div class="entries-conflicts stack">
      {edits.length > 1 && (
        <div class="row">
          <h2 class="grow">{count(edits.length, "conflict")}</h2>
          <Button onClick={() => drafts.drop(edits.map(({ key }) => key))}>Take all of theirs</Button>
          <Button onClick={() => keep(edits)}>Keep all of mine</Button>
        </div>
      )}
      {edits.slice(0, SHOWN_MAX).map((edit) => (
        <Conflict
          key={edit.key}
          name={edit.key}
          theirs={own(entries.get(edit.key))}
          mine={rebased(edit).after}
          renamedTo={edit.renamedTo}
          onKeep={() => keep([edit])}
          onTake={() => drafts.drop([edit.key])}
        />
      ))}
    </div>
  );
}
