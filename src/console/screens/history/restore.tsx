// Restores a moment like `confman rollback --to`.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { namespaces } from "../../api/namespaces";
import { lacksSecrets } from "../../api/secrets";
import { SaveDialog } from "../../save/dialog";
import type { Plan } from "../../save/plan";
import { Checkbox } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { toast } from "../../ui/toast";
import { momentText } from "./moment";
import type { Target } from "./views";

interface Props {
  target: Target;
  onClose: () => void;
  onSaved: (result: { change?: string }) => void;
}

/** Old secrets reach the page only after the user has included them. After a conflict, it plans again. */
export function Restore({ target: { namespace, key, at }, ...handlers }: Props): VNode {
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
  const secrets = ({ skipped }: Plan): VNode | undefined => {
    if (hasSecrets === undefined && !skipped.some(({ kind }) => kind === "secret")) return undefined;
    const whyNot = lacksSecrets(namespace);
    if (whyNot) return <Notice tone="warning">You cannot restore secrets. {whyNot}</Notice>;
    return (
      <>
        <Checkbox label="Include secrets" checked={hasSecrets ?? false} onInput={setHasSecrets} />
        {hasSecrets && (
          <Notice tone="warning">This undoes their rotation. An old secret may have leaked, or no longer work.</Notice>
        )}
      </>
    );
  };
  const parents = namespaces.use()?.find(({ path }) => path === namespace)?.parents;
  const options = (plan: Plan): VNode => (
    <>
      {parents && (
        <p class="muted">
          Inherited entries and the parents stay as they are. Restore those entries in the History of{" "}
          {parents.join(", ")}.
        </p>
      )}
      {secrets(plan)}
    </>
  );
  const title = `Restore ${key || namespace} to ${momentText(at)}`;
  return <SaveDialog key={round} {...{ title, wanted, options }} {...handlers} onConflict={again} />;
}
