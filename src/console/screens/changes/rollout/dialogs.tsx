// The steps that plan, start, advance and abort a rollout.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, type Schemas } from "../../../api/client";
import { isWithin } from "../../../api/me";
import { policiesAbove } from "../../../api/policies";
import { RolloutFields, useRolloutForm } from "../../../rollout/fields";
import { Unreachable } from "../../../rollout/reports";
import { Track } from "../../../rollout/track";
import { Checkbox, Field } from "../../../ui/controls";
import { count, Notice } from "../../../ui/layout";
import { Loaded, messageOf, useLoad } from "../../../ui/load";
import { localTime, upcoming } from "../clock";
import { EditWarning, Frame, recordedRevisions, type StepProps } from "../dialogs";
import { type Change, lacksFor, namespacesOf, rewrite, takeStep } from "../steps";
import { useOverride } from "./override";

const PRINCIPALS_NAMED_MAX = 10;

/** A change without principals of its own shows those of its policy. Writing them back would pin them. */
async function arePrincipalsOfPolicy(change: Change, principals?: string[]): Promise<boolean> {
  const items = await policiesAbove(namespacesOf(change).slice(0, 1));
  const above = items.filter(({ prefix }) => namespacesOf(change).every((it) => isWithin(it, prefix)));
  return above.some(({ rollout }) => JSON.stringify(rollout?.principals) === JSON.stringify(principals));
}

export function EditStages(props: StepProps): VNode {
  const { change } = props;
  const form = useRolloutForm(change.rolloutIsDefault ? undefined : change.rollout);
  const work = async (): Promise<Change> => {
    const rollout = form.rollout ? { ...form.rollout } : null;
    if (rollout && (await arePrincipalsOfPolicy(change, rollout.principals))) delete rollout.principals;
    return rewrite(change, recordedRevisions(change), { rollout });
  };
  const whyNot = form.problem ?? (form.isEdited ? undefined : "Nothing has changed.");
  return (
    <Frame
      {...props}
      title="Plan the rollout"
      action="Save stages"
      work={work}
      whyNot={whyNot}
      hasEdits={form.isEdited}
    >
      <RolloutFields autofocus of={form} />
      <EditWarning change={change} />
    </Frame>
  );
}

export function Publish(props: StepProps): VNode {
  const { change } = props;
  const { id, digest, rollout = {} } = change;
  const publishAt = upcoming(change.publishAt);
  const [noRollout, setNoRollout] = useState(false);
  const list = useLoad(
    (signal) => get<Schemas["InstanceList"]>(`changes/${id}/instances`, { limit: 1 }, signal),
    [],
    3000,
  );
  const override = useOverride(change, "the change takes back the latest write, or no instance can be a canary");
  const action = noRollout ? "Publish to all" : publishAt ? "Schedule rollout" : "Start rollout";
  const work = (): Promise<Change> =>
    takeStep(change, "publish", { digest, noRollout }, noRollout ? override.query : {});
  return (
    <Frame {...props} title="Publish this change?" action={action} danger={noRollout} work={work}>
      <Track rollout={rollout} />
      <Loaded of={list}>{(list) => <Forecast {...list} />}</Loaded>
      {publishAt && <p>It starts on {localTime(publishAt)}.</p>}
      {lacksFor("publisher", change) && !change.rolloutRequired ? (
        <p class="muted">Only a publisher can skip the stages.</p>
      ) : (
        <Checkbox label="Publish without stages" checked={noRollout} onInput={setNoRollout} />
      )}
      {noRollout && (
        <Notice tone="warning">
          All clients get the change at once. The audit log records that you skipped the stages.
        </Notice>
      )}
      {noRollout && override.field}
    </Frame>
  );
}

function Forecast({ reporting, unreachable }: Schemas["InstanceList"]): VNode {
  const { names = 0, processes = 0, principals = [], warnings = [] } = reporting ?? {};
  return (
    <>
      <Unreachable nodes={unreachable} />
      {names === 0 ? (
        <Notice tone="warning">No instance that you can see could be a canary. A rollout needs at least one.</Notice>
      ) : (
        <Notice tone="accent">
          Reporting: {count(names, "name")}, {count(processes, "process", "processes")},{" "}
          {count(principals.length, "principal")}
          {principals.length <= PRINCIPALS_NAMED_MAX && ` (${principals.join(", ")})`}.
        </Notice>
      )}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {messageOf(warning)}
        </Notice>
      ))}
      <p>Canaries are picked from the instances that report. Other clients get the change at the end.</p>
    </>
  );
}

/** It names the stage that the user has seen, so it fails if that one has passed in the meantime. */
export function Advance(props: StepProps): VNode {
  const { change } = props;
  const { rollout, stage = 0 } = change.progress ?? {};
  const next = change.rollout?.stages?.[stage];
  const override = useOverride(change, "the stage has no time, or its time is over");
  const work = (): Promise<Change> => takeStep(change, "advance", { rollout, stage }, override.query);
  return (
    <Frame {...props} title={`Pass stage ${stage}?`} action={next ? "Advance" : "Advance and publish"} work={work}>
      <p>
        The stage passes now, even if its canaries are not healthy.{" "}
        {next
          ? `The next one has ${next.percent}% of the instances.`
          : "It is the last one: all clients get the change."}
      </p>
      {override.field}
    </Frame>
  );
}

export function Abort(props: StepProps): VNode {
  const [typed, setTyped] = useState("");
  const reason = typed.trim();
  const work = (): Promise<Change> => takeStep(props.change, "abort", { reason });
  return (
    <Frame
      {...props}
      danger
      title="Abort this rollout?"
      action="Abort"
      work={work}
      hasEdits={reason !== ""}
      whyNot={reason ? undefined : "Give a reason."}
    >
      <p>The canaries get the published values again. The change becomes a draft, and keeps its approvals.</p>
      <Field autofocus required label="Reason" value={typed} onInput={setTyped} />
    </Frame>
  );
}
