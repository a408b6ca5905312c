import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, randomId, request, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Editor } from "../../editor/editor";
import { stagesText } from "../../rollout/syntax";
import { termsText } from "../../rollout/track";
import { isConflict } from "../../save/check";
import { TextDiff } from "../../save/diff";
import { useAbsenceWarning } from "../../ui/absent";
import { Button, Checkbox, Field, NamespaceField, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Notice } from "../../ui/layout";
import { Person } from "../../ui/person";
import { Prompt, reveal } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { trimmed } from "../../ui/trimmed";
import { conditionOf, sendIfUnchanged } from "../admin/condition";
import { type CheckSettings, useChecks } from "./checks";
import { type Policy, policyPath, readPolicy } from "./policy";
import { type RolloutSettings, useDefaultRollout } from "./rollout";
import { isDoubtful, policyText, type Schema, schemasProblem } from "./source";
import { Violations } from "./violations";

const LINEARIZABLE = { headers: { "X-Confman-Consistency": "linearizable" } };

type Settings = Pick<Policy, "approvals" | "selfApproval" | "schemas"> & RolloutSettings & CheckSettings;

function summary(policy: Settings | null): string {
  if (!policy) return "";
  const schemas = policy.schemas.map(({ pattern, text }) => `${pattern}: ${text}\n`);
  const rollout = policy.rollout
    ? `${policy.rolloutRequired ? "required " : ""}rollout: ${stagesText(policy.rollout.stages)} ${termsText(policy.rollout, "", policy.rolloutMinOutcomes)}\n`
    : "";
  const approvals = `approvals: ${policy.approvals}\nselfApproval: ${policy.selfApproval}\n`;
  const required = (policy.required ?? []).map((key) => `required key: ${key}\n`);
  const formats = policy.checkFormats ? "checkFormats: true\n" : "";
  const unchecked = policy.rolloutAcceptUnchecked ? "rolloutAcceptUnchecked: true\n" : "";
  const spring = policy.spring === false ? "spring: false\n" : "";
  return [approvals, rollout, unchecked, ...required, formats, spring, ...schemas].join("");
}

interface Props {
  of?: Policy;
  onClose: () => void;
  onSaved: (prefix: string) => void;
}

