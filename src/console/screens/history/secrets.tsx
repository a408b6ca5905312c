import type { VNode } from "preact";
import { lacksSecrets } from "../../api/secrets";
import type { Plan } from "../../save/plan";
import { Checkbox } from "../../ui/controls";
import { Notice } from "../../ui/layout";

interface Props {
  plan: Plan;
  /** A revert restores secrets by their revisions, so the user need not be able to read them. */
  isRevert?: boolean;
  /** Missing until the user has chosen. */
  isIncluded?: boolean;
  onInput: (isIncluded: boolean) => void;
}

/** Offers to bring back the old secrets that a revert or a rollback has skipped. */
export function IncludeSecrets({ plan, isRevert, isIncluded, onInput }: Props): VNode | null {
  const skipped = plan.skipped.filter(({ kind }) => kind === "secret");
  if (isIncluded === undefined && skipped.length === 0) return null;
  const whyNot = skipped.map(({ namespace }) => namespace && lacksSecrets(namespace)).find(Boolean);
  if (whyNot && !isRevert) return <Notice tone="warning">You cannot include secrets. {whyNot}</Notice>;
  return (
    <>
      <Checkbox label="Include secrets" checked={isIncluded ?? false} onInput={onInput} />
      {!isIncluded && plan.steps.length > 0 && (
        <Notice tone="warning">
          Without its secrets, this takes back only a part. Applications may never have run the result.
        </Notice>
      )}
      {isIncluded && (
        <Notice tone="warning">This undoes their rotation. An old secret may have leaked, or no longer work.</Notice>
      )}
    </>
  );
}
