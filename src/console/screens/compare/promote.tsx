import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { SaveDialog } from "../../save/dialog";
import type { Edit } from "../../save/edit";
import { Button, Checkbox } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { count } from "../../ui/layout";
import { Failure, useAction } from "../../ui/load";
import { type Candidate, editsOf, planOf, stored } from "./plan";

const KEYS_SHOWN_MAX = 20;

interface Props {
  from: string;
  to: string;
  candidates: Candidate[];
  onClose: () => void;
  onSaved: (result: { change?: string }) => void;
  onConflict: () => void;
}

/** Says what a promotion skips, and then shows its diff. */
export function Promote({ from, to, candidates, ...handlers }: Props): VNode | null {
  const [prune, setPrune] = useState(false);
  const [edits, setEdits] = useState<Edit[]>();
  const { run, busy, error } = useAction();
  const { steps, skipped } = useMemo(() => planOf(candidates, from, prune), [candidates, prune]);
  const review = (): void => run(async () => setEdits(await editsOf(steps, to)));
  const secrets = steps.filter(({ source, target }) => source && (source.secret || target?.secret)).length;
  const [isPlain] = useState(skipped.size === 0 && secrets === 0);
  useEffect(() => void (isPlain && review()), []);
  const title = `Promote ${from} to ${to}`;
  if (edits) return <SaveDialog title={title} edits={edits} {...handlers} />;
  if (isPlain) return null;
  const extra = candidates.filter(({ source, target }) => !stored(source) && stored(target)).length;
  const deletes = steps.filter(({ source }) => !source).length;
  const actions = (
    <>
      <Button onClick={handlers.onClose}>Cancel</Button>
      <Button submit kind="primary" busy={busy} whyNot={steps.length === 0 ? "All keys are skipped." : undefined}>
        Show the diff
      </Button>
    </>
  );
  return (
    <Dialog title={title} actions={actions} onClose={handlers.onClose} onSubmit={review}>
      <Failure error={error} />
      <p>
        This copies {count(steps.length - deletes, "entry", "entries")}
        {secrets > 0 && `, including ${count(secrets, "secret")}`}
        {deletes > 0 && `, and deletes ${deletes}`}.
      </p>
      {skipped.size > 0 && (
        <section class="card stack" aria-label="Skipped">
          <h3>Skipped</h3>
          {[...skipped].map(([why, keys]) => (
            <p>
              <span class="muted">{why}:</span> <code>{keys.slice(0, KEYS_SHOWN_MAX).join(", ")}</code>
              {keys.length > KEYS_SHOWN_MAX && ` and ${count(keys.length - KEYS_SHOWN_MAX, "other")}`}
            </p>
          ))}
        </section>
      )}
      {extra > 0 && (
        <Checkbox label={`Delete the selected entries that only ${to} stores`} checked={prune} onInput={setPrune} />
      )}
    </Dialog>
  );
}
