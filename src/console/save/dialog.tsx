// The one way in which the console writes entries.

import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { ApiError, randomId, request, type Schemas } from "../api/client";
import { reloadNamespaces } from "../api/namespaces";
import { Button, Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Notice, count } from "../ui/layout";
import { Failure, useAction, useLoad } from "../ui/load";
import { toast } from "../ui/toast";
import { Diffs } from "./diff";
import { type Edit, labelsText } from "./edit";

interface Props {
  title: string;
  /** Those of the moment when the dialog opens: what is written is what was shown. */
  edits: Edit[];
  onClose: () => void;
  /** `change` is the id of a change, if a policy wants a review. */
  onSaved: (result: { change?: string }) => void;
  /** An entry has changed since it was read. */
  onConflict?: () => void;
}

/** The limits of a transaction. */
const [OPS_MAX, BYTES_MAX] = [512, 4 << 20];

function transactions(edits: Edit[]): Schemas["TxnRequest"][] {
  const all: Required<Schemas["TxnRequest"]>[] = [];
  let bytes = 0;
  // Sets come first, so that no entry is missing between two transactions.
  for (const { namespace, key, before, after } of edits.toSorted((a, b) => Number(!a.after) - Number(!b.after))) {
    let op: Schemas["TxnOp"] = { delete: { namespace, key } };
    if (after) {
      if (after.value === undefined) throw new Error(`The value of the secret ${key} is not known.`);
      const labels = labelsText(before) === labelsText(after) ? undefined : (after.labels ?? {});
      op = { set: { namespace, key, value: after.value, type: after.type, labels, secret: after.secret || undefined } };
    }
    const size = new TextEncoder().encode(JSON.stringify(op)).length;
    let last = all.at(-1);
    if (!last || last.ops.length === OPS_MAX || bytes + size > BYTES_MAX) {
      all.push((last = { compare: [], ops: [] }));
      bytes = 0;
    }
    last.ops.push(op);
    last.compare.push({ namespace, key, revision: before?.revision ?? null });
    bytes += size;
  }
  return all;
}

const slugOf = (error: unknown): string => (error instanceof ApiError ? error.slug : "");

export function SaveDialog({ title, onClose, onSaved, onConflict, ...props }: Props): VNode {
  const [edits] = useState(props.edits);
  const [reason, setReason] = useState("");
  const action = useAction();
  /** A second click continues with the same key, unless the cluster has refused the request. */
  const progress = useRef({ done: 0, key: randomId() }).current;
  const noticeConflict = (error: unknown): never => {
    if (slugOf(error) === "precondition-failed") onConflict?.();
    throw error;
  };

  const plan = useLoad(async (signal) => {
    const parts = transactions(edits);
    let needsReview = false;
    for (const body of parts.slice(progress.done)) {
      await request("POST", "txn", { query: { dryRun: true }, body, signal, idempotencyKey: randomId() }).catch(
        (error: unknown) => (slugOf(error) === "change-required" ? (needsReview = true) : noticeConflict(error)),
      );
    }
    if (needsReview && parts.length > 1) {
      throw new Error(`A policy wants a review, and a change has at most ${OPS_MAX} entries or 4 MiB. Save fewer.`);
    }
    return { parts, needsReview };
  }, []);
  const { parts = [], needsReview = false } = plan.data ?? {};

  const save = async (): Promise<void> => {
    let change: string | undefined;
    try {
      for (const txn of parts.slice(progress.done)) {
        const options = { body: needsReview ? { ...txn, reason } : txn, idempotencyKey: progress.key };
        change = (await request<{ id?: string }>("POST", needsReview ? "changes" : "txn", options)).id;
        Object.assign(progress, { done: progress.done + 1, key: randomId() });
      }
    } catch (error) {
      if (error instanceof ApiError && !error.isTemporary) progress.key = randomId();
      if (slugOf(error) === "change-required") plan.reload();
      if (progress.done > 0) toast(`${progress.done} of ${parts.length} transactions were saved.`);
      noticeConflict(error);
    }
    toast(`${change ? "Proposed" : "Saved"} ${count(edits.length, "edit")}.`);
    // A first entry creates its namespace. If this fails, the next poll finds it.
    if (edits.some(({ before }) => !before)) reloadNamespaces().catch(() => undefined);
    onSaved({ change });
  };

  const namespaces = [...new Set(edits.map(({ namespace }) => namespace))];
  const whyNot = edits.length === 0 ? "Nothing differs." : plan.error ? "The check has failed." : undefined;
  return (
    <Dialog
      wide
      title={title}
      onClose={onClose}
      onSubmit={() => plan.data && !whyNot && action.run(save)}
      actions={
        <>
          <span class="grow muted">
            {edits.length > 0 && `${count(edits.length, "edit")} in ${namespaces.join(", ")}`}
          </span>
          <Button onClick={onClose}>Back</Button>
          <Button submit kind="primary" whyNot={whyNot} busy={action.busy || !(plan.data || plan.error)}>
            {needsReview ? "Propose change" : "Save"}
          </Button>
        </>
      }
    >
      <Failure error={plan.error} retry={plan.reload} />
      <Failure error={action.error} />
      {needsReview && (
        <Field label="Reason" value={reason} onInput={setReason} required hint="A policy wants a review of this." />
      )}
      {parts.length > 1 && (
        <Notice tone="warning">This takes {parts.length} transactions. Readers see the states in between.</Notice>
      )}
      {edits.length === 0 && <p class="muted">Nothing differs.</p>}
      <Diffs
        items={edits.map((edit) => ({ ...edit, namespace: namespaces.length > 1 ? edit.namespace : undefined }))}
      />
    </Dialog>
  );
}
