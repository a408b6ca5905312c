// The dialog for one entry.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { readSecret, replacing, whyNotReveal } from "../../api/secrets";
import { Editor } from "../../editor/editor";
import { type Content, keepingPlace, own } from "../../save/edit";
import { Button, Checkbox, Field, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Notice } from "../../ui/layout";
import { Failure, useAction } from "../../ui/load";
import { go, linkWith } from "../../ui/route";
import { Conflict } from "./conflict";
import { baseOf, type Drafts, isOutdated, type Row } from "./drafts";
import { keyProblem, labelLines, parseLabels, valueProblem } from "./fields";
import type { EntryMap } from "./live";

const TYPES = ["string", "number", "boolean", "json", "yaml"].map((type) => [type, type] as const);

interface Props {
  namespace: string;
  /** As it was when the dialog opened. Missing for a new entry. */
  row?: Row;
  entries: EntryMap;
  drafts: Drafts;
  schemasOf: (key: string) => unknown[];
  onClose: () => void;
}

export function EntryDialog({ namespace, row, entries, drafts, schemasOf, onClose }: Props): VNode {
  const [initial] = useState({
    key: row?.key ?? "",
    value: row?.content.value ?? "",
    type: row?.content.type ?? "string",
    labels: labelLines(row?.content).join("\n"),
    /** Missing until the user chooses. */
    secret: row?.draft?.after?.secret,
  });
  const { values, set, bind } = useForm(initial);
  const [before, setBefore] = useState(baseOf(row));
  const [atOpen] = useState(entries);
  const reveal = useAction();

  const { key, value, type } = values;
  const current = entries.get(key);
  const inherited = current?.from === undefined ? undefined : current;
  const { labels, problem: labelProblem } = parseLabels(values.labels);
  const after = replacing({ value, type, labels, secret: values.secret }, before ?? inherited);
  const secret = after.secret ?? false;

  const exists = !row && (own(atOpen.get(key)) || drafts.all.has(key));
  const nameProblem = exists ? "This key exists. Edit it in the table." : keyProblem(key);
  const isMasked = row?.content.secret && row.content.value === undefined;
  const needsValue = isMasked && value === "";
  const problem = needsValue ? "Enter a new value, or load the current one." : valueProblem(after);
  const whyNotWrite = lacks("writer", namespace);
  const whyNot = whyNotWrite ?? (row ? undefined : nameProblem) ?? labelProblem ?? problem;
  const apply = (): void => {
    if (whyNot) return;
    drafts.put([{ key, before, after: row ? after : keepingPlace(after, current) }]);
    if (!row) go(linkWith({ key, filter: null }), true);
    onClose();
  };
  const take = (): void => {
    drafts.drop([key]);
    onClose();
  };
  const editor = (
    <Editor
      label="Value"
      {...bind("value")}
      language={type === "string" ? "text" : type === "yaml" ? "yaml" : "json"}
      schemas={needsValue ? undefined : schemasOf(key)}
      readOnly={whyNotWrite !== undefined}
      problems={problem && value !== "" ? [{ line: 1, message: problem }] : undefined}
    />
  );
  if (whyNotWrite) {
    return (
      <Dialog wide title={key} onClose={onClose}>
        {editor}
        <p class="muted">You can only read this entry. {whyNotWrite}</p>
      </Dialog>
    );
  }
  return (
    <Dialog
      wide
      title={row ? `${row.entry?.from && !row.draft ? "Override" : "Edit"} ${key}` : "Add an entry"}
      hasEdits={JSON.stringify(values) !== JSON.stringify(initial)}
      onClose={onClose}
      onSubmit={apply}
      actions={
        <>
          <span class="grow muted">Nothing is saved before the review.</span>
          <Button kind="primary" submit whyNot={whyNot}>
            Apply
          </Button>
        </>
      }
    >
      {!exists && isOutdated(before, current) && (
        <Conflict name={key} theirs={own(current)} mine={after} onKeep={() => setBefore(own(current))} onTake={take} />
      )}
      <div class="entries-fields">
        {!row && <Field label="Key" {...bind("key")} autofocus problem={key === "" ? undefined : nameProblem} />}
        <Field
          label="Type"
          value={type}
          onInput={(type) => set({ type: type as Content["type"] })}
          options={TYPES}
          autofocus={row !== undefined}
        />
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
        <h3>Value</h3>
        {editor}
      </div>
      <Field
        label="Labels"
        type="multiline"
        {...bind("labels")}
        hint="One name:value per line."
        problem={labelProblem}
      />
      {before?.secret ? (
        <p class="muted">This entry is a secret. To make it plain, delete it and save first.</p>
      ) : (
        <Checkbox label="Secret" checked={secret} onInput={(secret) => set({ secret })} />
      )}
      {secret && before && !before.secret && (
        <Notice tone="warning">
          The old values remain readable in the history, the audit log and backups. Use a new value.
        </Notice>
      )}
      {!secret && inherited?.secret && (
        <Notice tone="warning">The inherited entry is a secret. Every reader will see this value.</Notice>
      )}
    </Dialog>
  );
}
