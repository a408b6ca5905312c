import type { ComponentChildren, VNode } from "preact";
import { TextDiff } from "../../save/diff";
import { Dialog } from "../../ui/dialog";
import { Code, Notice } from "../../ui/layout";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import { type AuditEvent, timeText } from "./log";

/** The detail of `change.no-rollout` is only the reason of the change. */
export function detailOf({ action, detail }: AuditEvent): string | undefined {
  return action === "change.no-rollout" ? `its stages were skipped${detail ? `: ${detail}` : ""}` : detail;
}

/** A digest against which a guess at a secret could be tested needs the right to secrets. */
function isWithheld(digest?: string): boolean {
  return digest?.startsWith("withheld") ?? false;
}

export function EventDialog({ event, onClose }: { event: AuditEvent; onClose: () => void }): VNode {
  const { namespace: ns, key, revision, change } = event;
  const isEntry = event.action.startsWith("config.");
  const code = (text?: string): ComponentChildren => text && <code>{text}</code>;
  const digest = (text?: string): ComponentChildren => (isWithheld(text) ? "Needs the right to secrets" : code(text));
  const facts: [string, ComponentChildren][] = [
    [
      "Time",
      <>
        {timeText(event.timestamp)} <code class="muted">{event.timestamp}</code>
      </>,
    ],
    ["Actor", <Person principal={event.actor} />],
    ["Namespace", ns],
    ["Key", code(key)],
    ["Revision", isEntry ? <a href={link("history", { ns, at: revision })}>{revision}</a> : revision],
    ["Change", change && <a href={link("changes", { id: change })}>{change}</a>],
    ["Series", code(event.series)],
    ["Detail", detailOf(event)],
    ["Request ID", code(event.requestId)],
    ["Old digest", digest(event.oldDigest)],
    ["New digest", digest(event.newDigest)],
    ["Hash", code(event.hash)],
    ["Previous hash", code(event.previousHash)],
  ];
  return (
    <Dialog wide title={`Event ${event.id}: ${event.action}`} onClose={onClose}>
      {event.override !== undefined && <Notice tone="warning">Written without approvals: {event.override}</Notice>}
      {isEntry && <Values event={event} />}
      <dl class="audit-facts">
        {facts.map(
          ([name, value]) =>
            value && (
              <>
                <dt class="muted">{name}</dt>
                <dd class="text">{value}</dd>
              </>
            ),
        )}
      </dl>
    </Dialog>
  );
}

function Values({ event: { oldValue, newValue, oldDigest, newDigest } }: { event: AuditEvent }): VNode {
  const sides = [
    ["old", oldValue, oldDigest],
    ["new", newValue, newDigest],
  ];
  // A diff would show an absent value as empty.
  const absent = sides.filter(([, value, digest]) => digest && value === undefined).map(([side]) => side);
  const known = newValue ?? oldValue;
  if (absent.length === 0 && oldValue !== newValue) return <TextDiff before={oldValue} after={newValue} />;
  return (
    <>
      <Notice>
        {absent.length > 0
          ? `The log omits the ${absent.join(" and the ")} value. It omits secrets, their past unless you may read them, and values that were compacted.`
          : `The value is unchanged.${oldDigest === newDigest ? "" : " The type or the labels have changed."}`}
      </Notice>
      {known && <Code text={known} />}
    </>
  );
}