export function SetPolicy({ of, onClose, onSaved }: Props): VNode {
  const initial = {
    prefix: of?.prefix ?? "",
    approvals: `${of?.approvals ?? 0}`,
    selfApproval: of?.selfApproval ?? false,
    schemas: (of?.schemas ?? []).map((schema) => ({ ...schema, id: schema.pattern })),
  };
  const { values, set, bind } = useForm(initial);
  const { prefix, selfApproval, schemas } = trimmed(values);
  const approvals = Number(values.approvals);
  const defaults = useDefaultRollout(of);
  const checks = useChecks(of);
  // A stored pattern keeps its spaces.
  const meant = schemas.map((schema) => (schema.pattern === schema.id ? schema : trimmed(schema)));
  const [literal, setLiteral] = useState(() => initial.schemas.map(({ pattern }) => pattern));
  const doubtful = meant.find(({ pattern }) => isDoubtful(pattern) && !literal.includes(pattern));
  const doubt = doubtful && `Correct or confirm the pattern ${doubtful.pattern}`;
  const [warnings, setWarnings] = useState<string[]>();
  // The consent to overwrite or to force holds only for what the user was shown.
  const [conflict, setConflict] = useState<{ prefix: string; stored: Policy | null }>();
  const [refusal, setRefusal] = useState<{ of: string; violations: Schemas["Violation"][] }>();
  const [forced, setForced] = useState<typeof refusal>();
  const newer = conflict?.prefix === prefix ? conflict.stored : undefined;
  // The node keeps the members that a request leaves out, unless the policy was deleted in the meantime.
  const isDeleted = newer === null;
  const optional = {
    ...(isDeleted && { required: of?.required, checkFormats: of?.checkFormats, spring: of?.spring }),
    ...checks.edited,
    ...((defaults.isEdited || isDeleted) && defaults.settings),
  };
  const body = policyText({ approvals, selfApproval, ...optional }, meant);
  const violations = refusal?.of === prefix + body ? refusal.violations : undefined;
  const force = violations !== undefined && forced === refusal;
  const save = async (): Promise<void> => {
    try {
      const headers = conditionOf(newer === undefined ? of : newer);
      const query = { force: force || undefined };
      const { warnings } = await request<Schemas["Policy"]>("PUT", policyPath(prefix), { body, headers, query });
      if (warnings?.length) return setWarnings(warnings);
    } catch (error) {
      if (isConflict(error)) return setConflict({ prefix, stored: await readPolicy(prefix, LINEARIZABLE) });
      if (!(error instanceof ApiError && error.problem?.violations)) throw error;
      return setRefusal({ of: prefix + body, violations: error.problem.violations });
    }
    toast(`Saved the policy of ${prefix}.`);
    onSaved(prefix);
  };
  const change = (at: number, changes: Partial<Schema>): void =>
    set({ schemas: schemas.map((schema, index) => (index === at ? { ...schema, ...changes } : schema)) });
  const add = (): void =>
    set({ schemas: [...schemas, { id: randomId(), pattern: "", text: '{\n  "type": "integer"\n}' }] });
  const prefixProblem = prefix ? (namespaceProblem(prefix) ?? lacks("admin", prefix)) : undefined;
  const absence = useAbsenceWarning(prefix);
  const approvalsProblem = /^(\d\d?|100)$/.test(values.approvals.trim()) ? undefined : "Enter a number from 0 to 100.";
  if (warnings) {
    return (
      <Dialog title="Saved, with warnings" onClose={() => onSaved(prefix)}>
        {warnings.map((warning) => (
          <Notice tone="warning">{warning}</Notice>
        ))}
      </Dialog>
    );
  }
  return (
    <Prompt
      wide
      title={of ? `Edit the policy of ${prefix}` : "New policy"}
      action={newer === undefined ? "Save policy" : "Overwrite policy"}
      work={save}
      onClose={onClose}
      whyNot={prefixProblem ?? approvalsProblem ?? defaults.problem ?? checks.problem ?? schemasProblem(meant) ?? doubt}
      hasEdits={
        defaults.isEdited || Object.keys(checks.edited).length > 0 || JSON.stringify(values) !== JSON.stringify(initial)
      }
    >
      {!of && (
        <NamespaceField
          label="Namespace"
          required
          autofocus
          warning={absence}
          problem={prefixProblem}
          {...bind("prefix")}
        />
      )}
      <Field
        label="Approvals"
        autofocus={!!of}
        hint="How many principals must approve a change. From 1 on, entries cannot be written directly."
        problem={approvalsProblem}
        {...bind("approvals")}
      />
      <Checkbox
        label="The approval of an author counts"
        checked={selfApproval}
        onInput={(selfApproval) => set({ selfApproval })}
      />
      {defaults.fields}
      {checks.fields}
      {schemas.map(({ id, pattern, text }, at) => (
        <div key={id} class="card stack">
          <div class="row policies-pattern">
            <div class="grow">
              <Field
                required
                label={`Key pattern ${at + 1}`}
                placeholder="*.port"
                value={pattern}
                onInput={(pattern) => change(at, { pattern })}
              />
            </div>
            <Button
              kind="quiet"
              icon="delete"
              label={`Remove schema ${at + 1}`}
              onClick={() => set({ schemas: schemas.toSpliced(at, 1) })}
            />
          </div>
          {doubtful?.id === id && (
            <Notice tone="warning">
              <p class="grow">
                This is one pattern, and only * is special. It matches only keys with all its other characters.
              </p>
              <Button onClick={() => setLiteral([...literal, doubtful.pattern])}>Keep it</Button>
            </Notice>
          )}
          <Editor label={`Schema ${at + 1}`} language="json" value={text} onInput={(text) => change(at, { text })} />
        </div>
      ))}
      <div class="row">
        <Button icon="add" onClick={add}>
          Add schema
        </Button>
        <small class="muted">A JSON Schema (2020-12) checks the keys of its pattern. * matches any characters.</small>
      </div>
      {newer !== undefined && (
        <div key={newer?.revision} class="stack" role="alert" ref={reveal}>
          <Notice tone="warning">
            Not saved:{" "}
            {newer ? [<Person principal={newer.updatedBy} />, " has set this policy"] : "this policy was deleted"}
            {of ? " since you opened it" : " already"}. Overwriting it makes these changes:
          </Notice>
          <TextDiff
            before={summary(newer)}
            after={summary({
              ...newer,
              approvals,
              selfApproval,
              schemas: meant,
              ...optional,
            })}
          />
        </div>
      )}
      {violations && (
        <div class="stack" role="alert" ref={reveal}>
          <Notice tone="danger">Not saved: the new schemas refuse current values. Correct these entries first.</Notice>
          <Violations rows={violations} />
          <Checkbox
            label="Save anyway, and keep these values"
            checked={force}
            onInput={(checked) => setForced(checked ? refusal : undefined)}
          />
        </div>
      )}
    </Prompt>
  );
}

export function DeletePolicy(props: { of: Policy; onClose: () => void; onDeleted: () => void }): VNode {
  const { of, onClose, onDeleted } = props;
  const { prefix } = of;
  const remove = async (): Promise<void> => {
    await sendIfUnchanged("DELETE", policyPath(prefix), { seen: of, noun: "policy" });
    toast(`Deleted the policy of ${prefix}.`);
    onDeleted();
  };
  return (
    <Prompt danger title={`Delete the policy of ${prefix}?`} action="Delete policy" work={remove} onClose={onClose}>
      <p>
        Writes then skip its approvals, schemas, required keys and stages. Entries, changes and other policies remain.
      </p>
    </Prompt>
  );
}
