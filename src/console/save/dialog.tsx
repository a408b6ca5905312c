// The one way in which the console writes entries.

import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { ApiError, randomId, request } from "../api/client";
import { reloadNamespaces } from "../api/namespaces";
import { RolloutFields, useRolloutForm } from "../rollout/fields";
import { Button, Checkbox, Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Notice, count } from "../ui/layout";
import { Failure, Loading, useAction, useLoad } from "../ui/load";
import { toast } from "../ui/toast";
import { type Edit, own } from "./edit";
import { Notes, Skipped } from "./notes";
import { type Choices, choicesIn, isOutrun, type Note, type Plan, usePlan, type Wanted, wantedBy } from "./plan";
import { Steps } from "./steps";

interface Props {
  title: string;
  /** Another object is planned anew. */
  wanted: Wanted;
  /** Those that the user has made in an earlier dialog. */
  choices?: Choices;
  /** What `wanted` was made from. A plan that is based on other revisions is a conflict. */
  edits?: Edit[];
  /** Shows the options of the plan. */
  options?: (plan: Plan) => ComponentChildren;
  onClose: () => void;
  /** `change` is the id of a change, if the edits were proposed. */
  onSaved: (result: { change?: string }) => void;
  /** An entry has changed since it was read. */
  onConflict?: () => void;
}

const slugOf = (error: unknown): string => (error instanceof ApiError ? error.slug : "");

/** Saves the edits of the moment when it opens: what is written is what was shown. */
export function SaveEdits(props: Omit<Props, "wanted"> & { namespace: string; edits: Edit[] }): VNode {
  const [fixed] = useState(() => {
    const { namespace, edits } = props;
    return { edits, wanted: wantedBy(namespace, edits), choices: choicesIn(edits.map((it) => [it.key, it.after])) };
  });
  return <SaveDialog {...props} {...fixed} />;
}

export function SaveDialog({ title, wanted, choices, edits, options, onClose, onSaved, onConflict }: Props): VNode {
  const planning = usePlan(wanted, choices);
  const { plan, shown } = planning;
  const [reason, setReason] = useState("");
  const [needsReview, setNeedsReview] = useState(false);
  const [wantsChange, setWantsChange] = useState(false);
  const mayChoose = !needsReview && (wantsChange || shown?.transactions.length === 1);
  const proposes = needsReview || wantsChange;
  const stages = useRolloutForm();
  const action = useAction();
  /** A second click continues with the same key, unless the cluster has refused the request. */
  const progress = useMemo(() => ({ done: 0, key: randomId() }), [plan]);
  // A stored value may have duplicate keys. The plan has refused them in new ones.
  const query = { duplicates: true };
  const noticeConflict = (error: unknown): never => {
    if (slugOf(error) === "precondition-failed") onConflict?.();
    throw error;
  };

  const check = useLoad(
    async (signal) => {
      if (!plan) return undefined;
      if (edits && isOutrun(plan, edits)) {
        onConflict?.();
        throw new Error("Somebody has changed these entries.");
      }
      let isRefused = false;
      for (const body of plan.transactions.slice(progress.done)) {
        await request("POST", "txn", {
          query: { ...query, dryRun: true },
          body,
          signal,
          idempotencyKey: randomId(),
        }).catch((error: unknown) =>
          slugOf(error) === "change-required" ? (isRefused = true) : noticeConflict(error),
        );
      }
      if (isRefused && plan.transactions.length > 1) {
        throw new Error("A policy wants a review, and a change has at most 512 entries or 4 MiB. Save fewer.");
      }
      if (!signal.aborted) setNeedsReview(isRefused);
      return true;
    },
    [plan],
  );

  const save = async ({ steps, transactions }: Plan): Promise<void> => {
    let change: string | undefined;
    try {
      for (const txn of transactions.slice(progress.done)) {
        const options = proposes ? { body: { ...txn, reason, rollout: stages.rollout } } : { query, body: txn };
        const path = proposes ? "changes" : "txn";
        change = (await request<{ id?: string }>("POST", path, { ...options, idempotencyKey: progress.key })).id;
        Object.assign(progress, { done: progress.done + 1, key: randomId() });
      }
    } catch (error) {
      if (error instanceof ApiError && !error.isTemporary) progress.key = randomId();
      if (slugOf(error) === "change-required") check.reload();
      if (progress.done > 0) toast(`${progress.done} of ${transactions.length} transactions were saved.`);
      noticeConflict(error);
    }
    toast(`${change ? "Proposed" : "Saved"} ${count(steps.length, "edit")}.`);
    // A first entry creates its namespace. If this fails, the next poll finds it.
    if (steps.some(({ before }) => !own(before))) reloadNamespaces().catch(() => undefined);
    onSaved({ change });
  };

  const { steps = [], warnings = [], problems: all = [], skipped = [], transactions = [], unchanged = 0 } = shown ?? {};
  // A promotion copies what it can of a selection.
  const isLeftOut = ({ kind }: Note): boolean => wanted.promote !== undefined && ["missing", "secret"].includes(kind);
  const [problems, leftOut] = [all.filter((it) => !isLeftOut(it)), [...skipped, ...all.filter(isLeftOut)]];
  const nothing = leftOut.length > 0 ? "All that differs is skipped." : "Nothing differs.";
  const hasFailed = planning.error !== undefined || check.error !== undefined || problems.length > 0;
  const tooLarge = transactions.length > 1 ? "A change has at most 512 entries or 4 MiB." : undefined;
  const invalid = proposes ? (tooLarge ?? stages.problem) : undefined;
  const whyNot = hasFailed ? "The check has failed." : plan?.steps.length === 0 ? nothing : invalid;
  const summary = [
    steps.length > 0 && `${count(steps.length, "edit")} in ${wanted.namespace}`,
    unchanged > 0 && count(unchanged, "unchanged", "unchanged"),
    warnings.length > 0 && count(warnings.length, "warning"),
  ];
  return (
    <Dialog
      wide
      title={title}
      onClose={onClose}
      onSubmit={() => plan && check.data && !whyNot && action.run(() => save(plan))}
      actions={
        <>
          <span class="grow muted" role="status">
            {summary.filter(Boolean).join(" · ")}
          </span>
          <Button onClick={onClose}>Back</Button>
          <Button submit kind="primary" whyNot={whyNot} busy={action.busy || !(check.data || hasFailed)}>
            {proposes ? "Propose change" : "Save"}
          </Button>
        </>
      }
    >
      <Failure error={planning.error} retry={planning.reload} />
      <Failure error={check.error} retry={planning.reload} />
      <Failure error={action.error} />
      <Notes tone="danger" notes={problems} />
      {mayChoose && (
        <Checkbox label="Propose a change, for a review or a rollout" checked={wantsChange} onInput={setWantsChange} />
      )}
      {proposes && (
        <>
          <Field
            label="Reason"
            value={reason}
            onInput={setReason}
            required
            hint={needsReview ? "A policy wants a review of this." : undefined}
          />
          <RolloutFields of={stages} />
        </>
      )}
      {transactions.length > 1 && (
        <Notice tone="warning">
          This takes {transactions.length} transactions. Readers see the states in between.
        </Notice>
      )}
      {shown ? options?.(shown) : planning.error === undefined && <Loading />}
      <Skipped notes={leftOut} />
      {shown && steps.length === 0 && problems.length === 0 && <p class="muted">{nothing}</p>}
      <Steps of={planning} />
    </Dialog>
  );
}
