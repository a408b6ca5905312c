// The stages of a rollout as a picture, and its other settings.

import type { VNode } from "preact";
import { Icon } from "../ui/icon";
import { count } from "../ui/layout";
import { labelPairs, type Rollout } from "./syntax";
import "./style.css";

export interface Position {
  /** From 1. The publication follows the last stage. */
  stage: number;
  state: "running" | "aborted" | "passed";
  /** The part of the time of a running stage that is over, from 0 to 1. */
  elapsed?: number;
}

export function Track({ rollout: { stages = [] }, at }: { rollout: Rollout; at?: Position }): VNode {
  const steps = stages.map(({ percent, bake, labels }) => ({
    title: `${percent}%`,
    notes: [bake ? `for ${bake}` : "until it is advanced", ...labelPairs(labels)],
  }));
  return (
    <ol class="rollout-track">
      {[...steps, { title: "All clients", notes: ["at the end"] }].map(({ title, notes }, index) => {
        const stage = index + 1;
        const state = !at || stage > at.stage ? undefined : stage < at.stage ? "passed" : at.state;
        const filled = state === "passed" ? 1 : state === "running" ? (at?.elapsed ?? 0) : 0;
        const icon = state === "aborted" ? "close" : (state === "passed" || stage > stages.length) && "check";
        return (
          <li class={state} aria-current={state === "running" ? "step" : undefined}>
            <span class="rollout-mark" aria-hidden="true">
              {icon ? <Icon name={icon} /> : stage}
            </span>
            <span class="rollout-line" style={{ "--filled": `${100 * filled}%` }} />
            <p>
              <strong>{title}</strong>{" "}
              {notes.map((note) => (
                <span class="muted">{note}</span>
              ))}
              {state && <span class="hidden">, {state}</span>}
            </p>
          </li>
        );
      })}
    </ol>
  );
}

/** `ifOpen` is the sentence for a rollout without principals. */
export function termsText(
  { principals = [], timeout, toleratePercent }: Rollout,
  ifOpen: string,
  minOutcomes?: number,
): string {
  const sentences = [
    principals.length > 0 ? `Only the instances of ${principals.join(", ")} can be canaries.` : ifOpen,
    timeout && `A stage may take ${timeout} beyond its time.`,
    toleratePercent && `${toleratePercent}% of the canaries may be unhealthy.`,
    minOutcomes && `A stage waits for ${count(minOutcomes, "recorded request")}.`,
  ];
  return sentences.filter(Boolean).join(" ");
}
