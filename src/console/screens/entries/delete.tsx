// Deletes a namespace like `confman namespaces delete --recursive`: first its entries, with a preview.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { pathOf, randomId, request, type Schemas } from "../../api/client";
import { descendantsOf } from "../../api/environments";
import { lacks } from "../../api/me";
import { reloadNamespaces } from "../../api/namespaces";
import { afterPartialWrite, useSave } from "../../save/action";
import { isConflict, requirementOf } from "../../save/check";
import { type Saved, SaveEdits } from "../../save/dialog";
import { own } from "../../save/edit";
import { keysText } from "../../save/notes";
import { Button, Field, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { count, Notice } from "../../ui/layout";
import { Failure } from "../../ui/load";
import { go, link } from "../../ui/route";
import { toast } from "../../ui/toast";
import type { Drafts } from "./drafts";
import type { EntryMap } from "./live";

interface Props {
  details: Schemas["Namespace"];
  entries: EntryMap;
  drafts: Drafts;
  needsChange: boolean;
  onClose: () => void;
}

export function DeleteNamespace({ details, entries, drafts, needsChange, onClose }: Props): VNode {
  const [{ path: namespace, parents, revision }] = useState(details);
  const { values, bind } = useForm({ name: "", override: "" });
  const [isPreviewing, setPreviewing] = useState(false);
  const { run, busy, error } = useSave();
  const edits = [...entries.values()].filter(own).map((before) => ({ namespace, key: before.key, before }));
  const descendants = descendantsOf(namespace);
  const obstacle =
    descendants.length > 0
      ? `It is inherited by ${keysText(descendants)}. Change their parents first.`
      : parents && lacks("admin", namespace);
  const remove = async (override = values.override.trim()): Promise<void> => {
    const options = { query: { override }, headers: { "If-Match": `"${revision}"` }, idempotencyKey: randomId() };
    await request("DELETE", pathOf("namespaces", namespace), options).catch((error: unknown) => {
      if (!isConflict(error)) throw error;
      throw new Error(`Somebody has changed the settings of ${namespace}. Close this dialog, and check them.`);
    });
    drafts.forget(drafts.unsaved.values());
    toast(`Deleted ${namespace}.`);
    go(link("start"));
    // If this fails, the next poll removes it from the tree.
    reloadNamespaces().catch(() => undefined);
  };
  const emptied = ({ change, override }: Saved): void => {
    setPreviewing(false);
    const fail = (error: unknown): never => {
      throw afterPartialWrite("Deleted the entries of the preview.", error);
    };
    if (!change) return run(() => remove(override).catch(fail));
    toast("This change deletes the entries. Delete the empty namespace once it is published.");
    go(link("changes", { id: change }));
  };
  if (isPreviewing) {
    const back = (): void => setPreviewing(false);
    const outrun = (): void => {
      back();
      toast("Somebody has changed an entry. Nothing was deleted. Preview the deletion again.");
    };
    return (
      <SaveEdits
        title={`Delete ${namespace}`}
        verb="Delete"
        {...{ namespace, edits }}
        onClose={back}
        onSaved={emptied}
        onConflict={outrun}
      />
    );
  }
  // A change cannot remove parents.
  const needsOverride = needsChange && parents && edits.length === 0 && !obstacle;
  const whyNot = obstacle ?? (values.name.trim() === namespace ? undefined : "Type the name of the namespace.");
  return (
    <Dialog
      title={`Delete ${namespace}?`}
      onClose={onClose}
      onSubmit={() => (edits.length > 0 ? setPreviewing(true) : run(remove))}
      actions={
        <Button submit writes={edits.length === 0} kind="danger" {...{ busy, whyNot }}>
          {edits.length > 0 ? "Preview the deletion" : "Delete"}
        </Button>
      }
    >
      <p>
        This deletes the namespace{edits.length > 0 && ` and its ${count(edits.length, "entry", "entries")}`}. Its
        history and the namespaces below it remain.
      </p>
      {needsChange && edits.length > 0 && !obstacle && (
        <Notice>
          A policy wants a review or stages. Propose the deletion of the entries now, and delete the empty namespace
          once that is published.
        </Notice>
      )}
      {obstacle ? (
        <Notice tone="warning">{obstacle}</Notice>
      ) : (
        <Field autofocus label="Name" hint={`Type ${namespace} to confirm.`} {...bind("name")} />
      )}
      <Failure error={error} />
      {(needsOverride || requirementOf(error) || values.override) && (
        <Field
          required
          label="Reason for the override"
          hint="A policy protects what this namespace inherits."
          {...bind("override")}
        />
      )}
    </Dialog>
  );
}
