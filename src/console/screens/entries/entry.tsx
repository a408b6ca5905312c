// The dialog for one entry.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { hasReferences } from "../../api/references";
import { readSecret, replacing, whyNotReveal } from "../../api/secrets";
import { Editor, focusEditor } from "../../editor/editor";
import { type Content, own } from "../../save/edit";
import { merge } from "../../save/merge";
import { straysIn } from "../../save/strays";
import { Button, Checkbox, Field, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Notice } from "../../ui/layout";
import { Failure, useAction } from "../../ui/load";
import { Person } from "../../ui/person";
import { Conflict } from "./conflict";
import { baseOf, type Drafts, isOutdated, type Row } from "./drafts";
import { keyProblem, labelLines, parseLabels, valueProblem, withValue } from "./fields";
import type { EntryMap } from "./live";
import { Resolved } from "./resolved";

const TYPES = ["string", "number", "boolean", "json", "yaml"].map((type) => [type, type] as const);

/** What the dialog opens with. */
export interface Opening {
  /** As it was when the dialog opened. Missing for a new entry. */
  row?: Row;
  /** What the user has begun in the table, or what a new entry starts with. */
  start?: Partial<Content> & { key?: string };
}

interface Props extends Opening {
  namespace: string;
  onAdded?: (key: string) => void;
  entries: EntryMap;
  drafts: Drafts;
  schemasOf: (key: string) => unknown[];
  onClose: () => void;
}

