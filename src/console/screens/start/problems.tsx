// What is wrong with instances, rollouts and timers, and the evidence about its cause.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { Button } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { Age, count, Notice } from "../../ui/layout";
import { messageOf } from "../../ui/load";
import { link } from "../../ui/route";
import { keysText } from "../../save/notes";
import { whyNotRevert } from "../history/revert";
import { type OnRevert, WriteRow } from "./revision";

type Problem = Schemas["RecentProblem"];

const PROBLEMS_SHOWN = 5;

/** Those with advice come first. */
export function Problems({ problems, onRevert }: { problems: Problem[]; onRevert: OnRevert }): VNode {
  const [showsAll, setShowsAll] = useState(false);
  const sorted = [...problems.filter(({ revert }) => revert), ...problems.filter(({ revert }) => !revert)];
  const shown = sorted.slice(0, showsAll ? undefined : PROBLEMS_SHOWN);
  return (
    <>
      {shown.map((problem) => (
        <Card key={`${problem.kind} ${problem.change ?? problem.namespace}`} {...{ problem, onRevert }} />
      ))}
      {shown.length < problems.length && (
        <Button onClick={() => setShowsAll(true)}>Show {count(problems.length - shown.length, "more problem")}</Button>
      )}
    </>
  );
}

interface Props {
  problem: Problem;
  onRevert: OnRevert;
}

function Card({ problem, onRevert }: Props): VNode {
  const { kind, namespace, others = [], message, change, since, healthy = 0 } = problem;
  const href = change ? link("changes", { id: change }) : link("instances", { ns: namespace });
  return (
    <div class="start-problem">
      <Notice tone={["rollout-aborted", "needs-restart"].includes(kind) ? "warning" : "danger"}>
        <Icon name="warning" />
        <div class="grow">
          <p>
            <a href={href}>{namespace}</a>: {messageOf(message)}
          </p>
          {since && (
            <p>
              This began <Age time={since} />. {count(healthy, "instance runs", "instances run")} the current values
              well.
            </p>
          )}
          {others.length > 0 && (
            <details>
              <summary>Also in {count(others.length, "other namespace")}</summary>
              {others.map((ns) => (
                <div key={ns}>
                  <a href={link("instances", { ns })}>{ns}</a>
                </div>
              ))}
            </details>
          )}
        </div>
      </Notice>
      <Evidence {...{ problem, onRevert }} />
    </div>
  );
}

/** The writes before a failure. Only advice gets a button. */
function Evidence({ problem: { writes = [], revert }, onRevert }: Props): VNode | null {
  if (writes.length === 0) return null;
  const [newest, ...earlier] = revert?.revisions ?? [];
  const secrets = revert?.secrets.map(({ namespace, key }) => `${namespace}/${key}`) ?? [];
  return (
    <div class="start-cause">
      <small class="muted">
        {revert
          ? "This began after"
          : "The last writes before that. The evidence does not prove that one is the cause."}
      </small>
      {writes.map((write) => (
        <WriteRow key={write.revision} write={[write]} />
      ))}
      {newest && (
        <div class="row">
          <Button
            kind="primary"
            icon="undo"
            whyNot={whyNotRevert(writes.flatMap(({ namespaces }) => namespaces))}
            onClick={() =>
              onRevert({
                revisions: [newest, ...earlier],
                includesSeries: revert?.series,
                includesSecrets: revert?.hasSecrets,
              })
            }
          >
            Revert
          </Button>
          {revert?.hasSecrets && (
            <span class="muted">
              This also takes back the secrets {secrets.length > 0 ? keysText(secrets) : "of other namespaces"}.
            </span>
          )}
        </div>
      )}
    </div>
  );
}
