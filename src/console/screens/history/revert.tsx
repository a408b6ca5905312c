// Takes back what revisions wrote, like `confman revert`.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { get } from "../../api/client";
import { lacks } from "../../api/me";
import { SaveDialog, type Saved } from "../../save/dialog";
import { go, link } from "../../ui/route";
import { toast } from "../../ui/toast";
import { Revert as RevertChange } from "../changes/revert";
import type { Change } from "../changes/steps";
import { IncludeSecrets } from "./secrets";

/** One revision, or those of one import. Newest first. */
export type Revisions = [string, ...string[]];

/** Says why the grants do not allow the revert of a write to these namespaces, or returns `undefined`. */
export function whyNotRevert(namespaces: string[]): string | undefined {
  return namespaces.map((namespace) => lacks("writer", namespace)).find(Boolean);
}

interface Props {
  revisions: Revisions;
  /** Without it, the user chooses. */
  includesSecrets?: boolean;
  onClose: () => void;
}

/** A revert that has become a change continues on the page of that change. */
export function RevertRevisions({ revisions, includesSecrets, onClose }: Props): VNode {
  const [revision, ...earlier] = revisions;
  const [secrets, setSecrets] = useState(includesSecrets ? true : undefined);
  // After a conflict, the next plan names the entries that have changed.
  const [conflicts, setConflicts] = useState(0);
  const [published, setPublished] = useState<Change>();
  const wanted = useMemo(() => ({ revert: { revision, secrets, also: earlier } }), [revision, secrets]);
  const finish = ({ change }: Saved): void => {
    onClose();
    if (change) go(link("changes", { id: change }));
  };
  if (published) {
    const reverted = ({ id }: Change): void => {
      if (id !== published.id) return finish({ change: id });
      toast("Reverted the change.");
      onClose();
    };
    return <RevertChange change={published} onClose={onClose} onDone={reverted} />;
  }
  return (
    <SaveDialog
      key={conflicts}
      title={
        earlier.length > 0 ? `Revert ${revisions.length} revisions up to ${revision}` : `Revert revision ${revision}`
      }
      wanted={wanted}
      options={(plan) => <IncludeSecrets isRevert plan={plan} isIncluded={secrets} onInput={setSecrets} />}
      onClose={onClose}
      onSaved={finish}
      onConflict={() => setConflicts(conflicts + 1)}
      onRevertsChange={async (id) => setPublished(await get<Change>(`changes/${id}`))}
    />
  );
}
