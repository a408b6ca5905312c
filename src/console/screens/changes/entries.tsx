// The diff of a change.

import type { VNode } from "preact";
import type { Entry, Schemas } from "../../api/client";
import { replacing } from "../../api/secrets";
import { Diffs } from "../../save/diff";
import type { Content } from "../../save/edit";
import { Age, count } from "../../ui/layout";
import { Person } from "../../ui/person";
import type { Change } from "./steps";

const REACHED_SHOWN = 10;

/** An operation without labels keeps those of the entry, and a secret remains one. */
export function contentAfter(proposed?: Schemas["Proposed"], before?: Entry): Content | undefined {
  return proposed && replacing({ labels: before?.labels, ...proposed }, before);
}

/** The node derives `nested.joined` when it publishes a change. A diff must not show that label as removed. */
function withDerivedLabel(after?: Content, before?: Content): Content | undefined {
  const joined = before?.labels?.["nested.joined"];
  return after && joined ? { ...after, labels: { "nested.joined": joined, ...after.labels } } : after;
}

export function Entries({ change }: { change: Change }): VNode {
  const items = change.diff.map((item) => {
    const { namespace, key, base, live, stale, proposed, inherited, erased, reaches = [], reachesOthers } = item;
    const before = stale ? live : base;
    const named = reaches.slice(0, REACHED_SHOWN);
    const others = reaches.length - named.length + (reachesOthers ?? 0);
    const descendants = [...named, ...(others > 0 ? [count(others, "other namespace")] : [])];
    const note = (
      <>
        {stale && (
          <span class="problem">
            {live ? (
              <>
                Overwrites what <Person principal={live.updatedBy} /> wrote <Age time={live.updatedAt} />.{" "}
              </>
            ) : (
              "The entry was deleted since, or is too large to show. "
            )}
          </span>
        )}
        {inherited && (
          <span>
            {proposed ? "Overrides" : "Deletes the override, and then inherits"} the value of {inherited.from}.{" "}
          </span>
        )}
        {inherited?.secret && !erased?.includes("inherited") && proposed && !proposed.secret && (
          <span class="problem">That is a secret, and the new value is plain. </span>
        )}
        {erased && <span>A value was erased. </span>}
        {descendants.length > 0 && <span>Reaches {descendants.join(", ")}.</span>}
      </>
    );
    const written = contentAfter(proposed, before);
    const after = change.reverts ? written : withDerivedLabel(written, before ?? inherited);
    return { namespace, key, before: before ?? inherited, after: after ?? inherited, note };
  });
  const since = change.diff.filter(({ stale }) => stale);
  return (
    <>
      <Diffs items={items} />
      {since.length > 0 && (
        <>
          <h2>Written since it was proposed</h2>
          <Diffs
            items={since.map(({ namespace, key, base, live }) => ({ namespace, key, before: base, after: live }))}
          />
        </>
      )}
    </>
  );
}
