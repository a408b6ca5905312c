// The steps of a plan, as applications will see them.

import type { VNode } from "preact";
import { descendantsOf } from "../api/environments";
import { count, Notice } from "../ui/layout";
import { messageOf } from "../ui/load";
import { type DiffItem, Diffs } from "./diff";
import { keysText, Notes, Offer, warningsByKey } from "./notes";
import { leftBehindText, overridesLeftBehind } from "./overrides";
import type { Planning, Step } from "./plan";

/** Steps with warnings or a choice come first, because a long list shows only its start. */
export function Steps({ of, showsNamespaces }: { of: Planning; showsNamespaces?: boolean }): VNode | null {
  if (!of.shown) return null;
  const { steps, suspects, offers } = of.shown;
  const { byKey, others } = warningsByKey(of.shown);
  const leftBehind = overridesLeftBehind(steps);
  const itemOf = (step: Step): DiffItem => {
    const { key, before, after, deletes, reaches = [] } = step;
    const notes = (byKey.get(key) ?? []).filter(({ namespace }) => !namespace || namespace === step.namespace);
    const overriders = leftBehind.get(step);
    if (overriders) notes.push({ kind: "renamed-override", message: leftBehindText(overriders) });
    const isOffered = suspects.has(key) || (offers.has(key) && of.choices.has(key));
    const footer = (notes.length > 0 || isOffered) && (
      <>
        {notes.map(({ message }) => (
          <Notice tone="warning">{messageOf(message)}</Notice>
        ))}
        {isOffered && <Offer name={key} of={of} />}
      </>
    );
    const note = (
      <>
        {before?.from && <span>Overrides the entry of {before.from}.</span>}
        {after?.from && <span>Inherits the entry of {after.from} again.</span>}
        {reaches.length > 0 && <span>Reaches {keysText(reaches)}.</span>}
      </>
    );
    return { namespace: showsNamespaces ? step.namespace : undefined, key, before, after, deletes, note, footer };
  };
  const items = steps.map(itemOf).sort((a, b) => Number(!a.footer) - Number(!b.footer) || (a.key < b.key ? -1 : 1));
  return (
    <>
      <Reach steps={steps} />
      <Notes tone="warning" notes={others} />
      <Diffs items={items} />
    </>
  );
}

/** A plan may cut a list of namespaces that is this long. */
const REACHES_MIN = 10;

/** Shows nothing unless the namespace is a parent. */
function Reach({ steps }: { steps: Step[] }): VNode | null {
  const reached = new Set(steps.flatMap(({ reaches = [] }) => reaches));
  const written = new Set(steps.map(({ namespace }) => namespace));
  const descendants = new Set([...written].flatMap(descendantsOf));
  const spared = [...descendants].filter((it) => !reached.has(it) && !written.has(it));
  if (reached.size + spared.length === 0) return null;
  const mayBeCut = spared.length > 0 && reached.size >= REACHES_MIN;
  return (
    <Notice tone="accent">
      {reached.size > 0 &&
        `This also changes ${mayBeCut ? "at least " : ""}${count(reached.size, "inheriting namespace")}: ${keysText([...reached].sort())}. `}
      {spared.length > 0 && !mayBeCut && `Other entries take precedence in ${keysText(spared)}.`}
    </Notice>
  );
}
