// What is wrong with instances, rollouts and timers, and the changes after which that began.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { Button } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { count, Notice } from "../../ui/layout";
import { messageOf } from "../../ui/load";
import { link } from "../../ui/route";
import { type OnRevert, WriteRow } from "./revision";

type Problem = Schemas["RecentProblem"];

const CAUSES_SHOWN = 5;
const PROBLEMS_PER_CAUSE_SHOWN = 3;

/** A bad value in a parent can break hundreds of namespaces, so the problems with one cause share a card. */
export function Problems({ problems, onRevert }: { problems: Problem[]; onRevert: OnRevert }): VNode {
  const [showsAll, setShowsAll] = useState(false);
  const causes = new Map<string, Problem[]>();
  for (const problem of problems) {
    const cause = problem.after?.revision ?? problem.change ?? problem.kind;
    if (!causes.has(cause)) causes.set(cause, []);
    causes.get(cause)?.push(problem);
  }
  const shown = [...causes].slice(0, showsAll ? undefined : CAUSES_SHOWN);
  return (
    <>
      {shown.map(([cause, problems]) => (
        <Cause key={cause} problems={problems} onRevert={onRevert} />
      ))}
      {shown.length < causes.size && (
        <Button onClick={() => setShowsAll(true)}>Show {count(causes.size - shown.length, "more problem")}</Button>
      )}
    </>
  );
}

function Cause({ problems, onRevert }: { problems: Problem[]; onRevert: OnRevert }): VNode {
  const { after, kind } = problems[0] ?? {};
  const others = problems.slice(PROBLEMS_PER_CAUSE_SHOWN);
  return (
    <div class="start-problem">
      <Notice tone={kind === "rollout-aborted" ? "warning" : "danger"}>
        <Icon name="warning" />
        <div class="grow">
          {problems.slice(0, PROBLEMS_PER_CAUSE_SHOWN).map(sentence)}
          {others.length > 0 && (
            <details>
              <summary>{count(others.length, "more", "more")}</summary>
              {others.map(sentence)}
            </details>
          )}
        </div>
      </Notice>
      {after && (
        <div class="start-cause">
          <small class="muted">This began after</small>
          <WriteRow isSuspect write={[after]} onRevert={onRevert} />
        </div>
      )}
    </div>
  );
}

function sentence({ namespace, message, change }: Problem): VNode {
  const href = change ? link("changes", { id: change }) : link("instances", { ns: namespace });
  return (
    <p>
      <a href={href}>{namespace}</a>: {messageOf(message)}
    </p>
  );
}
