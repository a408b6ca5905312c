// What an edit has changed in a draft, for a reviewer who knows the earlier version.

import type { VNode } from "preact";
import { type DiffItem, Diffs } from "../../save/diff";
import { Age } from "../../ui/layout";
import { contentAfter } from "./entries";
import type { Change } from "./steps";

type Earlier = NonNullable<Change["edited"]>["entries"][number];

/** Compares what the two versions would publish. A text describes an entry that has no two sides to show. */
function itemOf({ namespace, key, was, proposed }: Earlier, { diff }: Change): DiffItem | string {
  const now = diff.find((it) => it.namespace === namespace && it.key === key);
  if (!now) return `is no longer ${was === "delete" ? "deleted" : "set"} by this change.`;
  const after = contentAfter(now.proposed, now.base);
  if (was === "set" && !proposed) {
    if (!after) return "is now deleted instead of set.";
    return after.secret ? "was set again. The value is a secret." : "was edited. Its earlier value is not kept.";
  }
  const before = was === "absent" ? (now.base ?? now.inherited) : contentAfter(proposed, now.base);
  const note = { absent: "New in this change.", delete: "The earlier version deleted it.", set: undefined }[was];
  return { namespace, key, before, after, note };
}

export function Edited({ change }: { change: Change }): VNode | null {
  if (!change.edited) return null;
  const { by, timestamp, entries } = change.edited;
  const all = entries.map((earlier) => ({ ...earlier, item: itemOf(earlier, change) }));
  const items = all.flatMap(({ item }) => (typeof item === "string" ? [] : [item]));
  return (
    <>
      <section class="changes-edited stack" aria-label="What the edit changed">
        <div>
          <h2>
            {by} edited it <Age time={timestamp} />
          </h2>
          <p class="muted">Compared with the version that was last reviewed, or else the first one.</p>
        </div>
        {entries.length === 0 && (
          <p>The entries below are the same. Its reason, times, stages, base or namespaces may differ.</p>
        )}
        {items.length > 0 && <Diffs items={items} />}
        {all.map(
          ({ namespace, key, item }) =>
            typeof item === "string" && (
              <p>
                <code>
                  {namespace}/{key}
                </code>{" "}
                {item}
              </p>
            ),
        )}
      </section>
      <h2>The whole change</h2>
    </>
  );
}
