// What a change waits for, and the buttons of its steps.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useStops } from "../../save/stops";
import { Button } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { Age, Notice } from "../../ui/layout";
import { Failure, messageOf, useAction } from "../../ui/load";
import { link } from "../../ui/route";
import { keptIn, scopeOf } from "../entries/storage";
import { Countdown, localTime, upcoming } from "./clock";
import { Rebase, Reject, Schedule, type StepProps, Withdraw } from "./dialogs";
import { Revert } from "./revert";
import { RolloutCard } from "./rollout/card";
import { Abort, Advance, EditStages, Publish } from "./rollout/dialogs";
import {
  type Change,
  hasApproved,
  isMine,
  lacksFor,
  lacksPublisher,
  missingApprovals,
  namespacesOf,
  takeStep,
  whyNotApprove,
  whyNotEdit,
  whyNotPublish,
} from "./steps";

interface Props {
  change: Change;
  onDone: (change: Change) => void;
}

/** A notice is a sentence, or begins like "not published". The reason of an abort may have its own full stop. */
function noticeText(notice: string): string {
  const text = notice.startsWith("not ") ? `The change was ${notice}` : messageOf(notice);
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** A change is edited in the table of each of its namespaces. */
function EditLinks({ change, isMain }: { change: Change; isMain: boolean }): VNode {
  const [all, whyNot] = [namespacesOf(change), whyNotEdit(change)];
  if (whyNot)
    return (
      <Button icon="edit" whyNot={whyNot}>
        Edit
      </Button>
    );
  return (
    <>
      {all.map((ns) => (
        <a class={`button changes-edit ${isMain ? "primary" : ""}`} href={link("entries", { ns, change: change.id })}>
          <Icon name="edit" />
          <span class="clip">{all.length > 1 ? `Edit ${ns}` : "Edit"}</span>
          {keptIn(scopeOf(ns, change)).edits.size > 0 && <small class="badge warning">unsaved</small>}
        </a>
      ))}
    </>
  );
}

export function Actions({ change, onDone }: Props): VNode {
  const { state, stale, digest, publishAt, confirmBy, confirmWithin, rollout, progress } = change;
  const [read, setRead] = useState(digest);
  const [dialog, setDialog] = useState<{ Step: (props: StepProps) => VNode; change: Change }>();
  const { run, busy, error } = useAction();
  const stops = useStops(change.warnings);
  const step = (name: string, body?: object) => ({
    busy,
    writes: true,
    onClick: () => run(async () => onDone(await takeStep(change, name, body))),
  });
  const open = (Step: (props: StepProps) => VNode) => () => setDialog({ Step, change });
  const finish = (result: Change): void => {
    setDialog(undefined);
    if (dialog && [Schedule, Rebase, EditStages].includes(dialog.Step)) setRead(result.digest);
    onDone(result);
  };
  const unread = state === "draft" && read !== digest ? "The change was edited. Read it again first." : undefined;
  const [notWriter, notEditable, isReady] = [lacksFor("writer", change), whyNotEdit(change), !missingApprovals(change)];
  const [noApproval, noPublishing] = [whyNotApprove(change), whyNotPublish(change)];
  const noEdit = unread ?? notEditable ?? (stale ? "It is stale. Rebase it first." : undefined);
  const withdrawal = hasApproved(change) && <Button onClick={open(Withdraw)}>Withdraw approval…</Button>;
  // The same values would most likely fail again. An edit removes the notice.
  const wasAborted = state === "draft" && change.lastProgress !== undefined && change.notice !== undefined;
  const isPending = state === "draft" || state === "scheduled";
  return (
    <>
      {change.notice && <Notice tone="warning">{noticeText(change.notice)}</Notice>}
      {unread && (
        <div class="notice warning" role="alert">
          <p class="changes-say">This change was edited after you opened it. The new version is below.</p>
          <Button onClick={() => setRead(digest)}>I have read it</Button>
        </div>
      )}
      {stale && (
        <Notice tone="danger">
          <p class="changes-say">
            An entry has changed since this change was written. It cannot be published until it is rebased.{" "}
            {notEditable}
          </p>
          <Button whyNot={notEditable} onClick={open(Rebase)}>
            Rebase…
          </Button>
        </Notice>
      )}
      {state === "scheduled" && !progress && !stale && publishAt && (
        <Notice tone="accent">
          <p>
            {rollout ? "Its rollout starts" : "It is published"} <Countdown to={publishAt} />, on {localTime(publishAt)}
            .
          </p>
        </Notice>
      )}
      {state === "unconfirmed" && (
        <Notice tone="warning">
          <p class="changes-say">
            {confirmBy ? (
              <>
                It is live, and is reverted <Countdown to={confirmBy} /> unless somebody confirms it.
              </>
            ) : (
              "It is live, and its deadline is suspended. Confirm or revert it."
            )}
          </p>
          <Button kind="primary" icon="check" whyNot={notWriter} {...step("confirm")}>
            Confirm
          </Button>
          <Button kind="danger" icon="undo" whyNot={notWriter} onClick={open(Revert)}>
            Revert…
          </Button>
        </Notice>
      )}
      {state === "draft" && !noPublishing && stops.field}
      {isPending && !progress && (
        <div class="row">
          {withdrawal}
          {state === "draft" && !withdrawal && (
            <Button
              kind={isReady || noApproval ? undefined : "primary"}
              icon="check"
              whyNot={unread ?? noApproval}
              {...step("approve", { digest: read })}
            >
              Approve
            </Button>
          )}
          {state === "draft" && (
            <Button
              kind={noPublishing || wasAborted ? undefined : "primary"}
              whyNot={unread ?? noPublishing ?? stops.whyNot}
              {...(rollout ? { onClick: open(Publish) } : step("publish", { digest: read }))}
            >
              {upcoming(publishAt) ? "Publish on schedule" : publishAt ? "Publish now" : "Publish"}
              {rollout && "…"}
            </Button>
          )}
          <EditLinks change={change} isMain={wasAborted} />
          <Button icon="history" whyNot={noEdit} onClick={open(Schedule)}>
            Schedule…
          </Button>
          {!change.reverts && !(change.rolloutRequired && change.rolloutIsDefault) && (
            <Button whyNot={noEdit} onClick={open(EditStages)}>
              Stages…
            </Button>
          )}
          <Button kind="danger" whyNot={isMine(change) ? notWriter : lacksPublisher(change)} onClick={open(Reject)}>
            Reject…
          </Button>
        </div>
      )}
      {state === "draft" && publishAt && !upcoming(publishAt) && (
        <Notice tone="warning">
          Its time has passed: {localTime(publishAt)}. Publish it now, or choose a new time with Schedule. After 15
          minutes, you must choose or remove the time first.
        </Notice>
      )}
      {state === "draft" && publishAt && upcoming(publishAt) && (
        <p>
          Once it is published, {rollout ? "its rollout starts" : "it goes live"} on {localTime(publishAt)}.
        </p>
      )}
      {isPending && confirmWithin && (
        <p>It is reverted unless somebody confirms it within {confirmWithin} of going live.</p>
      )}
      {state === "published" && (
        <Notice tone="success">
          <p class="changes-say">
            Published {change.publishedAt && <Age time={change.publishedAt} />} at revision {change.publishedRevision}.
          </p>
          <Button icon="undo" whyNot={notWriter} onClick={open(Revert)}>
            Revert…
          </Button>
        </Notice>
      )}
      <Failure error={error} />
      <RolloutCard change={change}>
        <Button icon="right" whyNot={lacksFor("publisher", change)} onClick={open(Advance)}>
          Advance…
        </Button>
        <Button kind="danger" icon="close" whyNot={notWriter} onClick={open(Abort)}>
          Abort…
        </Button>
        {withdrawal}
      </RolloutCard>
      {dialog && <dialog.Step change={dialog.change} onClose={() => setDialog(undefined)} onDone={finish} />}
    </>
  );
}
