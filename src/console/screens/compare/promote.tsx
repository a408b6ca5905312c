import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { SaveDialog } from "../../save/dialog";
import { Checkbox } from "../../ui/controls";

export interface Selection {
  keys: string[];
  /** The secrets that were selected by themselves. */
  secrets: string[];
  /** Whether only the target stores one of the keys. */
  hasExtra: boolean;
}

interface Props {
  from: string;
  to: string;
  selection: Selection;
  onClose: () => void;
  onSaved: (result: { change?: string }) => void;
  onConflict: () => void;
}

export function Promote({ from, to, selection: { keys, secrets, hasExtra }, ...handlers }: Props): VNode {
  const [prune, setPrune] = useState(false);
  const wanted = useMemo(() => ({ namespace: to, promote: { from, keys, secrets, prune } }), [prune]);
  const options = (): VNode | false =>
    hasExtra && (
      <Checkbox label={`Delete the selected entries that only ${to} stores`} checked={prune} onInput={setPrune} />
    );
  return <SaveDialog title={`Promote ${from} to ${to}`} wanted={wanted} options={options} {...handlers} />;
}
