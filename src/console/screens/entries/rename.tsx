// A rename is two edits that are saved together: a new entry, and the delete of the old one.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { readSecret, replacing, whyNotReveal } from "../../api/secrets";
import { own } from "../../save/edit";
import { Field } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import { go, linkWith } from "../../ui/route";
import { baseOf, type Drafts, type Row } from "./drafts";
import { keyProblem } from "./fields";
import type { EntryMap } from "./live";

export function whyNotRename({ entry, draft, content }: Row): string | undefined {
  if (draft && !draft.after) return "Undo the delete first.";
  if (draft) return content.value === undefined ? "The secret of a change cannot be read. Enter it again." : undefined;
  if (entry?.from) return `The entry is inherited. Rename it in ${entry.from}.`;
  return entry?.secret ? whyNotReveal(entry) : undefined;
}

interface Props {
  row: Row;
  entries: EntryMap;
  drafts: Drafts;
  onClose: () => void;
}

export function Rename({ row, entries, drafts, onClose }: Props): VNode {
  const [typed, setTyped] = useState(row.key);
  const key = typed.trim();
  const target = entries.get(key);
  const isTaken = drafts.all.has(key) ? drafts.all.get(key)?.after : own(target);
  const problem = isTaken ? "This key exists." : keyProblem(key);
  const work = async (): Promise<void> => {
    const value = row.content.value ?? (row.entry && (await readSecret(row.entry)));
    const earlier = [...drafts.all.values()].filter(({ renamedTo }) => renamedTo === row.key);
    drafts.put([
      ...[...earlier, { key: row.key, before: baseOf(row) }].map((edit) => ({ ...edit, renamedTo: key })),
      { key, before: own(target), after: replacing({ ...row.content, value }, target), isExact: !row.draft },
    ]);
    onClose();
    go(linkWith({ key, filter: null }), true);
  };
  return (
    <Prompt writes={false} title={`Rename ${row.key}`} action="Rename" whyNot={problem} {...{ work, onClose }}>
      <Field
        autofocus
        label="New key"
        value={typed}
        onInput={setTyped}
        problem={key === row.key ? undefined : problem}
      />
      {target?.from && <Notice tone="warning">This overrides the entry of {target.from}.</Notice>}
      <p class="muted">
        The entry keeps its value, type and labels{row.content.secret && ", and remains a secret"}. Its history stays
        with the old key. Nothing is saved before the preview.
      </p>
    </Prompt>
  );
}
