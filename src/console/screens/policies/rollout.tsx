// The fields for the default rollout of a policy. Unlike that of a change, it can have principals without stages.

import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { rolloutIn, rolloutTexts } from "../../rollout/fields";
import { durationMs } from "../../rollout/syntax";
import { Track } from "../../rollout/track";
import { Checkbox, Field, useForm } from "../../ui/controls";
import { trimmed } from "../../ui/trimmed";

/** Null, false and 0 remove a member. */
export type RolloutSettings = Pick<
  Schemas["SetPolicyRequest"],
  "rollout" | "rolloutRequired" | "rolloutMinOutcomes" | "rolloutAcceptUnchecked"
>;

interface DefaultRollout {
  settings: RolloutSettings;
  isEdited: boolean;
  problem?: string;
  fields: VNode;
}

/** A hook. */
export function useDefaultRollout(policy?: RolloutSettings): DefaultRollout {
  const old = policy?.rollout;
  const initial = {
    ...rolloutTexts(old),
    timeout: old?.timeout ?? "",
    tolerate: old?.toleratePercent ? `${old.toleratePercent}%` : "",
    outcomes: `${policy?.rolloutMinOutcomes ?? ""}`,
    isRequired: policy?.rolloutRequired ?? false,
    acceptsUnchecked: policy?.rolloutAcceptUnchecked ?? false,
  };
  const { values, set, bind } = useForm(initial);
  const { timeout, tolerate, outcomes, isRequired, acceptsUnchecked } = trimmed(values);
  const parsed = rolloutIn({ values, bind }, old);
  const [stages, principals] = [parsed.rollout?.stages ?? [], parsed.principals ?? []];
  const rollout = { stages, principals, timeout: timeout || undefined, toleratePercent: parseInt(tolerate) || 0 };
  const badTimeout = timeout && !durationMs(timeout) ? "Use a number and a unit: 30s, 10m, 1h." : undefined;
  const badShare = /^((\d\d?|100) *%)?$/.test(tolerate) ? undefined : "Enter a share like 10%.";
  const badCount = /^\d{0,9}$/.test(outcomes) ? undefined : "Enter a whole number.";
  const badStages =
    parsed.problem ?? (isRequired && stages.length === 0 ? "Name the stages that are required." : undefined);
  // The API can set terms without stages. They stay visible, so that saving keeps them.
  const hasOnlyTerms = !initial.stages && Boolean(initial.timeout || initial.tolerate || initial.outcomes);
  const hasTerms = stages.length > 0 || hasOnlyTerms;
  const isSet = stages.length > 0 || (hasTerms && Boolean(timeout || tolerate));
  const fields = (
    <>
      <Field
        label="Default stages"
        hint="Like 5%:5m:zone=a, 100%:10m. A last stage of 100% catches late crashes before the value is published."
        problem={badStages}
        {...bind("stages")}
      />
      {stages.length > 0 && <Track rollout={rollout} />}
      {(stages.length > 0 || isRequired) && (
        <Checkbox
          label="Require these stages: refuse direct writes, and changes with other stages"
          checked={isRequired}
          onInput={(isRequired) => set({ isRequired })}
        />
      )}
      {(isRequired || acceptsUnchecked) && (
        <Checkbox
          label="Accept canaries that check nothing, like sidecars without a health check"
          checked={acceptsUnchecked}
          onInput={(acceptsUnchecked) => set({ acceptsUnchecked })}
        />
      )}
      <div class="policies-terms">
        <Field
          label="Principals of canaries"
          hint="Separated by commas. Needed if instances of several principals report."
          {...bind("principals")}
        />
        {hasTerms && (
          <>
            <Field
              label="Timeout"
              placeholder="5m"
              hint="How long a stage may take beyond its time."
              problem={badTimeout}
              {...bind("timeout")}
            />
            <Field
              label="Tolerated share"
              placeholder="0%"
              hint="Of canaries that may be unhealthy."
              problem={badShare}
              {...bind("tolerate")}
            />
            <Field
              label="Minimum outcomes"
              placeholder="0"
              hint="A stage waits until its canaries have recorded this many requests."
              problem={badCount}
              {...bind("outcomes")}
            />
          </>
        )}
      </div>
    </>
  );
  return {
    settings: {
      rollout: isSet ? rollout : principals.length > 0 ? { principals } : null,
      rolloutRequired: isRequired,
      // A cluster that is being upgraded may not know this member.
      ...((acceptsUnchecked || initial.acceptsUnchecked) && { rolloutAcceptUnchecked: acceptsUnchecked }),
      rolloutMinOutcomes: hasTerms ? Number(outcomes) : 0,
    },
    isEdited: JSON.stringify(values) !== JSON.stringify(initial),
    problem: badStages ?? (hasTerms ? (badTimeout ?? badShare ?? badCount) : undefined),
    fields,
  };
}
