// Edits a namespace as text, or merges a file into it.

import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { Editor } from "../../../editor/editor";
import type { Format } from "../../../editor/formats";
import { loadEditor } from "../../../editor/load";
import type { Content } from "../../../save/edit";
import { Button, Checkbox, Field } from "../../../ui/controls";
import { Dialog } from "../../../ui/dialog";
import { Notice, count } from "../../../ui/layout";
import { Failure, Loading, useLoad } from "../../../ui/load";
import { toast } from "../../../ui/toast";

interface Props {
  namespace: string;
  /** The namespace's own entries. Those of the moment when the dialog opens count. */
  entries: Map<string, Content>;
  file?: File;
  pasted?: string;
  schemasOf: (key: string) => unknown[];
  /** Gets the keys that differ. `undefined` deletes one. */
  onApply: (changes: Map<string, Content | undefined>) => void;
  onClose: () => void;
}

interface Source {
  formats: Awaited<ReturnType<typeof loadEditor>>["formats"];
  text: string;
  /** Missing for the text of the whole namespace. */
  format?: Format;
  note?: string;
}

const FORMATS = Object.entries({ yaml: "YAML", json: "JSON", env: ".env", properties: ".properties" });
const [WARNINGS_SHOWN, SECRETS_SHOWN] = [100, 10];

export function TextDialog(props: Props): VNode {
  const { namespace, file, pasted, onClose } = props;
  // An entry that somebody adds meanwhile is missing in the text, and must not count as deleted.
  const [entries] = useState(() => new Map(props.entries));
  const source = useLoad(async (): Promise<Source> => {
    const { formats } = await loadEditor();
    const given = file ? await formats.decodeFile(file) : pasted === undefined ? undefined : { text: pasted };
    if (!given) return { formats, text: formats.writeNamespace(entries) };
    return { formats, ...given, format: formats.detectFormat(given.text, file?.name) };
  }, []);
  const what = file?.name ?? (pasted === undefined ? undefined : "text");
  const title = what === undefined ? `Edit ${namespace} as text` : `Import ${what} into ${namespace}`;
  if (source.data) return <Editing {...props} entries={entries} title={title} source={source.data} />;
  return (
    <Dialog wide title={title} onClose={onClose}>
      {source.error === undefined ? <Loading /> : <Failure error={source.error} />}
    </Dialog>
  );
}

function Editing({
  title,
  source,
  entries,
  schemasOf,
  onApply,
  onClose,
}: Props & { title: string; source: Source }): VNode {
  const { formats } = source;
  const [text, setText] = useState(source.text);
  const [format, setFormat] = useState(source.format);
  const [asSecrets, setAsSecrets] = useState(false);
  // Reading 10,000 entries takes longer than a keystroke may.
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 250);
    return () => clearTimeout(timer);
  }, [text]);
  const read = (text: string): ReturnType<typeof formats.readImport> =>
    format ? formats.readImport(text, format, entries, asSecrets) : formats.readNamespace(text, entries);
  const reading = useMemo(() => read(settled), [settled, format, asSecrets]);
  const { changes, lines, problems, warnings } = reading;
  const marked = useMemo(() => [...problems, ...formats.violationsOf(reading, schemasOf)], [reading]);

  const apply = (): void => {
    const { changes, problems, warnings: latest } = text === settled ? reading : read(text);
    setSettled(text);
    const shown = new Set(warnings.map(({ message }) => message));
    if (problems[0]) toast(`Correct line ${problems[0].line} first.`);
    else if (latest.some(({ message }) => !shown.has(message))) {
      toast("Read the new warnings, then apply again.");
    } else onApply(changes);
  };

  const secrets = [...entries].filter(([key, { secret }]) => secret && (!format || lines.has(key))).map(([key]) => key);
  const names = secrets.slice(0, SECRETS_SHOWN).join(", ");
  const more = secrets.length > SECRETS_SHOWN ? ` and ${secrets.length - SECRETS_SHOWN} more` : "";
  return (
    <Dialog
      wide
      title={title}
      onClose={onClose}
      onSubmit={apply}
      hasEdits={text !== source.text}
      actions={
        <>
          <span class="grow muted" role="status">
            {problems.length > 0 ? count(problems.length, "error") : summary(changes, entries, lines.size)}
            {warnings.length > 0 && ` · ${count(warnings.length, "warning")}`}
          </span>
          <Button submit kind="primary">
            Apply
          </Button>
        </>
      }
    >
      {format ? (
        <div class="row">
          <p class="grow muted">Nested keys are joined with dots. Nothing is deleted.</p>
          <Checkbox label="Store all as secrets" checked={asSecrets} onInput={setAsSecrets} />
          <Field compact label="Format" options={FORMATS} value={format} onInput={(it) => setFormat(it as Format)} />
        </div>
      ) : (
        <p class="muted">YAML, with one key per entry. Remove a key to delete its entry. Comments are not saved.</p>
      )}
      {source.note && <Notice>{source.note}</Notice>}
      {secrets.length > 0 && (
        <Notice>
          {format ? "These entries remain secrets" : "Secrets are left out, and remain unchanged"}: {names + more}
        </Notice>
      )}
      <Editor
        tall
        label="Text"
        value={text}
        onInput={setText}
        // The editor's own check of JSON refuses the comments that an import accepts.
        language={
          (format ?? "yaml") === "yaml" ? "yaml" : format === "json" && !/\/[/*]|,\s*[\]}]/.test(text) ? "json" : "text"
        }
        problems={marked}
      />
      {warnings.length > 0 && (
        <Notice tone="warning">
          <div role="status">
            {warnings.slice(0, WARNINGS_SHOWN).map(({ line, message }) => (
              <div>{`Line ${line}: ${message}`}</div>
            ))}
            {warnings.length > WARNINGS_SHOWN && count(warnings.length - WARNINGS_SHOWN, "more warning")}
          </div>
        </Notice>
      )}
    </Dialog>
  );
}

function summary(changes: Map<string, Content | undefined>, entries: Map<string, Content>, keys: number): string {
  const counts = { added: 0, changed: 0, deleted: 0, unchanged: 0 };
  for (const [key, content] of changes) counts[!content ? "deleted" : entries.has(key) ? "changed" : "added"] += 1;
  counts.unchanged = keys - counts.added - counts.changed;
  const parts = Object.entries(counts).filter(([, number]) => number > 0);
  return parts.map(([what, number]) => count(number, what, what)).join(", ") || "No entries";
}
