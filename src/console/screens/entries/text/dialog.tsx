// Edits a namespace as text, or merges a file into it.

import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Language } from "../../../editor/check";
import { Editor } from "../../../editor/editor";
import { loadEditor } from "../../../editor/load";
import type { Content } from "../../../save/edit";
import { keysText, Notes, noteText, Skipped } from "../../../save/notes";
import { type Choices, choicesIn, contentsOf, type Plan, planOf, usePlan, type Wanted } from "../../../save/plan";
import { Button, Checkbox, Field } from "../../../ui/controls";
import { Dialog } from "../../../ui/dialog";
import { Notice, count } from "../../../ui/layout";
import { Failure, Loading, useAction, useLoad } from "../../../ui/load";
import { toast } from "../../../ui/toast";
import { Rows } from "./rows";
import { type Source, sourceOf, typedPart, writeNamespace } from "./source";

/** A text that has no problems, and whose warnings the user has seen. */
export interface Accepted {
  wanted: Wanted;
  choices: Choices;
  plan: Plan;
}

interface Props {
  namespace: string;
  file?: File;
  pasted?: string;
  /** Without a file or pasted text, these are edited. They must not change. */
  entries?: Map<string, Content>;
  schemasOf: (key: string) => unknown[];
  onApply: (accepted: Accepted) => void;
  onClose: () => void;
}

const FORMATS = Object.entries({
  yaml: "YAML",
  json: "JSON",
  toml: "TOML",
  env: ".env",
  properties: ".properties",
  ini: "INI",
  entries: "Confman export",
  kubernetes: "Kubernetes",
  consul: "Consul",
  etcd: "etcd",
  azure: "Azure",
});

export function TextDialog(props: Props): VNode {
  const { namespace, file, pasted = "", entries, onClose } = props;
  const source = useLoad(
    async () => (entries ? writeNamespace(entries) : file ? sourceOf(file) : { text: pasted }),
    [],
  );
  const title = entries ? `Edit ${namespace} as text` : `Import ${file?.name ?? "text"} into ${namespace}`;
  if (source.data) return <Editing {...props} title={title} source={source.data} />;
  return (
    <Dialog wide title={title} onClose={onClose}>
      {source.error === undefined ? <Loading /> : <Failure error={source.error} />}
    </Dialog>
  );
}

