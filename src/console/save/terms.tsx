// The times and stages of a new change.

import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { clusterNow } from "../api/clock";
import { RolloutFields, rolloutIn, rolloutTexts } from "../rollout/fields";
import { durationMs, type Rollout } from "../rollout/syntax";
import { Track } from "../rollout/track";
import { Field, type Form } from "../ui/controls";

export type Terms = Pick<Schemas["DraftRequest"], "publishAt" | "confirmWithin" | "rollout">;

export const NO_TERMS = { at: "", within: "", ...rolloutTexts() };
type Typed = Pick<Form<typeof NO_TERMS>, "values" | "bind">;

/** The terms are valid unless there is a problem. `required` are the stages that a policy binds the change to. */
export function termsIn(
  { values, bind }: Typed,
  required?: Rollout,
): { terms: Terms; problem?: string; fields: VNode } {
  const stages = rolloutIn({ values: required ? NO_TERMS : values, bind });
  const [at, within] = [Date.parse(values.at), values.within.trim()];
  const badTime = values.at && !(at > clusterNow()) ? "Choose a time in the future." : undefined;
  const badDuration = within && !durationMs(within) ? "Use a number and a unit: 30s, 10m, 1h." : undefined;
  const publishAt = at ? new Date(at).toISOString() : undefined;
  const fields = (
    <div class="save-terms">
      <Field
        label="Publish at"
        type="datetime-local"
        hint={`Optional. In ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`}
        problem={badTime}
        {...bind("at")}
      />
      <Field
        label="Confirm within"
        hint="Optional, like 10m. It is reverted unless somebody confirms it in time."
        problem={badDuration}
        {...bind("within")}
      />
      <div class="stack">{required ? <Track rollout={required} /> : <RolloutFields of={stages} />}</div>
    </div>
  );
  const terms = { publishAt, confirmWithin: within || undefined, rollout: stages.rollout };
  return { terms, problem: badTime ?? badDuration ?? stages.problem, fields };
}
