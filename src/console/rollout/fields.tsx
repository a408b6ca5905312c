// The fields that give a change its own stages.

import type { VNode } from "preact";
import { Field, type Form, useForm } from "../ui/controls";
import { parseStages, type Rollout, stagesText } from "./syntax";
import { Track } from "./track";

interface RolloutForm extends Pick<Form<Record<"stages" | "principals", string>>, "bind"> {
  /** Missing without stages. */
  rollout?: Rollout;
  problem?: string;
  isEdited: boolean;
}

/** A hook. The members of `old` that were not edited stay as they are: a label or principal can contain a comma. */
export function useRolloutForm(old?: Rollout): RolloutForm {
  const initial = { stages: stagesText(old?.stages), principals: old?.principals?.join(", ") ?? "" };
  const { values, bind } = useForm(initial);
  const parsed = values.stages === initial.stages ? undefined : parseStages(values.stages);
  const named = values.principals === initial.principals ? undefined : values.principals.split(",");
  const stages = parsed?.stages ?? old?.stages ?? [];
  const principals = named?.map((name) => name.trim()).filter(Boolean) ?? old?.principals;
  const rollout = stages.length > 0 ? { ...old, stages, principals } : undefined;
  return { bind, rollout, problem: parsed?.problem, isEdited: Boolean(parsed ?? named) };
}

export function RolloutFields({ of, autofocus }: { of: RolloutForm; autofocus?: boolean }): VNode {
  return (
    <>
      <Field
        label="Stages"
        autofocus={autofocus}
        hint="Like 5%:5m:zone=a, 50%:10m. Each is a share of the instances, with an optional time and labels. If empty, the change gets the default stages of its policy, if any."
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
