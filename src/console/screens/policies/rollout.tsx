// The fields for the default rollout of a policy. Unlike that of a change, it can have principals without stages.

import type { VNode } from "preact";
import { rolloutIn, rolloutTexts } from "../../rollout/fields";
import { durationMs, type Rollout } from "../../rollout/syntax";
import { Track } from "../../rollout/track";
import { Field, useForm } from "../../ui/controls";
import { trimmed } from "../../ui/trimmed";

interface DefaultRollout {
  /** Null removes it. */
  rollout: Rollout | null;
  isEdited: boolean;
  problem?: string;
  fields: VNode;
}

/** A hook. */
export function useDefaultRollout(old?: Rollout | null): DefaultRollout {
  const initial = {
    ...rolloutTexts(old),
    timeout: old?.timeout ?? "",
    tolerate: old?.toleratePercent ? `${old.toleratePercent}%` : "",
  };
  const { values, bind } = useForm(initial);
  const { timeout, tolerate } = trimmed(values);
  const parsed = rolloutIn({ values, bind }, old);
  const [stages, principals] = [parsed.rollout?.stages ?? [], parsed.principals ?? []];
  const rollout = { stages, principals, timeout: timeout || undefined, toleratePercent: parseInt(tolerate) || 0 };
  const badTimeout = timeout && !durationMs(timeout) ? "Use a number and a unit: 30s, 10m, 1h." : undefined;
  const badShare = /^((\d\d?|100) *%)?$/.test(tolerate) ? undefined : "Enter a share like 10%.";
  const fields = (
    <>
      <Field
        label="Default stages"
        hint="For changes without stages of their own, like 5%:5m:zone=a, 50%:10m. A direct write has none."
        problem={parsed.problem}
        {...bind("stages")}
      />
      {stages.length > 0 && <Track rollout={rollout} />}
      <div class="policies-terms">
        <Field
          label="Principals of canaries"
          hint="Separated by commas. If empty, any reader can pass or abort a rollout."
          {...bind("principals")}
        />
        {stages.length > 0 && (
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
          </>
        )}
      </div>
    </>
  );
  return {
    rollout: stages.length > 0 ? rollout : principals.length > 0 ? { principals } : null,
    isEdited: JSON.stringify(values) !== JSON.stringify(initial),
    problem: parsed.problem ?? (stages.length > 0 ? (badTimeout ?? badShare) : undefined),
    fields,
  };
}
