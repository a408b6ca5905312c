// The fields that give a change its own stages.

import type { VNode } from "preact";
import { Field, type Form, useForm } from "../ui/controls";
import { parseStages, type Rollout, stagesText } from "./syntax";
import { Track } from "./track";

type Texts = Record<"stages" | "principals", string>;
type Typed = Pick<Form<Texts>, "values" | "bind">;

interface RolloutForm extends Pick<Typed, "bind"> {
  principals?: string[];
  /** Missing without stages. */
  rollout?: Rollout;
  problem?: string;
  isEdited: boolean;
}

export function rolloutTexts(old?: Rollout | null): Texts {
  return { stages: stagesText(old?.stages), principals: old?.principals?.join(", ") ?? "" };
}

export function useRolloutForm(old?: Rollout): RolloutForm {
  return rolloutIn(useForm(rolloutTexts(old)), old);
}

/** The members of `old` that were not edited stay as they are: a label or principal can contain a comma. */
export function rolloutIn({ values, bind }: Typed, old?: Rollout | null): RolloutForm {
  const initial = rolloutTexts(old);
  const parsed = values.stages === initial.stages ? undefined : parseStages(values.stages);
  const named = values.principals === initial.principals ? undefined : values.principals.split(",");
  const stages = parsed?.stages ?? old?.stages ?? [];
  const principals = named?.map((name) => name.trim()).filter(Boolean) ?? old?.principals;
  const rollout = stages.length > 0 ? { ...old, stages, principals } : undefined;
  return { bind, rollout, principals, problem: parsed?.problem, isEdited: Boolean(parsed ?? named) };
}

export function RolloutFields({ of, autofocus }: { of: RolloutForm; autofocus?: boolean }): VNode {
  return (
    <>
      <Field
        label="Stages"
        autofocus={autofocus}
        hint="Like 5%:5m:zone=a, 100%:10m. Each is a share of the instances, with an optional time and labels. If empty, the change gets the default stages of its policy, if any."
        problem={of.problem}
        {...of.bind("stages")}
      />
      {of.rollout && (
        <>
          <Track rollout={of.rollout} />
          <Field
            label="Principals of canaries"
            hint="Separated by commas. If neither this nor a policy names any, every reader can pass or abort the rollout."
            {...of.bind("principals")}
          />
        </>
      )}
    </>
  );
}
