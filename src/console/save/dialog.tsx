// The one way in which the console writes entries.

import type { ComponentChildren, VNode } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { ApiError, randomId, request, type Schemas, send } from "../api/client";
import { lacks } from "../api/me";
import { reloadNamespaces } from "../api/namespaces";
import type { Rollout } from "../rollout/syntax";
import { Track } from "../rollout/track";
import { Button, Checkbox, Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Notice, count } from "../ui/layout";
import { Failure, Loading, messageOf, useLoad } from "../ui/load";
import { toast } from "../ui/toast";
import { forgetUnsent, useUnsent } from "../ui/unsent";
import { afterPartialWrite, useSave } from "./action";
import {
  checkChange,
  checkOverride,
  checkWrites,
  disarmedReverts,
  isConflict,
  type Requirement,
  requirementOf,
  slugOf,
  TXN_QUERY,
  USE_STAGES,
} from "./check";
import { type Edit, own } from "./edit";
import { keysText, Notes, Skipped, withNamespace } from "./notes";
import { type Choices, isOutrun, type Note, type Plan, type Planning, startOf, usePlan, type Wanted } from "./plan";
import { Questions } from "./questions";
import { Steps } from "./steps";
import { useStops } from "./stops";
import { NO_TERMS, termsIn } from "./terms";

const HINTS = {
  approvals: "A policy wants a review of this.",
  stages: "A policy requires stages. The edits are published when their rollout has passed.",
};
const REPAIR_HINT = "A policy requires stages. A repair is immediate, and other values are rolled out.";

export interface Saved {
  /** The id of a change, if the edits were proposed. */
  change?: string;
  /** Whether that change was to be published at once. Its page says how that goes. */
  isStarted?: boolean;
  /** The reason, if an admin has skipped the approvals or stages. */
  override?: string;
}

interface Props {
  /** Also names the unsent reason and terms, which the next dialog with this title starts with. */
  title: string;
  /** Replaces "Save" on the main button, and marks it as dangerous. */
  verb?: string;
  /** Another object is planned anew. */
  wanted: Wanted;
  /** Those that the user has made in an earlier dialog. */
  choices?: Choices;
  /** What `wanted` was made from. A plan that is based on other revisions is a conflict. */
  edits?: Edit[];
  /** Shows the options of the plan. */
  options?: (plan: Plan) => ComponentChildren;
  /** Keeps the choice to store a value as a secret. By default, it is kept with the unsent reason. */
  onChoose?: Planning["choose"];
  onClose: () => void;
  onSaved: (result: Saved) => void;
  /** An entry has changed since it was read. By default, the dialog plans again. */
  onConflict?: () => void;
  /** A transaction has failed after earlier ones have written these keys. */
  onPartlySaved?: (keys: Set<string>) => void;
  /** The plan is the revert of this published change, and has nothing to save. */
  onRevertsChange?: (id: string) => Promise<void>;
}

/** Saves the edits of the moment when it opens: what is written is what was shown. */
export function SaveEdits(props: Omit<Props, "wanted"> & { namespace: string; edits: Edit[] }): VNode {
  const [fixed] = useState(() => ({ edits: props.edits, ...startOf(props.namespace, props.edits) }));
  return <SaveDialog {...props} {...fixed} />;
}

/** Names the plans that bring back earlier values. */
function repairVerb({ revert, rollback }: Wanted): string | undefined {
  if (revert) return "Revert";
  return rollback && "Roll back";
}

function byRevision({ revert, rollback, ...rest }: Wanted): Wanted {
  return {
    ...rest,
    revert: revert && { ...revert, byRevision: true },
    rollback: rollback && { ...rollback, byRevision: true },
  };
}

