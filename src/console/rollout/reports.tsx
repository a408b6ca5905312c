// What a list of instances amounts to.

import type { VNode } from "preact";
import type { Instance } from "../api/instances";
import { count, Notice, type Tone } from "../ui/layout";
import "./style.css";

const REJECTIONS_MAX = 3;
const NAMES_MAX = 3;
const KEYS_MAX = 20;

/** The states of instances and canaries. Those that need attention are first. */
export const TONES = {
  rejected: "danger",
  crashed: "danger",
  vanished: "danger",
  restarted: "danger",
  "with failed requests": "danger",
  silent: "warning",
  "in need of a restart": "warning",
  outdated: "warning",
  baking: undefined,
  current: "success",
  healthy: "success",
  left: undefined,
  unaffected: undefined,
} satisfies Record<string, Tone | undefined>;

type State = keyof typeof TONES;
const STATES = Object.keys(TONES) as State[];

/** Only the canaries of a rolling change are baking or healthy. A fate outlasts their later reports. */
export function stateOf({ status, healthy, fate, failsRequests, needsRestart }: Instance): State {
  const known = STATES.find((state) => state === (fate === "failed-requests" ? "with failed requests" : fate));
  if (known) return known;
  if (failsRequests && status === "current") return "with failed requests";
  if (needsRestart && status === "outdated") return "in need of a restart";
  return healthy ? "healthy" : healthy === false && status === "current" ? "baking" : status;
}

export function worstFirst(items: Instance[]): Instance[] {
  return STATES.flatMap((state) => items.filter((it) => stateOf(it) === state));
}

/** How many instances have each state, the best first. */
export function sharesOf(items: Instance[]): { state: State; size: number }[] {
  return STATES.map((state) => ({ state, size: items.filter((it) => stateOf(it) === state).length }))
    .filter(({ size }) => size > 0)
    .reverse();
}

/** A bar with the share of each state. */
export function Tally({ items }: { items: Instance[] }): VNode {
  const parts = sharesOf(items);
  return (
    <div class="rollout-tally">
      <div>
        {parts.map(({ state, size }) => (
          <span key={state} data-state={state} style={{ flexGrow: size }} />
        ))}
      </div>
      <p class="row" role="status">
        {parts.map(({ state, size }) => (
          <span data-state={state}>{count(size, state, state)}</span>
        ))}
      </p>
    </div>
  );
}

/** Who rejected what. Instances with the same key and error share a notice. */
export function Rejections({ items }: { items: Instance[] }): VNode {
  const groups = new Map<string, { key?: string; error?: string; names: string[] }>();
  for (const { name, rejected } of items) {
    if (!rejected) continue;
    const id = JSON.stringify([rejected.key, rejected.error]);
    if (!groups.has(id)) groups.set(id, { ...rejected, names: [] });
    groups.get(id)?.names.push(name);
  }
  const largest = [...groups.values()].sort((a, b) => b.names.length - a.names.length).slice(0, REJECTIONS_MAX);
  return (
    <>
      {largest.map(({ key, error, names }) => (
        <div class="rollout-rejection">
          <p>
            {names.slice(0, NAMES_MAX).map((name, at) => [at > 0 && ", ", <bdi>{name}</bdi>])}
            {names.length > NAMES_MAX && ` and ${count(names.length - NAMES_MAX, "other")}`} rejected{" "}
            {key ? <code>{key}</code> : "the values"}
          </p>
          {error && <p class="mono">{error}</p>}
        </div>
      ))}
      {groups.size > REJECTIONS_MAX && <p class="muted">And {count(groups.size - REJECTIONS_MAX, "other error")}.</p>}
    </>
  );
}

/** Who runs which keys only after a restart. */
export function Restarts({ items }: { items: Instance[] }): VNode | null {
  const waiting = items.filter(({ needsRestart }) => needsRestart);
  if (waiting.length === 0) return null;
  const keys = [...new Set(waiting.flatMap(({ needsRestart }) => needsRestart ?? []))].sort();
  return (
    <Notice tone="warning">
      <p>
        Restart {waiting.slice(0, NAMES_MAX).map(({ name }, at) => [at > 0 && ", ", <bdi>{name}</bdi>])}
        {waiting.length > NAMES_MAX && ` and ${count(waiting.length - NAMES_MAX, "other")}`} to run{" "}
        {keys.slice(0, KEYS_MAX).map((key, at) => [at > 0 && ", ", <code>{key}</code>])}
        {keys.length > KEYS_MAX && ` and ${count(keys.length - KEYS_MAX, "other key")}`}
      </p>
    </Notice>
  );
}

export function Unreachable({ nodes }: { nodes: number[] }): VNode | null {
  if (nodes.length === 0) return null;
  return (
    <Notice tone="warning">
      {nodes.length > 1 ? `Nodes ${nodes.join(", ")} do` : `Node ${nodes.join()} does`} not respond. Instances that
      report there are missing or silent until they move to another node.
    </Notice>
  );
}
