// What the canaries of a change report.

import type { VNode } from "preact";
import { idOf, type Instance, useInstances } from "../../../api/instances";
import { Rejections, Restarts, stateOf, Tally, Unreachable, worstFirst } from "../../../rollout/reports";
import { count } from "../../../ui/layout";
import { Failure } from "../../../ui/load";
import { link } from "../../../ui/route";

const TILES_MAX = 24;

export function Canaries({ id }: { id: string }): VNode {
  const { data, error, reload } = useInstances(`changes/${id}/instances`);
  const { items = [], unreachable = [] } = data ?? {};
  return (
    <>
      <Failure error={error} retry={reload} />
      <Unreachable nodes={unreachable} />
      <Rejections items={items} />
      <Restarts items={items.filter(({ fate }) => !fate)} />
      <Tiles items={items} />
    </>
  );
}

function Tiles({ items }: { items: Instance[] }): VNode {
  // If all fit, each keeps its place while its state changes.
  const shown = items.length > TILES_MAX ? worstFirst(items).slice(0, TILES_MAX) : items;
  return (
    <>
      {items.length > 0 && (
        <>
          <Tally items={items} />
          <ul class="rollout-canaries" aria-label="Canaries">
            {shown.map((canary) => (
              <Tile key={idOf(canary)} canary={canary} />
            ))}
          </ul>
        </>
      )}
      {items.length > TILES_MAX && (
        <p class="muted">
          And {count(items.length - TILES_MAX, "more", "more")}. Those that need attention are listed first.
        </p>
      )}
    </>
  );
}

function Tile({ canary }: { canary: Instance }): VNode {
  const { namespace: ns, name, principal } = canary;
  return (
    <li data-state={stateOf(canary)}>
      <a class="grow clip" title={`${name} in ${ns}`} href={link("instances", { ns, name, principal })}>
        {name}
      </a>
      <small class="muted">{stateOf(canary)}</small>
    </li>
  );
}

/** The canaries that have dropped out of an aborted rollout, with their errors as long as the nodes have those reports. */
export function Culprits({ id, rollout }: { id: string; rollout?: string }): VNode {
  const { data, error, reload } = useInstances(`changes/${id}/instances`, 10_000);
  return (
    <>
      <Failure error={error} retry={reload} />
      <Unreachable nodes={data?.unreachable ?? []} />
      <Rejections items={data?.items.filter(({ rejected }) => rejected?.rollout === rollout) ?? []} />
      <Tiles items={data?.items.filter(({ fate }) => fate) ?? []} />
    </>
  );
}