export function SaveDialog(props: Props): VNode {
  const { title, verb, wanted, choices, edits, options, onClose, onSaved } = props;
  const [wantsOverride, setWantsOverride] = useState(false);
  /** Whether earlier secrets must return by their revisions: the user cannot read them, or they go into a change. */
  const [needsRevisions, setNeedsRevisions] = useState(false);
  const isByRevision = needsRevisions && !wantsOverride;
  const planned = useMemo(() => (isByRevision ? byRevision(wanted) : wanted), [wanted, isByRevision]);
  const isRevert = wanted.revert !== undefined;
  const form = useUnsent(title, {
    reason: isRevert ? title : "",
    wantsChange: false,
    skipsStages: false,
    secretKeys: [] as string[],
    ...NO_TERMS,
  });
  const { reason, skipsStages, secretKeys } = form.values;
  const keepChoice: Planning["choose"] = (key, isSecret) =>
    form.set({ secretKeys: isSecret ? [...secretKeys, key] : secretKeys.filter((other) => other !== key) });
  const firstChoices = new Map([...secretKeys.map((key) => [key, true] as const), ...(choices ?? [])]);
  const planning = usePlan(planned, firstChoices, edits, props.onChoose ?? keepChoice);
  const { plan, shown } = planning;
  const stops = useStops(shown?.warnings);
  const repair = repairVerb(wanted);
  const namespaces = [...new Set(shown?.steps.map(({ namespace }) => namespace))];
  const [requirement, setRequirement] = useState<Requirement>();
  const [requiredStages, setRequiredStages] = useState<Rollout>();
  const [defaultStages, setDefaultStages] = useState<Rollout>();
  /** Whether the node has found default stages for these edits. The main button then uses them. */
  const [prefersStages, setPrefersStages] = useState(false);
  const wantsChange = prefersStages ? !skipsStages : form.values.wantsChange;
  const restores = Boolean(shown?.restore?.length);
  const mayRepair = requirement === "stages" ? repair !== undefined : restores && !requirement;
  const overrides = requirement !== undefined && wantsOverride;
  const proposes = requirement ? !overrides : wantsChange || restores;
  // Required stages make a revert a change, which is published in the same step.
  const revertsAtOnce = isRevert && mayRepair && proposes;
  const { terms, problem, fields } = termsIn(form, requiredStages);
  const action = useSave();
  /** A second click continues with the same key, unless the cluster has refused the request. */
  const progress = useMemo(() => ({ done: 0, key: randomId() }), [plan]);
  /** Unlike `progress`, it includes earlier plans. */
  const savedKeys = useRef(new Set<string>()).current;
  /** Joins several transactions, so that one revert takes back all of them. */
  const [series] = useState(randomId);
  const savedText = (): string => {
    const total = new Set([...savedKeys, ...(shown?.steps ?? []).map(({ key }) => key)]).size;
    return `Saved ${savedKeys.size.toLocaleString("en")} of ${count(total, "edit")}.`;
  };
  const onConflict = (): void => {
    if (props.onConflict) props.onConflict();
    else {
      toast("Somebody has changed these entries. Check the new preview.");
      planning.reload();
    }
    // This replaces a toast that says that nothing was saved.
    if (savedKeys.size > 0) toast(`${savedText()} Then somebody changed another entry. Check the remaining edits.`);
  };
  const noticeConflict = (error: unknown): never => {
    if (isConflict(error)) onConflict();
    throw error;
  };

  const check = useLoad(
    async (signal) => {
      if (!plan) return undefined;
      if (plan.change && plan.problems.length === 0) return props.onRevertsChange?.(plan.change);
      if (edits && isOutrun(plan, edits)) {
        onConflict();
        throw new Error("Somebody has changed these entries.");
      }
      const rest = plan.transactions.slice(progress.done);
      const disarmed = new Set<string>();
      const warn = (warnings: string[]): void => warnings.forEach((warning) => disarmed.add(warning));
      if (plan.restore?.length) {
        const draft = await checkChange(rest, signal, warn, plan.restore).catch(noticeConflict);
        if (signal.aborted || !draft) return undefined;
        setRequirement(draft.approvalsNeeded > 0 ? "approvals" : draft.rolloutRequired ? "stages" : undefined);
        setRequiredStages(draft.rolloutRequired ? draft.rollout : undefined);
        return { disarmed: [...disarmed] };
      }
      // A repair must be quick.
      const verdict = await checkWrites(rest, signal, warn, repair === undefined).catch(noticeConflict);
      if (signal.aborted) return undefined;
      const { requirement: found, hasDefaultStages = false } = verdict;
      setRequirement(found);
      setPrefersStages(hasDefaultStages);
      const isUnreadable = isRevert && plan.problems.some(({ kind }) => kind === "secret");
      if (repair && !needsRevisions && (isUnreadable || (found && plan.steps.some(({ after }) => after?.secret)))) {
        setNeedsRevisions(true);
        return undefined;
      }
      if (found && wantsOverride) {
        await checkOverride(rest, signal, warn).catch(noticeConflict);
      } else if (found || wantsChange) {
        const draft = await checkChange(rest, signal, warn).catch(noticeConflict);
        if (signal.aborted) return undefined;
        setRequiredStages(draft?.rolloutRequired ? draft.rollout : undefined);
        setDefaultStages(draft?.rolloutRequired ? undefined : draft?.rollout);
      }
      return { disarmed: [...disarmed] };
    },
    [plan, wantsChange, wantsOverride],
  );

  const disarmed = check.data?.disarmed ?? [];

  const save = async ({ steps, transactions, restore }: Plan, isStarted: boolean): Promise<void> => {
    let change: Schemas["ChangeRequest"] | undefined;
    /** A change may have been published since the dry run. */
    const unseen: string[] = [];
    const override = overrides ? reason.trim() : undefined;
    const isSeries = transactions.length > 1 || savedKeys.size > 0;
    // Instances may have started since the dry run.
    const usesStages = repair === undefined && !prefersStages;
    const headers = { ...(isSeries && { "X-Confman-Series": series }), ...(usesStages && USE_STAGES) };
    try {
      for (const txn of transactions.slice(progress.done)) {
        const idempotencyKey = progress.key;
        if (proposes)
          change = await request<Schemas["ChangeRequest"]>("POST", "changes", {
            body: { ...txn, ...terms, restore, reason: reason.trim() },
            headers: repair === undefined ? USE_STAGES : undefined,
            idempotencyKey,
          });
        else {
          const reply = await send("POST", "txn", {
            query: { ...TXN_QUERY, override },
            body: txn,
            headers,
            idempotencyKey,
          });
          unseen.push(...disarmedReverts(reply).filter((warning) => !disarmed.includes(warning)));
        }
        Object.assign(progress, { done: progress.done + 1, key: randomId() });
        for (const op of txn.ops) savedKeys.add("set" in op ? op.set.key : op.delete.key);
      }
    } catch (error) {
      if (error instanceof ApiError && !error.isTemporary) progress.key = randomId();
      if (requirementOf(error)) check.reload();
      if (savedKeys.size > 0) props.onPartlySaved?.(savedKeys);
      if (isConflict(error)) return onConflict();
      throw savedKeys.size > 0 ? afterPartialWrite(savedText(), error) : error;
    }
    if (change && isStarted) await publish(change, mayRepair);
    else if (unseen.length > 0) toast(`Saved, but ${unseen.join("; ")}.`);
    else toast(`${change ? "Proposed" : isRevert ? "Reverted" : "Saved"} ${count(steps.length, "edit")}.`);
    // A first entry creates its namespace. If this fails, the next poll finds it.
    if (steps.some(({ before }) => !own(before))) reloadNamespaces().catch(() => undefined);
    forgetUnsent(title);
    onSaved({ change: change?.id, isStarted, override });
  };

  const { steps = [], warnings = [], problems: all = [], skipped = [], transactions = [], unchanged = 0 } = shown ?? {};
  // A promotion copies what it can of a selection.
  const isLeftOut = ({ kind }: Note): boolean => wanted.promote !== undefined && ["missing", "secret"].includes(kind);
  const [problems, leftOut] = [all.filter((it) => !isLeftOut(it)), [...skipped, ...all.filter(isLeftOut)]];
  const named = (notes: Note[]): Note[] => (isRevert ? notes.map(withNamespace) : notes);
  const same = isRevert ? "Nothing is left to revert." : "Nothing differs.";
  const nothing = leftOut.length > 0 ? "All that differs is skipped." : same;
  const hasFailed = planning.error !== undefined || check.error !== undefined || problems.length > 0;
  const invalid = planning.whyNot ?? stops.whyNot ?? (proposes ? problem : undefined);
  const whyNot = hasFailed ? "The check has failed." : plan?.steps.length === 0 ? nothing : invalid;
  const busy = action.busy || !(check.data || hasFailed);
  const canStart = proposes && !revertsAtOnce && requirement !== "approvals";
  const startsByDefault = canStart && !mayRepair && (prefersStages || requirement === "stages");
  const startButton = canStart && (
    <Button submit name="start" kind={startsByDefault ? "primary" : undefined} {...{ whyNot, busy }}>
      {terms.publishAt
        ? "Schedule"
        : mayRepair
          ? repair
          : terms.rollout || requirement || prefersStages || defaultStages
            ? "Start rollout"
            : "Publish now"}
    </Button>
  );
  const skips = !requirement && prefersStages && !proposes;
  const submit = (isStarted: boolean): void => {
    if (!plan || busy || whyNot) return;
    if ((proposes || overrides) && !reason.trim()) toast("Give a reason.");
    else action.run(() => save(plan, isStarted));
  };
  const summary = [
    steps.length > 0 && `${count(steps.length, "edit")} in ${keysText(namespaces)}`,
    unchanged > 0 && count(unchanged, "unchanged", "unchanged"),
    warnings.length > 0 && count(warnings.length, "warning"),
  ];
  return (
    <Dialog
      wide
      title={title}
      onClose={onClose}
      onSubmit={(button) => submit(button === "start" || revertsAtOnce)}
      actions={
        <>
          <span class="grow muted" role="status">
            {summary.filter(Boolean).join(" · ")}
          </span>
          <Button onClick={onClose}>Back</Button>
          {startsByDefault && startButton}
          <Button
            submit
            autofocus={edits && !verb && !startsByDefault}
            kind={startsByDefault ? undefined : overrides || verb || skips ? "danger" : "primary"}
            {...{ whyNot, busy }}
          >
            {proposes && !revertsAtOnce
              ? "Propose change"
              : `${verb ?? repair ?? "Save"}${overrides || skips ? ` without ${requirement ?? "stages"}` : ""}`}
          </Button>
          {!startsByDefault && startButton}
        </>
      }
    >
      <Failure error={planning.error} retry={planning.reload} />
      <Failure error={check.error} retry={slugOf(check.error) === "schema-violation" ? undefined : planning.reload} />
      <Failure error={action.error} />
      <Notes tone="danger" notes={named(problems)} />
      {problems.some(({ kind }) => kind === "changed") && (
        <p class="muted">Revert the later revisions first, or roll back in the History of the namespace.</p>
      )}
      <Notes tone="warning" notes={disarmed.map((message) => ({ kind: "disarms-revert", message }))} />
      <Questions of={planning} />
      {steps.length > 0 && stops.field}
      {!requirement && prefersStages && shown && (
        <Checkbox
          label="Skip the stages of the policy, and give this to all instances at once"
          checked={skipsStages}
          onInput={(skipsStages) => form.set({ skipsStages })}
        />
      )}
      {!requirement && !isRevert && !prefersStages && shown && (
        <Checkbox
          label="Propose a change: for a review, a schedule, a rollout, or a revert unless confirmed"
          checked={wantsChange}
          onInput={(wantsChange) => form.set({ wantsChange })}
        />
      )}
      {(proposes || overrides) && (
        <Field
          autofocus
          required
          label={overrides ? "Reason for the override" : "Reason"}
          {...form.bind("reason")}
          hint={
            overrides
              ? "This takes effect at once. The audit log records why."
              : mayRepair && requirement
                ? REPAIR_HINT
                : requirement && HINTS[requirement]
          }
        />
      )}
      {requirement && namespaces.every((namespace) => !lacks("admin", namespace)) && (
        <Checkbox label="Override the policy as an admin" checked={wantsOverride} onInput={setWantsOverride} />
      )}
      {proposes && !isRevert && defaultStages && !terms.rollout && <Track rollout={defaultStages} />}
      {proposes && !isRevert && fields}
      {transactions.length > 1 && (
        <Notice tone="warning">
          This takes {transactions.length} transactions. Readers see the states in between.
        </Notice>
      )}
      {shown ? options?.(shown) : planning.error === undefined && <Loading />}
      <Skipped notes={named(leftOut)} />
      {shown && steps.length === 0 && problems.length === 0 && <p class="muted">{nothing}</p>}
      <Steps of={planning} showsNamespaces={isRevert} />
    </Dialog>
  );
}

/** The change exists even if this fails, so it must not be proposed again. */
async function publish({ id, digest }: { id: string; digest: string }, mayRepair: boolean): Promise<void> {
  try {
    const body = { digest, noRollout: mayRepair || undefined };
    await request("POST", `changes/${id}/publish`, { body, idempotencyKey: randomId() });
  } catch (error) {
    // Only the cluster knows whether it is a repair.
    if (mayRepair && error instanceof ApiError && error.status === 403) {
      toast(`This needs stages, because ${error.problem?.noRepair?.message ?? "it is not a repair"}.`);
      return publish({ id, digest }, false);
    }
    toast(`The change is saved, but publishing it has failed. ${messageOf(error)}`);
  }
}
