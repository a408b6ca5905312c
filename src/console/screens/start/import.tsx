// Imports a file into any namespace, also a new one.

import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { type Rules, rulesOf } from "../../api/policies";
import { SaveDialog } from "../../save/dialog";
import { Button, NamespaceField } from "../../ui/controls";
import { Failure, useAction } from "../../ui/load";
import { go, link } from "../../ui/route";
import { type Accepted, TextDialog } from "../entries/text/dialog";

interface Job {
  namespace: string;
  file: File;
  rules: Rules;
}

export function Import({ namespace, onNamespace }: { namespace: string; onNamespace: (name: string) => void }): VNode {
  const form = useRef<HTMLFormElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const [file, setFile] = useState<File>();
  const [job, setJob] = useState<Job>();
  const [accepted, setAccepted] = useState<Accepted>();
  const [target, setTarget] = useState<string>();
  const action = useAction();
  const problem = namespace ? (namespaceProblem(namespace) ?? lacks("writer", namespace)) : undefined;

  const open = (file?: File): void => {
    if (!file) return;
    setFile(file);
    if (!namespace || problem) return;
    action.run(async () => setJob({ namespace, file, rules: await rulesOf(namespace) }));
  };
  useLayoutEffect(() => {
    // The browser would replace the page by the file.
    const receive = (event: DragEvent): void => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      if (event.type === "drop" && !job && !lacks("writer")) open(event.dataTransfer.files[0]);
    };
    const types = ["dragover", "drop"] as const;
    types.forEach((type) => addEventListener(type, receive));
    return () => types.forEach((type) => removeEventListener(type, receive));
  });
  // A file can be dropped anywhere on the screen, also while this form is out of view.
  useLayoutEffect(() => {
    if (!file) return;
    form.current?.querySelector("input")?.focus({ preventScroll: true });
    form.current?.scrollIntoView({ block: "nearest" });
  }, [file]);
  // Leaves after the dialogs have closed: an open one would ask about its edits.
  useLayoutEffect(() => void (target && go(target)), [target]);

  const finish = ({ namespace }: Job, change?: string): void => {
    setJob(undefined);
    setAccepted(undefined);
    setTarget(change ? link("changes", { id: change }) : link("entries", { ns: namespace }));
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    if (file) open(file);
    else picker.current?.click();
  };
  return (
    <>
      <form ref={form} class="card stack start-import" onSubmit={submit}>
        <div>
          <h2>Import a file</h2>
          <p class="muted">
            Choose or drop a file: YAML, JSON, TOML, INI, .env, .properties, a ConfigMap, or an export of Confman,
            Consul, etcd or Azure. You preview it before it is saved.
          </p>
        </div>
        <NamespaceField
          label="Namespace"
          placeholder="shop/prod"
          value={namespace}
          onInput={(name) => onNamespace(name.trim())}
          problem={problem ?? (file && !namespace ? `Name the namespace for ${file.name}.` : undefined)}
          hint="A namespace is created with its first entry."
        />
        <div class="row">
          {file && (
            <Button
              submit
              writes={false}
              kind="primary"
              busy={action.busy}
              whyNot={namespace ? problem : "Name a namespace first."}
            >
              Import {file.name}
            </Button>
          )}
          <Button kind={file ? undefined : "primary"} whyNot={lacks("writer")} onClick={() => picker.current?.click()}>
            Choose file
          </Button>
        </div>
        <Failure error={action.error} />
      </form>
      <input
        ref={picker}
        type="file"
        hidden
        onChange={({ currentTarget }) => {
          open(currentTarget.files?.[0]);
          // The same file can be chosen again.
          currentTarget.value = "";
        }}
      />
      {job && (
        <TextDialog {...job} schemasOf={job.rules.schemasOf} onApply={setAccepted} onClose={() => setJob(undefined)} />
      )}
      {job && accepted && (
        <SaveDialog
          title={`Save to ${job.namespace}`}
          wanted={accepted.wanted}
          choices={accepted.choices}
          onClose={() => setAccepted(undefined)}
          onSaved={({ change }) => finish(job, change)}
        />
      )}
    </>
  );
}
