// Takes back what revisions wrote, like `confman revert`.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { get } from "../../api/client";
import { lacks } from "../../api/me";
import { SaveDialog, type Saved } from "../../save/dialog";
import { Checkbox } from "../../ui/controls";
import { go, link } from "../../ui/route";
import { toast } from "../../ui/toast";
import { Revert as RevertChange } from "../changes/revert";
import type { Change } from "../changes/steps";
import { IncludeSecrets } from "./secrets";

export interface RevertTarget {
  /** Newest first. */
  revisions: [string, ...string[]];
  /** Without these, the user chooses. */
  includesSeries?: boolean;
  includesSecrets?: boolean;
}

/** Says why the grants do not allow the revert of a write to these namespaces, or returns `undefined`. */
export function whyNotRevert(namespaces: string[]): string | undefined {
  return namespaces.map((namespace) => lacks("writer", namespace)).find(Boolean);
}

interface Props extends RevertTarget {
  onClose: () => void;
}

/** A revert that has become a change continues on the page of that change. */
export function RevertRevisions({ revisions, includesSeries, includesSecrets, onClose }: Props): VNode {
  const [revision, ...earlier] = revisions;
  const [series, setSeries] = useState(includesSeries ? true : undefined);
  const [secrets, setSecrets] = useState(includesSecrets ? true : undefined);
  // After a conflict, the next plan names the entries that have changed.
  const [conflicts, setConflicts] = useState(0);
  const [published, setPublished] = useState<Change>();
  const wanted = useMemo(() => ({ revert: { revision, series, secrets, also: earlier } }), [revision, series, secrets]);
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
  const title =
    earlier.length > 0 ? `Revert ${revisions.length} revisions up to ${revision}` : `Revert revision ${revision}`;
  return (
    <SaveDialog
      key={conflicts}
      title={series ? `Revert the series of ${revision}` : title}
      wanted={wanted}
      options={(plan) => (
        <>
          {(series !== undefined || plan.warnings.some(({ kind }) => kind === "partial-series")) && (
            <Checkbox label="Include the whole series" checked={series ?? false} onInput={setSeries} />
          )}
          <IncludeSecrets isRevert plan={plan} isIncluded={secrets} onInput={setSecrets} />
        </>
      )}
      onClose={onClose}
      onSaved={finish}
      onConflict={() => setConflicts(conflicts + 1)}
      onRevertsChange={async (id) => setPublished(await get<Change>(`changes/${id}`))}
    />
  );
}
