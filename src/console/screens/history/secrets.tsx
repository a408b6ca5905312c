import type { VNode } from "preact";
import { lacksSecrets } from "../../api/secrets";
import type { Plan } from "../../save/plan";
import { Checkbox } from "../../ui/controls";
import { Notice } from "../../ui/layout";

interface Props {
  plan: Plan;
  /** Missing until the user has chosen. */
  isIncluded?: boolean;
  onInput: (isIncluded: boolean) => void;
}

/** Offers to bring back the old secrets that a revert or a rollback has skipped. */
export function IncludeSecrets({ plan, isIncluded, onInput }: Props): VNode | null {
  const skipped = plan.skipped.filter(({ kind }) => kind === "secret");
  if (isIncluded === undefined && skipped.length === 0) return null;
  const whyNot = skipped.map(({ namespace }) => namespace && lacksSecrets(namespace)).find(Boolean);
  if (whyNot) return <Notice tone="warning">You cannot include secrets. {whyNot}</Notice>;
  return (
    <>
      <Checkbox label="Include secrets" checked={isIncluded ?? false} onInput={onInput} />
      {isIncluded && (
        <Notice tone="warning">This undoes their rotation. An old secret may have leaked, or no longer work.</Notice>
      )}
    </>
  );
}
