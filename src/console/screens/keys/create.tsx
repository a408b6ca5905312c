import type { VNode } from "preact";
import { request, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { RightsFields, useRights } from "../../rights/fields";
import { Checkbox, Field, useForm } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import { trimmed } from "../../ui/trimmed";

const DAY_MS = 86_400_000;
const LIFETIMES = [1, 7, 30, 90, 365].map((days) => [`${days}`, days === 1 ? "In 1 day" : `In ${days} days`] as const);
const INITIAL = { name: "", principal: "", isForBackups: false, days: "" };

interface Props {
  onClose: () => void;
  onCreated: (created: Schemas["ApiKeySecret"]) => void;
}

export function CreateKey({ onClose, onCreated }: Props): VNode {
  const { values, set, bind } = useForm(INITIAL);
  const { name, principal, isForBackups, days } = trimmed(values);
  const granted = useRights();
  const create = async (): Promise<void> => {
    const expiresAt = days ? new Date(Date.now() + Number(days) * DAY_MS).toISOString() : undefined;
    const key = { name, principal: principal || undefined, expiresAt };
    if (isForBackups) return onCreated(await request("POST", "backup-keys", { body: key }));
    const body: Schemas["CreateApiKeyRequest"] = { ...key, ...granted.rights };
    onCreated(await request("POST", "keys", { body }));
  };
  return (
    <Prompt
      title="New API key"
      action="Create key"
      work={create}
      onClose={onClose}
      whyNot={isForBackups ? undefined : granted.whyNot}
      hasEdits={granted.isEdited || JSON.stringify(values) !== JSON.stringify(INITIAL)}
    >
      <Field label="Name" placeholder="payments-ci" required autofocus {...bind("name")} />
      {lacks("admin", "") ? (
        <p class="muted">The name is also the principal. Another one requires the role admin on everything.</p>
      ) : (
        <>
          <Field label="Principal" placeholder={name} hint="The author in the audit log." {...bind("principal")} />
          <Checkbox label="Only for backups" checked={isForBackups} onInput={(it) => set({ isForBackups: it })} />
        </>
      )}
      {isForBackups ? (
        <Notice>
          The key can download backups, and nothing else. A backup has all values except the secrets in plain text.
        </Notice>
      ) : (
        <RightsFields
          of={granted}
          noun="grant"
          hint="A grant also covers the namespaces below. Grants cannot be changed later."
        />
      )}
      <Field label="Expires" options={[["", "Never"], ...LIFETIMES]} {...bind("days")} />
    </Prompt>
  );
}
