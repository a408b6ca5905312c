// What goes on in a namespace: its open changes, and its instances.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { pathOf } from "../../api/client";
import { descendantsOf } from "../../api/environments";
import { useInstances } from "../../api/instances";
import { sharesOf, TONES } from "../../rollout/reports";
import { Button } from "../../ui/controls";
import { Badge, count } from "../../ui/layout";
import { link } from "../../ui/route";
import { Items } from "../changes/items";
import type { Change } from "../changes/steps";
import { allOpen } from "../changes/waiting";
import "./style.css";

const CHANGES_SHOWN = 3;
const INSTANCES_EVERY_MS = 5000;

/** A hook: the open changes that write the namespace, or an entry that it inherits. */
export function useChangesOf(namespace: string): Change[] {
  const open = allOpen.use();
  // Of many descendants, the node names only some.
  const wide = new Set(open.flatMap(({ diff }) => diff.filter((it) => it.reachesOthers).map((it) => it.namespace)));
  const sources = [namespace, ...[...wide].filter((it) => descendantsOf(it).includes(namespace))];
  return open.filter(({ diff }) =>
    diff.some((it) => sources.includes(it.namespace) || it.reaches?.includes(namespace)),
  );
}

/** Shows nothing for a namespace without open changes and instances. */
export function Activity({ namespace }: { namespace: string }): VNode | null {
  const changes = useChangesOf(namespace);
  const { data, staleSince } = useInstances(pathOf("instances", namespace), INSTANCES_EVERY_MS);
  const { items: instances = [], unreachable = [] } = data ?? {};
  const [showsAll, setShowsAll] = useState(false);
  if (changes.length + instances.length === 0) return null;
  return (
    <section class="activity stack" aria-label="Activity">
      {changes.length > 0 && (
        <Items label="Open changes" changes={showsAll ? changes : changes.slice(0, CHANGES_SHOWN)} />
      )}
      <div class="row">
        {instances.length > 0 && (
          <a href={link("instances", { ns: namespace })}>{count(instances.length, "instance")}</a>
        )}
        {staleSince ? (
          <Badge tone="warning">out of date</Badge>
        ) : (
          sharesOf(instances).map(({ state, size }) => <Badge tone={TONES[state]}>{count(size, state, state)}</Badge>)
        )}
        {unreachable.length > 0 && <span class="muted">Without the instances of node {unreachable.join(", ")}</span>}
        {changes.length > CHANGES_SHOWN && (
          <Button kind="quiet" onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? "Show fewer" : `Show all ${changes.length} open changes`}
          </Button>
        )}
      </div>
    </section>
  );
}
