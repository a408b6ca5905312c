// Saves edits into a change that exists.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, randomId, request, type Schemas } from "../api/client";
import { replacing } from "../api/secrets";
import { EditWarning, recordedRevisions } from "../screens/changes/dialogs";
import type { Change } from "../screens/changes/steps";
import { Button, Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { count, Notice } from "../ui/layout";
import { Failure, Loading, useLoad } from "../ui/load";
import { toast } from "../ui/toast";
import { forgetUnsent, useUnsent } from "../ui/unsent";
import { useSave } from "./action";
import { checkChange, isConflict } from "./check";
import type { Saved } from "./dialog";
import { Diffs } from "./diff";
import type { Edit } from "./edit";
import { keysText, Notes } from "./notes";
import { isOutrun, type Plan, type Planning, startOf, usePlan } from "./plan";
import { Questions } from "./questions";
import { Steps } from "./steps";
import { useStops } from "./stops";

export function readChange(id: string, signal?: AbortSignal): Promise<Change> {
  return get(`changes/${encodeURIComponent(id)}`, { consistency: "linearizable" }, signal);
}

/** The operations of a change in one namespace. Its secrets have no value. */
export function editsIn({ diff }: Change, namespace: string): Map<string, Edit> {
  const editOf = ({ key, base, proposed }: Schemas["ChangeDiff"]): [string, Edit] => {
    const after = proposed && replacing({ labels: base?.labels, ...proposed }, base);
    return [key, { namespace, key, before: base, after }];
  };
  return new Map(diff.filter((it) => it.namespace === namespace).map(editOf));
}

/** A secret of the change, whose edit only has a newer base. */
const isMasked = ({ after }: Edit): boolean => after !== undefined && after.value === undefined;

/** The plan replaces the operations on the edited keys. All others are kept, and so are the conditions. */
function operationsOf(change: Change, edits: Edit[], plan: Plan) {
  const nameOf = ({ namespace, key }: Schemas["EntryName"]): string => `${namespace} ${key}`;
  const replaced = new Set(edits.filter((it) => !isMasked(it)).map(nameOf));
  const isKept = (it: Schemas["EntryName"]): boolean => !replaced.has(nameOf(it));
  const { ops = [], compare = [] } = plan.transactions[0] ?? {};
  const rebased = edits
    .filter(isMasked)
    .map(({ namespace, key, before }) => ({ namespace, key, revision: before?.revision ?? null }));
  const all = [...recordedRevisions(change).filter(isKept), ...rebased, ...compare];
  const keep = change.diff.filter(isKept).map(({ namespace, key }) => ({ namespace, key }));
  return { ops, keep, compare: [...new Map(all.map((it) => [nameOf(it), it])).values()] };
}

interface Props {
  change: Change;
  namespace: string;
  /** What differs from the change. An edit with neither side removes an operation. */
  edits: Edit[];
  onChoose: Planning["choose"];
  onClose: () => void;
  onSaved: (result: Saved) => void;
  onConflict: () => void;
}

export function Revise(props: Props): VNode {
  const { namespace, onClose, onSaved, onConflict } = props;
  const [{ change, edits, start }] = useState(() => {
    const planned = props.edits.filter((it) => (it.before ?? it.after) && !isMasked(it));
    return { ...props, start: startOf(namespace, planned) };
  });
  const planning = usePlan(start.wanted, start.choices, edits, props.onChoose);
  const { plan, shown } = planning;
  const stops = useStops(shown?.warnings);
  // A reason that somebody else has saved since replaces the unsent one.
  const formName = `${change.id} ${change.reason}`;
  const form = useUnsent(formName, { reason: change.reason });
  const { reason } = form.values;
  const action = useSave();
  const check = useLoad(
    async (signal) => {
      if (!plan) return undefined;
      if (isOutrun(plan, edits)) return onConflict();
      await checkChange(plan.transactions, signal);
      return operationsOf(change, edits, plan);
    },
    [plan],
  );
  const save = async (): Promise<void> => {
    // A comment or an approval gives the change a new revision too, and is no conflict.
    const { id, digest, revision, publishAt, confirmWithin, ...current } = await readChange(change.id);
    if (digest !== change.digest || current.reason !== change.reason) return onConflict();
    // Without `rollout`, the node keeps the stages.
    const body = { ...check.data, reason: reason.trim(), publishAt, confirmWithin };
    try {
      await request("PUT", `changes/${id}`, {
        body,
        headers: { "If-Match": `"${revision}"` },
        idempotencyKey: randomId(),
      });
    } catch (error) {
      if (isConflict(error)) return onConflict();
      throw error;
    }
    forgetUnsent(formName);
    toast("Updated the change.");
    onSaved({ change: id });
  };

  const old = editsIn(change, namespace);
  const planned = new Map(shown?.steps.map((step) => [step.key, step]));
  const removed = edits.filter((it) => old.has(it.key) && !planned.has(it.key) && !isMasked(it));
  const since = [...planned.values()].flatMap(({ key, after, deletes }) =>
    old.has(key) ? { key, before: old.get(key)?.after, after, deletes } : [],
  );
  const hasFailed = (planning.error ?? check.error ?? shown?.problems[0]) !== undefined;
  const isEmpty = check.data && check.data.ops.length + check.data.keep.length === 0;
  const empty = isEmpty ? "No edit would remain. Reject the change instead." : undefined;
  const unchanged = edits.length === 0 && reason === change.reason ? "Nothing has changed." : undefined;
  const whyNot = hasFailed ? "The check has failed." : (planning.whyNot ?? stops.whyNot ?? empty ?? unchanged);
  return (
    <Dialog
      wide
      title="Update the change"
      onClose={onClose}
      onSubmit={() => check.data && !whyNot && action.run(save)}
      actions={
        <>
          <span class="grow muted" role="status">
            {empty ?? (check.data?.keep[0] && `Keeps ${count(check.data.keep.length, "other edit")}`)}
          </span>
          <Button onClick={onClose}>Back</Button>
          <Button submit kind="primary" whyNot={whyNot} busy={action.busy || !(check.data || hasFailed)}>
            Update change
          </Button>
        </>
      }
    >
      <Failure error={planning.error ?? check.error} retry={planning.reload} />
      <Failure error={action.error} />
      <Notes tone="danger" notes={shown?.problems ?? []} />
      <Questions of={planning} />
      {stops.field}
      <Field autofocus required label="Reason" {...form.bind("reason")} />
      {(change.approvals.length > 0 || change.state !== "draft") && <EditWarning change={change} />}
      {!shown && !hasFailed && <Loading />}
      {shown && removed.length > 0 && (
        <Notice>The change no longer writes {keysText(removed.map(({ key }) => key))}.</Notice>
      )}
      {since.length > 0 && [<h3>Compared with the draft</h3>, <Diffs items={since} />]}
      {planned.size > 0 && <h3>Compared with the live entries</h3>}
      <Steps of={planning} />
    </Dialog>
  );
}
