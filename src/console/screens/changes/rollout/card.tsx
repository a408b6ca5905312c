// The rollout of a change: before it starts, while it runs, and after its end.

import type { ComponentChildren, VNode } from "preact";
import { clusterNow } from "../../../api/clock";
import { durationMs, type Rollout } from "../../../rollout/syntax";
import { type Position, termsText, Track } from "../../../rollout/track";
import { count, useNow } from "../../../ui/layout";
import { Countdown } from "../clock";
import type { Change } from "../steps";
import { Canaries, Culprits } from "./canaries";

/** `children` are the buttons of a rolling change. */
export function RolloutCard({ change, children }: { change: Change; children: ComponentChildren }): VNode | null {
  const { id, rollout, progress, lastProgress, publishedRevision } = change;
  if (!rollout) return null;
  const stages = rollout.stages?.length ?? 0;
  let title = `Rolls out in ${count(stages, "stage")}`;
  let end: Position | undefined;
  if (progress) {
    title = `Stage ${progress.stage} of ${stages}`;
  } else if (publishedRevision) {
    title = `Rolled out in ${count(stages, "stage")}`;
    end = { stage: stages + 1, state: "passed" };
  } else if (lastProgress) {
    title = `Aborted at stage ${lastProgress.stage}`;
    // The policy may have fewer stages by now.
    end = { stage: Math.min(lastProgress.stage, stages), state: "aborted" };
  }
  const canaries = (progress ?? lastProgress)?.canaries;
  return (
    <section class="card stack" aria-label="Rollout">
      <div class="row">
        <h2 class="changes-say">
          {title}
          {canaries ? `, with ${count(canaries, "canary", "canaries")}` : ""}
        </h2>
        {progress && children}
      </div>
      {progress ? <Running rollout={rollout} progress={progress} /> : <Track rollout={rollout} at={end} />}
      {progress && <Canaries key={`${progress.rollout} ${progress.stage} ${canaries}`} id={id} />}
      {end?.state === "aborted" && <Culprits id={id} rollout={lastProgress?.rollout} />}
      <small class="muted">
        {change.rolloutRequired
          ? "A policy requires these stages. "
          : change.rolloutIsDefault && "These are the default stages of a policy. "}
        {termsText(
          rollout,
          "It names no principal, so the instances of each namespace must have the same one.",
          change.rolloutMinOutcomes,
        )}
      </small>
    </section>
  );
}

function Running({ rollout, progress }: { rollout: Rollout; progress: NonNullable<Change["progress"]> }): VNode {
  useNow(250);
  const { stage, bakingSince, deadline } = progress;
  const bakeMs = durationMs(rollout.stages?.[stage - 1]?.bake ?? "");
  const since = Date.parse(bakingSince ?? "");
  const elapsed = bakingSince && bakeMs ? Math.min(1, Math.max(0, (clusterNow() - since) / bakeMs)) : 0;
  const waitsFor = (): ComponentChildren => {
    if (!bakingSince) return "The leader is picking canaries.";
    if (!bakeMs) return "This stage waits for a publisher to advance it.";
    if (elapsed === 1) return "The time of this stage is over. It passes once its canaries are healthy.";
    return ["This stage can pass ", <Countdown to={new Date(since + bakeMs).toJSON()} />, "."];
  };
  return (
    <>
      <Track rollout={rollout} at={{ stage, state: "running", elapsed }} />
      <p>
        {waitsFor()}{" "}
        {deadline && (
          <span class="muted changes-deadline">
            Unless the stage passes, the rollout is aborted <Countdown to={deadline} />.
          </span>
        )}
      </p>
    </>
  );
}
