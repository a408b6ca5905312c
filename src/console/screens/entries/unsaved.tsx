// The unsaved edits of one namespace: their conflicts, their errors, and the way to their preview.

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { descendantsOf } from "../../api/environments";
import { lacks } from "../../api/me";
import type { Rules } from "../../api/policies";
import { type Saved, SaveEdits } from "../../save/dialog";
import type { Edit } from "../../save/edit";
import { keysText } from "../../save/notes";
import { Revise } from "../../save/revise";
import { Button } from "../../ui/controls";
import { count } from "../../ui/layout";
import { useLoad } from "../../ui/load";
import { toast } from "../../ui/toast";
import { forgetUnsent } from "../../ui/unsent";
import type { Change } from "../changes/steps";
import { Conflicts } from "./conflict";
import { type Drafts, isOutdated, reconcile } from "./drafts";
import type { EntryMap } from "./live";
import { problemOf } from "./problem";

interface Props {
  namespace: string;
  entries: EntryMap;
  drafts: Drafts;
  rules?: Rules;
  /** The change that the edits go into. */
  change?: Change;
  /** Names the namespace, for a screen with several. */
  isNamed?: boolean;
  /** Whether a dialog is open, which shows its conflict itself. */
  isCovered?: boolean;
  onSaved: (result: Saved) => void;
  /** Reads the entries again, after somebody else was faster. */
  reload: () => void;
}

async function firstProblem(edits: Edit[], rules?: Rules): Promise<string | undefined> {
  for (const { key, after } of edits) {
    const problem = await problemOf(after, rules?.schemasOf(key) ?? []);
    if (problem) return `${key}: ${problem}`;
  }
}

export function Unsaved(props: Props): VNode {
  const { namespace, entries, drafts, rules, change, isNamed, isCovered } = props;
  const [isPreviewing, setPreviewing] = useState(false);
  useLayoutEffect(() => reconcile(drafts, entries), [entries, drafts.all]);
  const edits = [...drafts.unsaved.values()];
  const problem = useLoad(() => firstProblem(edits, rules), [drafts.unsaved, !rules]).data;
  const conflicts = [...drafts.all.values()].filter(({ key, before }) => isOutdated(before, entries.get(key)));
  const merged = edits.filter(({ isMerged }) => isMerged).map(({ key }) => key);
  const descendants = edits.length > 0 ? descendantsOf(namespace) : [];
  const preview = {
    namespace,
    edits,
    onChoose: (key: string, secret: boolean) => {
      const edit = drafts.unsaved.get(key);
      if (edit?.after) drafts.put([{ ...edit, after: { ...edit.after, secret } }]);
    },
    onClose: () => setPreviewing(false),
    onSaved: (result: Saved) => {
      setPreviewing(false);
      drafts.forget(edits);
      props.onSaved(result);
    },
    onConflict: () => {
      setPreviewing(false);
      toast("Somebody else was faster. Nothing was saved. Preview your edits again.");
      props.reload();
    },
  };
  const forgetSaved = (keys: Set<string>): void => drafts.forget(edits.filter(({ key }) => keys.has(key)));
  const title = `Preview the edits of ${namespace}`;
  const discard = (): void => {
    if (!confirm(`Discard ${count(edits.length, "edit")}?`)) return;
    drafts.forget(edits);
    if (!change) forgetUnsent(title);
  };
  const where = isNamed ? ` in ${namespace}` : "";
  return (
    <>
      {!isCovered && !isPreviewing && conflicts.length > 0 && <Conflicts edits={conflicts} {...{ entries, drafts }} />}
      {(edits.length > 0 || change) && (
        <div class="entries-bar row" role="region" aria-label={`Unsaved edits${where}`}>
          <div class="save-say">
            <strong>{count(edits.length, "unsaved edit") + where}</strong>
            <span class="muted" role="status">
              {problem && <span class="problem">{problem} </span>}
              {merged.length > 0 && `Merged with somebody else's edit: ${keysText(merged)}. `}
              {descendants.length > 0 && `Inherited by ${count(descendants.length, "namespace")}. `}
              {!drafts.areStored && "A reload would lose secrets and very large edits."}
            </span>
          </div>
          <Button whyNot={edits.length > 0 ? undefined : "Nothing is edited."} onClick={discard}>
            Discard all
          </Button>
          <Button
            kind="primary"
            shortcut="Control+Enter"
            whyNot={lacks("writer", namespace) ?? (conflicts.length > 0 ? "Resolve the conflicts first." : undefined)}
            onClick={() => setPreviewing(true)}
          >
            Preview
          </Button>
        </div>
      )}
      {isPreviewing &&
        (change ? (
          <Revise key={change.revision} change={change} {...preview} />
        ) : (
          <SaveEdits title={title} onPartlySaved={forgetSaved} {...preview} />
        ))}
    </>
  );
}
