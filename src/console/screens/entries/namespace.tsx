// The description, owner and parents of a namespace.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, get, pathOf, type Query, randomId, request, type Schemas } from "../../api/client";
import { descendantsOf } from "../../api/environments";
import { lacks, me } from "../../api/me";
import { namespaceProblem, namespaces, reloadNamespaces } from "../../api/namespaces";
import { useSave } from "../../save/action";
import { requirementOf } from "../../save/check";
import { TextDiff } from "../../save/diff";
import { Notes } from "../../save/notes";
import { ask, type Note } from "../../save/plan";
import { useStops } from "../../save/stops";
import { Button, Field, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { count, Notice } from "../../ui/layout";
import { Failure } from "../../ui/load";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import { toast } from "../../ui/toast";

/** `null` if the namespace does not exist. */
type Details = Schemas["Namespace"] | null;
type Values = Record<"description" | "owner" | "parents", string>;

export async function readDetails(namespace: string, query?: Query, signal?: AbortSignal): Promise<Details> {
  try {
    return await get<Details>(pathOf("namespaces", namespace), query, signal);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return null;
    throw error;
  }
}

const DESCENDANTS_SHOWN = 4;

export function Summary({ details }: { details?: Details }): VNode {
  namespaces.use();
  if (!details) return <>{details === null ? "The first entry creates this namespace." : "\u00a0"}</>;
  const links = (title: string, names: string[] = []): VNode[] =>
    names.map((ns, at) => (
      <>
        {at === 0 ? ` · ${title} ` : ", "}
        {lacks("reader", ns) ? ns : <a href={link("entries", { ns })}>{ns}</a>}
      </>
    ));
  const descendants = descendantsOf(details.path);
  return (
    <>
      {details.description && `${details.description} · `}Owner: <Person principal={details.owner} />
      {links("Inherits from", details.parents)}
      {links("Inherited by", descendants.slice(0, DESCENDANTS_SHOWN))}
      {descendants.length > DESCENDANTS_SHOWN && ` and ${count(descendants.length - DESCENDANTS_SHOWN, "other")}`}
    </>
  );
}

function valuesOf(details: Details): Values {
  const { description = "", owner = me.get().principal, parents = [] } = details ?? {};
  return { description, owner, parents: parents.join(", ") };
}

function textOf({ description, owner, parents }: Values): string {
  return `Description: ${description}\nOwner: ${owner}\nParents: ${parents}\n`;
}

interface Props {
  namespace: string;
  details: Details;
  needsChange: boolean;
  onClose: () => void;
}

export function NamespaceDialog({ namespace, details, needsChange, onClose }: Props): VNode {
  const [base, setBase] = useState({ details, isNewer: false });
  // Only the fields that were typed in replace those of somebody who was faster.
  const [typed, setTyped] = useState<Partial<Values>>({});
  const reason = useForm({ override: "" });
  const { run, busy, error } = useSave();
  const stored = valuesOf(base.details);
  const values = { ...stored, ...typed };
  const bind = (name: keyof Values) => ({
    value: values[name],
    onInput: (value: string) => setTyped((old) => ({ ...old, [name]: value })),
  });

  const parents = values.parents.split(/[\s,]+/).filter(Boolean);
  const hasNewParents = parents.join(", ") !== stored.parents;
  const problem = hasNewParents ? parents.map(namespaceProblem).find(Boolean) : undefined;
  const [wasRefused, setRefused] = useState(false);
  const needsOverride = hasNewParents && (needsChange || wasRefused);
  const whyNotParents = lacks("admin", namespace);
  const [checked, setChecked] = useState<{ parents: string; warnings: Note[] }>();
  const warnings = checked?.parents === parents.join() ? checked.warnings : [];
  const stops = useStops(warnings);
  const save = async (): Promise<void> => {
    if (hasNewParents) {
      const plan = await ask({ namespace, parents });
      setChecked({ parents: parents.join(), warnings: plan.warnings });
      if (!stops.allows(plan.warnings)) return;
    }
    try {
      await request("PUT", pathOf("namespaces", namespace), {
        query: needsOverride ? reason.values : {},
        body: {
          description: typed.description?.trim() ?? stored.description,
          owner: typed.owner?.trim() ?? stored.owner,
          parents: hasNewParents ? parents : undefined,
        },
        headers: base.details ? { "If-Match": `"${base.details.revision}"` } : { "If-None-Match": "*" },
        idempotencyKey: randomId(),
      });
    } catch (error) {
      if (requirementOf(error)) setRefused(true);
      if (!(error instanceof ApiError) || error.status !== 412) throw error;
      return setBase({ details: await readDetails(namespace, { consistency: "linearizable" }), isNewer: true });
    }
    // If this fails, the next poll finds the new parents.
    reloadNamespaces().catch(() => undefined);
    toast(`Saved ${namespace}.`);
    onClose();
  };
  return (
    <Dialog
      title={`Settings of ${namespace}`}
      hasEdits={textOf(values) !== textOf(stored)}
      onClose={onClose}
      onSubmit={() => run(save)}
      actions={
        <>
          {base.isNewer && <Button onClick={onClose}>Take theirs</Button>}
          <Button kind="primary" submit busy={busy} whyNot={problem ?? stops.whyNot}>
            {base.isNewer ? "Keep mine" : "Save"}
          </Button>
        </>
      }
    >
      {base.isNewer && (
        <>
          <Notice tone="warning">
            <span role="alert">Somebody has changed the settings. The diff goes from their version to yours.</span>
          </Notice>
          <TextDiff before={textOf(stored)} after={textOf(values)} />
        </>
      )}
      <Field label="Description" type="multiline" autofocus {...bind("description")} />
      <Field label="Owner" required {...bind("owner")} />
      {whyNotParents ? (
        <p class="muted">
          Parents: {stored.parents || "none"}. {whyNotParents}
        </p>
      ) : (
        <Field
          label="Parents"
          {...bind("parents")}
          hint="The namespaces to inherit from, separated by commas. The first one wins."
          problem={problem}
        />
      )}
      <Notes tone="warning" notes={warnings} />
      {stops.field}
      {needsOverride && (
        <Field
          label="Reason for the override"
          required
          {...reason.bind("override")}
          hint="A policy requires approvals or stages here. New parents take effect without them, and the audit log records why."
        />
      )}
      <Failure error={error} />
    </Dialog>
  );
}
