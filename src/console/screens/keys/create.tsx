import type { VNode } from "preact";
import { request, type Schemas } from "../../api/client";
import { lacks, me, type Role, ROLES } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Button, Field, NamespaceField, useForm } from "../../ui/controls";
import { Prompt } from "../../ui/prompt";
import { trimmed } from "../../ui/trimmed";

const DAY_MS = 86_400_000;
const LIFETIMES = [1, 7, 30, 90, 365].map((days) => [`${days}`, days === 1 ? "In 1 day" : `In ${days} days`] as const);

interface Props {
  onClose: () => void;
  onCreated: (created: Schemas["ApiKeySecret"]) => void;
}

function problemOf(prefix: string): string | undefined {
  return prefix === "*" ? lacks("admin", "") : (namespaceProblem(prefix) ?? lacks("admin", prefix));
}

export function CreateKey({ onClose, onCreated }: Props): VNode {
  const fresh = { role: "reader" as Role, prefix: me.get().grants.find(({ role }) => role === "admin")?.prefix ?? "" };
  const initial = { name: "", principal: "", grants: [fresh], secrets: "", days: "" };
  const { values, set, bind } = useForm(initial);
  const { name, principal, grants } = trimmed(values);
  const secrets = values.secrets.split(/[\s,]+/).filter(Boolean);
  const secretsProblem = secrets.map(problemOf).find(Boolean);
  const granted = grants.map(trimmed);
  const grantsProblem = granted.map(({ prefix }) => prefix && problemOf(prefix)).find(Boolean);
  // A field that was overlooked must not grant everything.
  const unnamed = granted.every(({ prefix }) => prefix) ? undefined : "Give each grant a namespace, or * for all.";
  const change = (at: number, grant: typeof fresh): void => set({ grants: grants.with(at, grant) });
  const create = async (): Promise<void> => {
    const body: Schemas["CreateApiKeyRequest"] = {
      name,
      principal: principal || undefined,
      grants: granted.map(({ role, prefix }) => ({ role, prefix: prefix === "*" ? undefined : prefix })),
      secrets,
      expiresAt: values.days ? new Date(Date.now() + Number(values.days) * DAY_MS).toISOString() : undefined,
    };
    onCreated(await request("POST", "keys", { body }));
  };
  const whyNot = grantsProblem ?? unnamed ?? secretsProblem;
  return (
    <Prompt
      title="New API key"
      action="Create key"
      work={create}
      onClose={onClose}
      whyNot={whyNot}
      hasEdits={JSON.stringify(values) !== JSON.stringify(initial)}
    >
      <Field label="Name" placeholder="payments-ci" required autofocus {...bind("name")} />
      {lacks("admin", "") ? (
        <p class="muted">The name is also the principal. Another one requires the role admin on everything.</p>
      ) : (
        <Field label="Principal" placeholder={name} hint="The author in the audit log." {...bind("principal")} />
      )}
      <fieldset class="keys-grants stack">
        <legend>Grants</legend>
        {grants.map((grant, at) => (
          <div class="keys-grant">
            <Field
              compact
              label={`Role ${at + 1}`}
              options={ROLES.map((role) => [role, role])}
              value={grant.role}
              onInput={(role) => change(at, { ...grant, role: role as Role })}
            />
            <NamespaceField
              compact
              label={`Namespace ${at + 1}`}
              placeholder="A namespace, or * for all"
              value={grant.prefix}
              onInput={(prefix) => change(at, { ...grant, prefix })}
            />
            <Button
              kind="quiet"
              icon="delete"
              label={`Remove grant ${at + 1}`}
              whyNot={grants.length === 1 ? "A key needs at least one grant." : undefined}
              onClick={() => set({ grants: grants.toSpliced(at, 1) })}
            />
          </div>
        ))}
        <div class="row">
          <small class={`grow ${grantsProblem ? "problem" : "muted"}`}>
            {grantsProblem ?? "A grant also covers the namespaces below. Grants cannot be changed later."}
          </small>
          <Button icon="add" onClick={() => set({ grants: [...grants, fresh] })}>
            Add grant
          </Button>
        </div>
      </fieldset>
      <Field
        label="May read the secrets of"
        hint="Namespaces with commas between them, or * for all. The role admin includes this right."
        problem={secretsProblem}
        {...bind("secrets")}
      />
      <Field label="Expires" options={[["", "Never"], ...LIFETIMES]} {...bind("days")} />
    </Prompt>
  );
}