export function EntryDialog({ namespace, row, start, entries, drafts, schemasOf, onAdded, onClose }: Props): VNode {
  const [initial] = useState({
    key: row?.key ?? start?.key ?? "",
    value: row?.content.value ?? "",
    type: row?.content.type ?? start?.type ?? "string",
    labels: labelLines(row?.content).join("\n"),
    /** Missing until the user chooses. */
    secret: row?.draft?.after?.secret ?? start?.secret,
  });
  const { values, set, bind } = useForm({ ...initial, value: start?.value ?? initial.value });
  const [before, setBefore] = useState(baseOf(row));
  const [atOpen] = useState(entries);
  const reveal = useAction();

  const [key, { value, type }] = [values.key.trim(), values];
  const current = entries.get(key);
  const inherited = current?.from === undefined ? undefined : current;
  const { labels, problem: labelProblem, warning } = parseLabels(values.labels, row?.content);
  const after = replacing(withValue({ type, labels, secret: values.secret }, value), before ?? inherited);
  const secret = after.secret ?? false;
  const strays = straysIn(after, current?.value);
  const isLine = type !== "json" && type !== "yaml" && !value.includes("\n");

  const exists = !row && (own(atOpen.get(key)) || drafts.all.has(key));
  const merged = !exists && isOutdated(before, current) ? merge(before, after, own(current)) : undefined;
  const nameProblem = exists ? "This key exists. Edit it in the table." : keyProblem(key);
  const isMasked = row?.content.secret && row.content.value === undefined;
  const needsValue = isMasked && value === "";
  const problem = needsValue ? "Enter a new value, or load the current one." : valueProblem(after);
  const whyNotWrite = lacks("writer", namespace);
  const whyNot = whyNotWrite ?? (row ? undefined : nameProblem) ?? labelProblem ?? problem;
  const apply = (): void => {
    if (whyNot) return;
    drafts.put([{ key, before, after }]);
    if (!row) onAdded?.(key);
    onClose();
  };
  const keep = (): void => {
    setBefore(own(current));
    set({ value: merged?.result?.value, labels: labelLines(merged?.result).join("\n") });
  };
  const take = (): void => {
    drafts.drop([key]);
    onClose();
  };
  // Enter after a key would add an empty entry.
  const leaveKey = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || event.isComposing || value !== "" || !(event.target instanceof HTMLInputElement))
      return;
    event.preventDefault();
    focusEditor(event.target);
  };
  const editor = (
    <Editor
      label="Value"
      {...bind("value")}
      language={type === "string" ? "text" : type === "yaml" ? "yaml" : "json"}
      schemas={needsValue ? undefined : schemasOf(key)}
      enterSubmits={isLine}
      autofocus={start ? "end" : row && (isLine ? "all" : "start")}
      readOnly={whyNotWrite !== undefined}
      problems={problem && value !== "" ? [{ line: 1, message: problem }] : undefined}
    />
  );
  const resolved = current && hasReferences(current) && <Resolved isFull entry={current} entries={entries} />;
  if (whyNotWrite) {
    return (
      <Dialog wide title={key} onClose={onClose}>
        {editor}
        {resolved}
        <p class="muted">You can only read this entry. {whyNotWrite}</p>
      </Dialog>
    );
  }
  return (
    <Dialog
      wide
      title={
        row
          ? `${row.entry?.from && !row.draft ? "Override" : "Edit"} ${key} in ${namespace}`
          : `Add an entry to ${namespace}`
      }
      hasEdits={JSON.stringify(values) !== JSON.stringify(initial)}
      onClose={onClose}
      onSubmit={apply}
      actions={
        <>
          <span class="grow muted">Nothing is saved before the preview.</span>
          <Button kind="primary" submit writes={false} whyNot={whyNot}>
            Apply
          </Button>
        </>
      }
    >
      {merged?.isClean && (
        <Notice tone="accent">
          <Person principal={current?.updatedBy} /> has changed other parts of this entry. You get both edits.
        </Notice>
      )}
      {merged?.isClean === false && (
        <Conflict name={key} theirs={own(current)} mine={merged.result} onKeep={keep} onTake={take} />
      )}
      <div class="entries-fields" onKeyDown={leaveKey}>
        {!row && (
          <Field label="Key" {...bind("key")} autofocus={!start} problem={key === "" ? undefined : nameProblem} />
        )}
        <Field label="Type" value={type} onInput={(type) => set({ type: type as Content["type"] })} options={TYPES} />
      </div>
      {inherited && <Notice tone="accent">This overrides the entry of {inherited.from}.</Notice>}
      {isMasked && current?.secret && (
        <div class="row">
          <span class="grow muted">The current value is hidden. What you enter replaces it.</span>
          <Button
            icon="reveal"
            whyNot={whyNotReveal(current) ?? (value === "" ? undefined : "Clear the value first.")}
            busy={reveal.busy}
            onClick={() => reveal.run(async () => set({ value: await readSecret(current) }))}
          >
            Load current value
          </Button>
        </div>
      )}
      <Failure error={reveal.error} />
      <div class="field">
        <div class="row">
          <h3 class="grow">Value</h3>
          <small class="muted">{isLine ? "Enter applies. Shift+Enter adds a line." : "Ctrl+Enter applies."}</small>
        </div>
        {editor}
        {resolved}
        <small class="entries-strays row" role="status">
          {strays && [
            `The value ${strays.description}.`,
            <Button onClick={() => set({ value: strays.cleaned })}>Remove it</Button>,
          ]}
        </small>
      </div>
      <Field
        label="Labels"
        type="multiline"
        {...bind("labels")}
        hint="One name:value per line."
        problem={labelProblem}
      />
      {warning && !labelProblem && <Notice tone="warning">{warning}</Notice>}
      {before?.secret ? (
        <p class="muted">This entry is a secret. To make it plain, delete it and save first.</p>
      ) : (
        <Checkbox label="Secret" checked={secret} onInput={(secret) => set({ secret })} />
      )}
      {secret && before && !before.secret && (
        <Notice tone="warning">Readers may have seen the plain value. Use a new one.</Notice>
      )}
      {!secret && inherited?.secret && (
        <Notice tone="warning">The inherited entry is a secret. Every reader will see this value.</Notice>
      )}
    </Dialog>
  );
}
