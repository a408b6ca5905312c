// Changes as the rows of a list.

import type { ComponentChildren, VNode } from "preact";
import { clusterNow } from "../../api/clock";
import { durationMs } from "../../rollout/syntax";
import { Age, count } from "../../ui/layout";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import { Countdown } from "./clock";
import { Status } from "./status";
import { type Change, countedApprovals, namespacesOf } from "./steps";
import { useTitle } from "./title";
import { taskOf } from "./waiting";

const KEYS_NAMED_MAX = 2;

export function Items({ label, changes }: { label: string; changes: Change[] }): VNode {
  return (
    <ul class="changes-list" aria-label={label}>
      {changes.map((change) => (
        <Item key={change.id} change={change} />
      ))}
    </ul>
  );
}

/** What happens next, or what the change waits for. */
function outlook(change: Change): ComponentChildren {
  const { state, progress, rollout, publishAt, confirmBy, approvalsNeeded } = change;
  if (progress) {
    const [{ stage, bakingSince = "" }, stages = []] = [progress, rollout?.stages];
    const end = Date.parse(bakingSince) + durationMs(stages[stage - 1]?.bake ?? "");
    const passes = stages[stage - 1]?.bake &&
      end > clusterNow() && [", can pass ", <Countdown to={new Date(end).toJSON()} />];
    return [`stage ${stage} of ${stages.length}`, passes];
  }
  if (state === "scheduled" && publishAt) return [rollout ? "starts " : "goes live ", <Countdown to={publishAt} />];
  if (state === "unconfirmed" && confirmBy) return ["reverts ", <Countdown to={confirmBy} />];
  return (
    state === "draft" && approvalsNeeded > 0 && `${countedApprovals(change)} of ${count(approvalsNeeded, "approval")}`
  );
}

function Item({ change }: { change: Change }): VNode {
  const { id, reason, author, diff, comments } = change;
  const task = taskOf(change);
  const keys =
    diff.length > KEYS_NAMED_MAX
      ? count(diff.length, "entry", "entries")
      : [...new Set(diff.map(({ key }) => key))].join(", ");
  return (
    <li>
      <a class="row" href={link("changes", { id })}>
        <div class="changes-about">
          <h3 class="clip">{useTitle(reason, diff[0]?.namespace)}</h3>
          <div class="muted clip">
            {keys} in {namespacesOf(change).join(", ")} · <Person principal={author} /> ·{" "}
            <Age time={change.createdAt} />
            {comments.length > 0 && ` · ${count(comments.length, "comment")}`}
          </div>
          {task && <small>Your turn: {task}</small>}
        </div>
        <span class="muted changes-deadline">{outlook(change)}</span>
        <Status change={change} />
      </a>
    </li>
  );
}
