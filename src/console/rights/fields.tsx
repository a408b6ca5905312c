// The fields for the roles and secrets of an API key or a grant of the cluster.

import type { VNode } from "preact";
import { lacks, me, type Role, ROLES } from "../api/me";
import { namespaceProblem } from "../api/namespaces";
import { useAbsenceWarning } from "../ui/absent";
import { Button, Field, type Form, NamespaceField, useForm } from "../ui/controls";
import { trimmed } from "../ui/trimmed";
import type { Rights } from "./badges";
import "./style.css";

interface Row {
  role: Role;
  /** `*` is everything. */
  prefix: string;
}

export interface RightsForm {
  form: Form<{ rows: Row[]; secrets: string }>;
  /** The members of the request. */
  rights: Required<Rights>;
  rowsProblem?: string;
  secretsProblem?: string;
  whyNot?: string;
  isEdited: boolean;
}

function problemOf(prefix: string): string | undefined {
  return prefix === "*" ? lacks("admin", "") : (namespaceProblem(prefix) ?? lacks("admin", prefix));
}

function newRow(): Row {
  return { role: "reader", prefix: me.get().grants.find(({ role }) => role === "admin")?.prefix ?? "" };
}

/** A hook for the state of {@link RightsFields}. */
export function useRights(old?: Rights): RightsForm {
  const initial = {
    rows: old?.grants.map(({ role, prefix }) => ({ role, prefix: prefix ?? "*" })) ?? [newRow()],
    secrets: old?.secrets?.join(", ") ?? "",
  };
  const form = useForm(initial);
  const rows = form.values.rows.map(trimmed);
  const grants = rows.map(({ role, prefix }) => ({ role, prefix: prefix === "*" ? undefined : prefix }));
  const secrets = form.values.secrets.split(/[\s,]+/).filter(Boolean);
  const rowsProblem = rows.map(({ prefix }) => prefix && problemOf(prefix)).find(Boolean);
  const secretsProblem = secrets.map(problemOf).find(Boolean);
  // A field that was overlooked must not grant everything.
  const unnamed = rows.every(({ prefix }) => prefix) ? undefined : "Give each grant a namespace, or * for all.";
  const whyNot = rowsProblem ?? unnamed ?? secretsProblem;
  const isEdited = JSON.stringify(form.values) !== JSON.stringify(initial);
  return { form, rights: { grants, secrets }, rowsProblem, secretsProblem, whyNot, isEdited };
}

interface Props {
  of: RightsForm;
  /** The word for one row. */
  noun: "grant" | "role";
  hint: string;
}

export function RightsFields({ of: { form, rights, rowsProblem, secretsProblem }, noun, hint }: Props): VNode {
  const { rows } = form.values;
  const rowsWarning = useAbsenceWarning(...rights.grants.map(({ prefix }) => prefix ?? ""));
  const secretsWarning = useAbsenceWarning(...rights.secrets);
  const change = (at: number, row: Row): void => form.set({ rows: rows.with(at, row) });
  return (
    <>
      <fieldset class="rights-grants stack">
        <legend>{noun === "grant" ? "Grants" : "Roles"}</legend>
        {rows.map((row, at) => (
          <div class="rights-grant">
            <Field
              compact
              label={`Role ${at + 1}`}
              options={ROLES.map((role) => [role, role])}
              value={row.role}
              onInput={(role) => change(at, { ...row, role: role as Role })}
            />
            <NamespaceField
              compact
              label={`Namespace ${at + 1}`}
              placeholder="A namespace, or * for all"
              value={row.prefix}
              onInput={(prefix) => change(at, { ...row, prefix })}
            />
            <Button
              kind="quiet"
              icon="delete"
              label={`Remove ${noun} ${at + 1}`}
              whyNot={rows.length === 1 ? `At least one ${noun} is required.` : undefined}
              onClick={() => form.set({ rows: rows.toSpliced(at, 1) })}
            />
          </div>
        ))}
        <div class="row">
          <small class={`grow ${rowsProblem ? "problem" : rowsWarning ? "caution" : "muted"}`}>
            {rowsProblem ?? rowsWarning ?? hint}
          </small>
          <Button icon="add" onClick={() => form.set({ rows: [...rows, newRow()] })}>
            Add {noun}
          </Button>
        </div>
      </fieldset>
      <Field
        label="May read the secrets of"
        hint="Namespaces with commas between them, or * for all. The role admin includes this right."
        warning={secretsWarning}
        problem={secretsProblem}
        {...form.bind("secrets")}
      />
    </>
  );
}
