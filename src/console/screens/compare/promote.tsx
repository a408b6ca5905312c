import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { inOrder, stagesOf } from "../../api/environments";
import { SaveDialog } from "../../save/dialog";
import { Checkbox } from "../../ui/controls";
import { Notice } from "../../ui/layout";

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

/** By default, a promotion goes from the first environment to the next. The last one has no default target. */
export function directionOf(names: string[], params: URLSearchParams): { from: string; to: string } {
  const [ordered, stage] = [inOrder(names), stagesOf(names)];
  const named = (param: string): string | undefined => names.find((it) => it === params.get(param));
  const from = named("from") ?? ordered.slice(0, -1).find((it) => stage(it) > 0) ?? ordered[0] ?? "";
  const to = [named("to"), ordered[ordered.indexOf(from) + 1]].find((it) => it && it !== from) ?? "";
  return { from, to };
}

export function Promote({ from, to, selection: { keys, secrets, hasExtra }, ...handlers }: Props): VNode {
  const [prune, setPrune] = useState(false);
  const wanted = useMemo(() => ({ namespace: to, promote: { from, keys, secrets, prune } }), [prune]);
  const stage = stagesOf([from, to]);
  const options = (): VNode => (
    <>
      {stage(to) < stage(from) && (
        <Notice tone="warning">Promotions usually go the other way. This one overwrites {to}.</Notice>
      )}
      {hasExtra && (
        <Checkbox label={`Delete the selected entries that only ${to} stores`} checked={prune} onInput={setPrune} />
      )}
    </>
  );
  return <SaveDialog title={`Promote ${from} to ${to}`} wanted={wanted} options={options} {...handlers} />;
}
