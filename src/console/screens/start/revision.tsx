// One write: its author, its reason, a short diff, and the button that takes it back.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { visible } from "../../save/diff";
import { Button } from "../../ui/controls";
import { Age, Badge, count } from "../../ui/layout";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import { useTitle } from "../changes/title";
import { type RevertTarget, whyNotRevert } from "../history/revert";
import type { Revision, Write } from "./feed";

type Diff = Schemas["RecentDiff"];
export type OnRevert = (target: RevertTarget) => void;

const NAMESPACES_SHOWN = 3;
const ACTIONS: Record<string, string> = {
  "config.set": "changed",
  "config.delete": "deleted",
  "config.erase": "old values erased",
  "namespace.set": "namespace saved",
  "namespace.delete": "namespace deleted",
  "policy.set": "policy saved",
  "policy.delete": "policy deleted",
  "quota.set": "quota saved",
  "quota.delete": "quota deleted",
};

interface Props {
  write: Write;
  /** Whether the row stands for one revision of its series. */
  isPart?: boolean;
  /** Without it, the row has no button. */
  onRevert?: OnRevert;
}

export function WriteRow({ write, isPart, onRevert }: Props): VNode {
  const [newest, ...earlier] = write;
  const { revision, actor, author = actor, change, override, series, diffs } = newest;
  const reverts = write.every((it) => it.reverts) && write.map((it) => it.reverts).join(", ");
  const namespaces = [...new Set(write.flatMap((it) => it.namespaces))];
  const others = write.reduce((sum, it) => sum + it.count, 0) - diffs.length;
  const title = useTitle(newest.reason, namespaces[0]);
  return (
    <article class="recent-write">
      <div class="recent-about">
        <Places namespaces={namespaces} of={newest} />{" "}
        <span class="muted">
          <Person principal={author} /> · <Age time={newest.timestamp} /> · <code>{revision}</code>
          {reverts && ` · reverts ${reverts}`}
        </span>
        {change && (
          <div class="clip" title={title}>
            <a href={link("changes", { id: change })}>{title || `Change ${change}`}</a>
          </div>
        )}
        {override !== undefined && (
          <div>
            <Badge tone="warning">override</Badge> {override}
          </div>
        )}
      </div>
      {onRevert && (
        <Button
          kind="quiet"
          icon="undo"
          whyNot={whyIrreversible(newest) ?? whyNotRevert(namespaces)}
          onClick={() => onRevert({ revisions: [revision], includesSeries: series !== undefined && !isPart })}
        >
          Revert
        </Button>
      )}
      <div class="recent-diffs">
        {diffs.map((diff) => (
          <ShortDiff diff={diff} showsNamespace={namespaces.length > 1} />
        ))}
        {others > 0 && <div class="muted">and {count(others, "more", "more")}</div>}
        {earlier.length > 0 && <Parts write={write} onRevert={onRevert} />}
      </div>
    </article>
  );
}

function writesEntry({ action }: Diff): boolean {
  return action === "config.set" || action === "config.delete";
}

function whyIrreversible({ revertible, diffs }: Revision): string | undefined {
  if (revertible) return undefined;
  return diffs.some(writesEntry)
    ? "The history no longer has the earlier values."
    : "Only writes of entries can be reverted.";
}

/** Each namespace links to the whole diff in its history. */
function Places({ namespaces, of }: { namespaces: string[]; of: Revision }): VNode {
  const linkTo = (ns: string): string =>
    of.diffs.some(writesEntry) ? link("history", { ns, at: of.revision }) : link("audit", { ns });
  return (
    <strong>
      {namespaces.slice(0, NAMESPACES_SHOWN).map((namespace, index) => (
        <>
          {index > 0 && ", "}
          {lacks("reader", namespace) ? namespace : <a href={linkTo(namespace)}>{namespace}</a>}
        </>
      ))}
      {namespaces.length > NAMESPACES_SHOWN && ` and ${count(namespaces.length - NAMESPACES_SHOWN, "other")}`}
    </strong>
  );
}

function ShortDiff({ diff, showsNamespace }: { diff: Diff; showsNamespace: boolean }): VNode {
  const { action, namespace, key, created, secret, old, detail } = diff;
  const name = [showsNamespace && namespace, key].filter(Boolean).join("/");
  const hasBoth = old !== undefined && diff.new !== undefined;
  const verb = created && action === "config.set" ? "added" : (ACTIONS[action] ?? action);
  const layer = created ? "overrides the inherited value" : action === "config.delete" && "inherited again";
  if (hasBoth && old === diff.new && !layer)
    return (
      <div>
        <code>{name}</code> <span class="muted">{detail ?? "saved with the same value"}</span>
      </div>
    );
  return (
    <div>
      {name && <code>{name}</code>} {!hasBoth && <span class="muted">{secret ? `secret ${verb}` : verb} </span>}
      {old !== undefined && <del class="mono">{visible(old) || <i>empty</i>}</del>}
      {hasBoth && <span class="muted"> → </span>}
      {diff.new !== undefined && <ins class="mono">{visible(diff.new) || <i>empty</i>}</ins>}
      {hasBoth && layer && <span class="muted"> · {layer}</span>}
      {detail && <span class="muted">· {detail}</span>}
    </div>
  );
}

/** The revisions of a series, each with its own button. */
function Parts({ write, onRevert }: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="muted">Written in {write.length} revisions</summary>
      {isOpen && write.map((part) => <WriteRow key={part.revision} write={[part]} isPart onRevert={onRevert} />)}
    </details>
  );
}
