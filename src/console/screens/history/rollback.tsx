// Returns to an earlier state, like `confman rollback --to`.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { namespaces } from "../../api/namespaces";
import { SaveDialog } from "../../save/dialog";
import type { Plan } from "../../save/plan";
import { toast } from "../../ui/toast";
import { momentText } from "./moment";
import { IncludeSecrets } from "./secrets";
import type { Target } from "./views";

interface Props {
  target: Target;
  onClose: () => void;
  onSaved: (result: { change?: string }) => void;
}

/** Old secrets reach the page only after the user has included them. After a conflict, it plans again. */
export function Rollback({ target: { namespace, key, at }, ...handlers }: Props): VNode {
  const [round, setRound] = useState(0);
  const [hasSecrets, setHasSecrets] = useState<boolean>();
  const wanted = useMemo(
    () => ({ namespace, rollback: { to: at, keys: key ? [key] : [], keepSecrets: !hasSecrets } }),
    [hasSecrets],
  );
  const again = (): void => {
    toast("Somebody has changed these entries. Check the new preview.");
    setRound(round + 1);
  };
  const parents = namespaces.use()?.find(({ path }) => path === namespace)?.parents;
  const options = (plan: Plan): VNode => (
    <>
      {parents && (
        <p class="muted">
          Inherited entries and the parents stay as they are. Roll back those entries in the History of{" "}
          {parents.join(", ")}.
        </p>
      )}
      <IncludeSecrets plan={plan} isIncluded={hasSecrets} onInput={setHasSecrets} />
    </>
  );
  const title = `Roll back ${key || namespace} to ${momentText(at)}`;
  return <SaveDialog key={round} {...{ title, wanted, options }} {...handlers} onConflict={again} />;
}
