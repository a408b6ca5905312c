// The steps that need input, or a second look.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, type Entry, get, pathOf, type Schemas } from "../../api/client";
import { clusterNow } from "../../api/clock";
import { Diffs } from "../../save/diff";
import { Button, Field, useForm } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { count, Notice } from "../../ui/layout";
import { Failure, Loaded, useAction, useLoad } from "../../ui/load";
import { contentAfter } from "./entries";
import { type Change, isMine, rewrite, takeStep } from "./steps";

export interface StepProps {
  /** As it was when the dialog opened. */
  change: Change;
  onClose: () => void;
  onDone: (change: Change) => void;
}

interface FrameProps extends StepProps {
  title: string;
  action: string;
  work: () => Promise<Change>;
  whyNot?: string;
  danger?: boolean;
  wide?: boolean;
  hasEdits?: boolean;
  children: ComponentChildren;
}

export function Frame({
  title,
  action,
  work,
  whyNot,
  danger,
  wide,
  hasEdits,
  children,
  onClose,
  onDone,
}: FrameProps): VNode {
  const { run, busy, error } = useAction();
  const actions = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button submit kind={danger ? "danger" : "primary"} busy={busy} whyNot={whyNot}>
        {action}
      </Button>
    </>
  );
  return (
    <Dialog {...{ title, wide, actions, hasEdits, onClose }} onSubmit={() => run(async () => onDone(await work()))}>
      <Failure error={error} />
      {children}
    </Dialog>
  );
}

export function EditWarning({ change }: { change: Change }): VNode {
  const { approvals, state } = change;
  return (
    <Notice tone={approvals.length > 0 ? "warning" : undefined}>
      This edits the change, so it loses{" "}
      {approvals.length > 0 ? `its ${count(approvals.length, "approval")}` : "all approvals"}
      {state === "scheduled" && " and becomes a draft again"}.
      {!isMine(change) && " As its editor, you can approve it only where authors can."}
    </Notice>
  );
}

/** The comparisons of a change on entries that it does not write. */
function conditionsOf({ compare, diff }: Change): Schemas["Compare"][] {
  return compare.filter(({ namespace, key }) => !diff.some((it) => it.namespace === namespace && it.key === key));
}

function pin(namespace: string, key: string, entry?: Entry): Schemas["Compare"] {
  return { namespace, key, revision: entry?.revision ?? null };
}

/** Without these comparisons, an edit would also rebase the change. */
export function recordedRevisions(change: Change): Schemas["Compare"][] {
  return [...change.diff.map((it) => pin(it.namespace, it.key, it.base)), ...conditionsOf(change)];
}

function inputTime(time: string): string {
  const date = new Date(time);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

export function Schedule(props: StepProps): VNode {
  const { change } = props;
  const initial = { at: change.publishAt ? inputTime(change.publishAt) : "", within: change.confirmWithin ?? "" };
  const { values, bind } = useForm(initial);
  const [at, within] = [values.at, values.within.trim()];
  const isPast = Date.parse(at) < clusterNow() ? "This time has passed." : undefined;
  const invalid = /^([1-9]\d*(ms|[smhd]))?$/.test(within) ? undefined : "Use a number and a unit: 30s, 10m, 1h.";
  const unchanged = at === initial.at && within === initial.within ? "Nothing has changed." : undefined;
  const work = (): Promise<Change> => {
    // The field has no seconds.
    const publishAt = at === initial.at ? change.publishAt : at ? new Date(at).toISOString() : undefined;
    return rewrite(change, recordedRevisions(change), { publishAt, confirmWithin: within || undefined });
  };
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (
    <Frame
      {...props}
      title="Schedule"
      action="Save schedule"
      work={work}
      whyNot={isPast ?? invalid ?? unchanged}
      hasEdits={!unchanged}
    >
      <Field
        autofocus
        label="Publish at"
        type="datetime-local"
        hint={`In ${zone}. If empty, publishing takes effect at once.`}
        problem={isPast}
        {...bind("at")}
      />
      <Field
        label="Confirm within"
        placeholder="10m"
        hint="The change is reverted unless somebody confirms it within this time. If empty, it needs no confirmation."
        problem={invalid}
        {...bind("within")}
      />
      <EditWarning change={change} />
    </Frame>
  );
}

async function currentEntry(namespace: string, key: string, signal: AbortSignal): Promise<Entry | undefined> {
  try {
    return await get<Entry>(pathOf("config", namespace, key), {}, signal);
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  }
}

export function Rebase(props: StepProps): VNode {
  const { change } = props;
  const current = useLoad(async (signal) => {
    const items = change.diff.map(async ({ namespace, key, stale, base, live, proposed }) => {
      // `live` is also absent if the values are too large.
      const before = stale ? (live ?? (await currentEntry(namespace, key, signal))) : base;
      return { namespace, key, before, after: contentAfter(proposed, before), stale };
    });
    const conditions = conditionsOf(change).map(async ({ namespace, key, revision }) => {
      const compare = pin(namespace, key, await currentEntry(namespace, key, signal));
      return { compare, stale: compare.revision !== revision };
    });
    const [all, others] = await Promise.all([Promise.all(items), Promise.all(conditions)]);
    const compare = [...all.map((it) => pin(it.namespace, it.key, it.before)), ...others.map((it) => it.compare)];
    return { compare, items: all.filter((it) => it.stale), conditions: others.filter((it) => it.stale) };
  }, []);
  const work = (): Promise<Change> => rewrite(change, current.data?.compare ?? []);
  const whyNot = current.data ? undefined : "The current entries are not loaded.";
  return (
    <Frame {...props} wide title="Rebase" action="Rebase" work={work} whyNot={whyNot}>
      <EditWarning change={change} />
      <Loaded of={current}>
        {({ items, conditions }) => (
          <>
            {conditions.map(({ compare }) => (
              <p>
                The change depends on <code>{compare.key}</code> in {compare.namespace}, which has changed. Rebasing
                accepts that.
              </p>
            ))}
            {items.length > 0 && <p>Once it is published, the change overwrites these newer entries:</p>}
            {items.length > 0 && <Diffs items={items} />}
          </>
        )}
      </Loaded>
    </Frame>
  );
}

export function Withdraw(props: StepProps): VNode {
  const { change } = props;
  const effect = change.progress ? "its rollout is aborted" : "its schedule is cancelled";
  return (
    <Frame
      {...props}
      danger
      title="Withdraw your approval?"
      action="Withdraw"
      work={() => takeStep(change, "withdraw")}
    >
      <p>
        {change.state === "draft"
          ? "The change stays open, and you can approve it again."
          : `If the change needs your approval, ${effect}, and it becomes a draft.`}
      </p>
    </Frame>
  );
}

export function Reject(props: StepProps): VNode {
  const [typed, setTyped] = useState("");
  const reason = typed.trim();
  const work = (): Promise<Change> => takeStep(props.change, "reject", reason ? { reason } : undefined);
  return (
    <Frame {...props} danger title="Reject this change?" action="Reject" work={work} hasEdits={reason !== ""}>
      <p>It is closed without publishing, and cannot be opened again.</p>
      <Field autofocus label="Reason" hint="Its author sees it." value={typed} onInput={setTyped} />
    </Frame>
  );
}
