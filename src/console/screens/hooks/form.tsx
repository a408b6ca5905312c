import type { VNode } from "preact";
import { request, type Schemas } from "../../api/client";
import { lacks, me } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { useAbsenceWarning } from "../../ui/absent";
import { Checkbox, Field, NamespaceField, useForm } from "../../ui/controls";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { trimmed } from "../../ui/trimmed";
import { sendIfUnchanged } from "../admin/condition";
import { type Hook, hookPath } from "./state";

const FORMATS: [Schemas["HookFormat"], string][] = [
  ["json", "JSON"],
  ["slack", "Text for Slack"],
];

interface Props {
  of?: Hook;
  onClose: () => void;
  onSaved: (hook: Hook) => void;
}

export function SetHook({ of, onClose, onSaved }: Props): VNode {
  const administered = lacks("admin", "") && me.get().grants.find(({ role }) => role === "admin")?.prefix;
  const initial = {
    name: of?.name ?? "",
    url: of?.url ?? "",
    namespace: (of ? of.namespace : administered) ?? "",
    actions: of?.actions.join(", ") ?? "",
    format: (of?.format ?? "json") as string,
    effective: of?.effective ?? false,
    values: of?.values ?? false,
  };
  const { values: form, set, bind } = useForm(initial);
  const { name, url, namespace, format, effective, values } = trimmed(form);
  const urlProblem = /[\s\p{Cf}]/u.test(url)
    ? "The URL has a space, a line break or an invisible character."
    : undefined;
  const scopeProblem = (namespace ? namespaceProblem(namespace) : undefined) ?? lacks("admin", namespace);
  const absence = useAbsenceWarning(namespace);
  const save = async (): Promise<void> => {
    const actions = form.actions.split(/[\s,]+/).filter(Boolean);
    const body = { url, namespace: namespace || undefined, actions, format, effective, values };
    const { text } = await sendIfUnchanged("PUT", hookPath(name), { seen: of, noun: "hook", body });
    const hook = JSON.parse(text) as Hook;
    if (!hook.secret) toast(`Saved ${name}.`);
    onSaved(hook);
  };
  return (
    <Prompt
      title={of ? `Edit ${name}` : "New hook"}
      action="Save hook"
      work={save}
      onClose={onClose}
      whyNot={urlProblem ?? scopeProblem}
      hasEdits={JSON.stringify(form) !== JSON.stringify(initial)}
    >
      {!of && <Field label="Name" required autofocus {...bind("name")} />}
      <Field
        label="URL"
        required
        autofocus={!!of}
        placeholder="https://ci.example.org/confman"
        hint="The setting hooks.allow of the nodes must name this receiver."
        problem={urlProblem}
        {...bind("url")}
      />
      <NamespaceField
        label="Namespace"
        placeholder="All namespaces"
        warning={absence}
        problem={scopeProblem}
        {...bind("namespace")}
      />
      {(namespace || initial.effective) && (
        <Checkbox
          label="Include the events of what it inherits"
          checked={effective}
          onInput={(effective) => set({ effective })}
        />
      )}
      <Field
        label="Actions"
        placeholder="All actions"
        hint="Actions of the audit log, like change.*, policy.set"
        {...bind("actions")}
      />
      <Field label="Format" options={FORMATS} {...bind("format")} />
      <Checkbox
        label="Send the values of entries, except secrets"
        checked={values}
        onInput={(values) => set({ values })}
      />
    </Prompt>
  );
}

export function DeleteHook(props: { of: Hook; onClose: () => void; onDeleted: () => void }): VNode {
  const { of, onClose, onDeleted } = props;
  const remove = async (): Promise<void> => {
    await sendIfUnchanged("DELETE", hookPath(of.name), { seen: of, noun: "hook" });
    toast(`Deleted ${of.name}.`);
    onDeleted();
  };
  return (
    <Prompt danger title={`Delete ${of.name}?`} action="Delete hook" work={remove} onClose={onClose}>
      <p>Events that wait for delivery are not sent.</p>
    </Prompt>
  );
}

/** It names the message that the user has seen fail, so it skips no later one. */
export function SkipMessage(props: { name: string; revision: string; onClose: () => void }): VNode {
  const { name, revision, onClose } = props;
  const skip = (): Promise<void> => request("POST", `${hookPath(name)}/skip`, { body: { revision } }).then(onClose);
  return (
    <Prompt danger title="Skip the message that fails?" action="Skip message" work={skip} onClose={onClose}>
      <p>The receiver never gets the events of revision {revision}. The hook continues with the next message.</p>
    </Prompt>
  );
}