function Editing(props: Props & { title: string; source: Source }): VNode {
  const { namespace, title, source, entries, schemasOf, onApply, onClose } = props;
  const [text, setText] = useState(source.text);
  const [format, setFormat] = useState("");
  const [asSecrets, setAsSecrets] = useState(false);
  // The node plans when the typing pauses.
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 250);
    return () => clearTimeout(timer);
  }, [text]);
  const wantedBy = (text: string): Wanted => {
    const { name, base64 } = source;
    const content = base64 !== undefined && text === source.text ? { base64 } : { text };
    const options = { format: format || undefined, prune: entries !== undefined, secretKeys: asSecrets ? ["*"] : [] };
    return { namespace, file: { name, ...content, ...options } };
  };
  const planning = usePlan(
    useMemo(() => wantedBy(settled), [settled, format, asSecrets]),
    useMemo(() => choicesIn(entries ?? []), []),
  );
  const partOf = (plan: Plan): Plan => (entries ? typedPart(plan, entries) : plan);
  const shown = useMemo(() => planning.shown && partOf(planning.shown), [planning.shown]);
  const { steps = [], problems = [], warnings = [], skipped = [] } = shown ?? {};

  const violationsOf = useLoad(loadEditor, []).data?.violationsOf;
  const marked = useMemo(() => {
    const contents = shown && contentsOf(shown);
    const violations = steps.flatMap(({ key, line = 1 }) => {
      const messages = violationsOf?.(contents?.get(key), schemasOf(key)) ?? [];
      return messages.map((message) => ({ line, message: `${key}: ${message}` }));
    });
    return [...problems.flatMap((it) => (it.line ? { line: it.line, message: noteText(it) } : [])), ...violations];
  }, [shown, violationsOf, schemasOf]);

  const action = useAction();
  const apply = async (signal: AbortSignal): Promise<void> => {
    const [wanted, { choices }] = [wantedBy(text), planning];
    const plan = (text === settled && planning.plan) || (await planOf(wanted, choices, signal));
    const [[problem], seen] = [plan.problems, new Set(warnings.map(noteText))];
    const { steps, warnings: latest } = partOf(plan);
    const hasNewOffer = steps.some(({ key }) => plan.suspects.has(key) && !shown?.suspects.has(key));
    if (problem) toast(problem.line ? `Correct line ${problem.line} first.` : "Correct the problems first.");
    else if (hasNewOffer || latest.some((it) => !seen.has(noteText(it)))) {
      toast("Read the new warnings, then apply again.");
    } else onApply({ wanted, choices, plan });
  };
  // A response must not apply a text that was edited or closed in the meantime.
  const current = useMemo(() => new AbortController(), [text, format, asSecrets, planning.choices]);
  useEffect(() => () => current.abort(), [current]);
  const submit = (): void =>
    action.run(() =>
      apply(current.signal).catch((error: unknown) => {
        if (!current.signal.aborted) throw error;
      }),
    );

  const secrets = entries
    ? [...entries].filter(([, { secret }]) => secret).map(([key]) => key)
    : steps.filter(({ before }) => before?.secret && !before.from).map(({ key }) => key);
  const detected = FORMATS.find(([name]) => name === shown?.format)?.[1] ?? shown?.format;
  const automatic = ["", detected && !format ? `Detected: ${detected}` : "Detect the format"] as const;
  // An edit would send the replacements of invalid bytes as text.
  const isBinary = /[\0\uFFFD]/.test(source.text) && problems.some(({ line }) => !line);
  return (
    <Dialog
      wide
      title={title}
      onClose={onClose}
      onSubmit={submit}
      hasEdits={text !== source.text}
      actions={
        <>
          <span class="grow muted" role="status">
            {shown && (problems.length > 0 ? count(problems.length, "error") : summary(shown))}
            {warnings.length > 0 && ` · ${count(warnings.length, "warning")}`}
          </span>
          <Button submit writes={false} kind="primary" busy={action.busy || !(shown || planning.error)}>
            Apply
          </Button>
        </>
      }
    >
      {entries ? (
        <p class="muted">Remove a key, with its type and labels, to delete its entry. Comments are not saved.</p>
      ) : (
        <div class="row">
          <p class="save-say muted">Nested keys are joined with dots. Nothing is deleted.</p>
          <Checkbox label="Store all as secrets" checked={asSecrets} onInput={setAsSecrets} />
          <Field compact label="Format" options={[automatic, ...FORMATS]} value={format} onInput={setFormat} />
        </div>
      )}
      <Failure error={planning.error ?? action.error} retry={planning.error ? planning.reload : undefined} />
      <Notes tone="danger" notes={problems.filter(({ line }) => !line)} />
      {isBinary && (
        <p class="muted">
          For a file in another encoding, use <code>confman import --encoding</code>.
        </p>
      )}
      {secrets.length > 0 && (
        <Notice>
          {entries ? "Secrets are left out, and remain unchanged" : "These entries remain secrets"}: {keysText(secrets)}
        </Notice>
      )}
      {!isBinary && (
        <Editor
          tall={entries !== undefined}
          autofocus={entries && "start"}
          unchecked
          label="Text"
          value={text}
          onInput={setText}
          language={entries ? "yaml" : languageOf(format || shown?.format)}
          problems={marked}
        />
      )}
      {shown && <Rows plan={shown} planning={planning} />}
      {/* The text of a namespace starts without its settings. */}
      {(!entries || /^(description|parents):/m.test(settled)) && <Skipped notes={skipped} />}
    </Dialog>
  );
}

function languageOf(format = ""): Language {
  if (["yaml", "pulled", "kubernetes"].includes(format)) return "yaml";
  return ["json", "consul", "etcd", "azure"].includes(format) ? "json" : "text";
}

function summary({ steps, unchanged }: Plan): string {
  const counts = { added: 0, changed: 0, deleted: 0, unchanged };
  for (const { deletes, before } of steps) counts[deletes ? "deleted" : before ? "changed" : "added"] += 1;
  const parts = Object.entries(counts).filter(([, number]) => number > 0);
  return parts.map(([what, number]) => count(number, what, what)).join(", ") || "No entries";
}
