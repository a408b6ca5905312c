// Files and text that arrive by the picker, a drop or the clipboard.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { replacing } from "../../api/secrets";
import { own } from "../../save/edit";
import { contentsOf } from "../../save/plan";
import { hasInvisible } from "../../save/strays";
import { Button } from "../../ui/controls";
import { toast } from "../../ui/toast";
import { baseOf, type Drafts, type Row } from "./drafts";
import { type Accepted, TextDialog } from "./text/dialog";
import { typedPart } from "./text/source";

export interface Source {
  file?: File;
  pasted?: string;
}

/** It also takes what is dropped or pasted anywhere on the screen, except in fields and dialogs. */
export function ImportButton({ whyNot, onImport }: { whyNot?: string; onImport: (source: Source) => void }): VNode {
  const picker = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    const receive = (event: Event, data: DataTransfer | null): void => {
      const file = data?.files[0];
      const hasDialog = document.querySelector("dialog[open]");
      // The browser would replace the page by the file.
      if (file && event.type === "drop") event.preventDefault();
      const isInField = event.target instanceof Element && event.target.closest("input, textarea");
      const pasted = file || isInField || event.type === "drop" ? undefined : data?.getData("text/plain");
      if (hasDialog || !(file || pasted)) return;
      event.preventDefault();
      if (whyNot) toast(whyNot);
      else onImport({ file, pasted });
    };
    const allow = (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
    };
    const abort = new AbortController();
    const { signal } = abort;
    addEventListener("dragover", allow, { signal });
    addEventListener("drop", (event) => receive(event, event.dataTransfer), { signal });
    addEventListener("paste", (event) => receive(event, event.clipboardData), { signal });
    return () => abort.abort();
  });
  const pick = (input: HTMLInputElement): void => {
    const file = input.files?.[0];
    if (file) onImport({ file });
    // The same file can be picked again.
    input.value = "";
  };
  return (
    <>
      <Button whyNot={whyNot} onClick={() => picker.current?.click()}>
        Import file
      </Button>
      <input ref={picker} type="file" hidden onChange={(event) => pick(event.currentTarget)} />
    </>
  );
}

interface Props extends Source {
  namespace: string;
  rows: Row[];
  drafts: Drafts;
  schemasOf: (key: string) => unknown[];
  onClose: () => void;
}

/** Its drafts are based on the rows of the moment when it opened, so that later changes by others are conflicts. */
export function TextEdit({ rows, drafts, ...props }: Props): VNode {
  const [{ opened, entries }] = useState(() => {
    const stored = rows.filter(({ entry, draft }) => (draft ? draft.after : own(entry)));
    const isImport = props.file !== undefined || props.pasted !== undefined;
    return {
      opened: new Map(rows.map((row) => [row.key, row])),
      entries: isImport ? undefined : new Map(stored.map(({ key, content }) => [key, content])),
    };
  });
  const apply = ({ plan, choices }: Accepted): void => {
    const edits = [...contentsOf(entries ? typedPart(plan, entries) : plan)].map(([key, content]) => {
      const row = opened.get(key);
      const after = content && replacing({ ...content, secret: content.secret ?? choices.get(key) }, row?.draft?.after);
      // A file has its own syntax for white space. No diff shows that of a secret.
      const isExact = !after?.secret && !hasInvisible(after?.value ?? "");
      return { key, isExact, before: baseOf(row), after };
    });
    // A draft without a step was undone in the text.
    const planned = new Set(plan.steps.map(({ key }) => key));
    const undone = [...opened.values()].filter(
      ({ key, draft, content }) => draft && !content.secret && !planned.has(key),
    );
    if (entries) drafts.put(undone.map(({ key }) => ({ key })));
    drafts.put(edits);
    props.onClose();
  };
  return <TextDialog {...props} entries={entries} onApply={apply} />;
}
