import type { VNode } from "preact";
import { Button } from "../../ui/controls";
import { Age, Badge } from "../../ui/layout";
import { Person } from "../../ui/person";
import { go, link, linkWith } from "../../ui/route";
import type { AuditEvent } from "../audit/log";
import { useReason } from "../changes/title";
import { indexOf, isRevision } from "./moment";
import { whyNotRevert } from "./revert";

/** The events of one revision. They share all but action, key and values. */
export type Revision = [AuditEvent, ...AuditEvent[]];

const KEYS_SHOWN = 3;

function setsParents({ action, detail }: AuditEvent): boolean {
  return action === "namespace.set" && detail !== undefined;
}

/**
 * Groups the writes of entries and parents. The node also finds the keys that only contain `key`. With `hasOlder`, the
 * last revision may continue on the next page and is left out.
 */
export function revisionsOf(events: AuditEvent[], key: string, hasOlder: boolean): Revision[] {
  const revisions = new Map<string, Revision>();
  for (const event of events) {
    if (!(event.action.startsWith("config.") || setsParents(event)) || (key && event.key !== key)) continue;
    const others = revisions.get(event.revision);
    if (others) others.unshift(event);
    else revisions.set(event.revision, [event]);
  }
  if (hasOlder && !key) revisions.delete(events.at(-1)?.revision ?? "");
  return [...revisions.values()];
}

interface Props {
  namespace: string;
  revisions: Revision[];
  at: string;
  to: string;
  /** Whether the rows show only one of the keys of their revisions. */
  isOfOneKey: boolean;
  onRevert: (revision: string) => void;
}

export function Timeline({ namespace, revisions, at, to, isOfOneKey, onRevert }: Props): VNode {
  const compare = ({ revision, timestamp }: AuditEvent): void => {
    const isOlder = isRevision(at) ? indexOf(revision) < indexOf(at) : Date.parse(timestamp) < Date.parse(at);
    go(linkWith({ view: "compare", at: isOlder ? revision : at, to: isOlder ? at : revision }));
  };
  return (
    <ol class="history-timeline" aria-label="Revisions">
      {revisions.map((events) => {
        const [{ revision, actor, timestamp, change, override }] = events;
        const sources = [...new Set(events.map((it) => it.namespace))].filter((it) => it !== namespace);
        const isCurrent = revision === at || revision === to;
        return (
          <li key={revision} class={isCurrent ? "selected" : undefined}>
            <div class="grow">
              {change && <Reason event={events[0]} />}
              <a class="history-select" href={linkWith({ at: revision, to: null })} aria-current={isCurrent}>
                <strong class={change ? "clip history-actor" : "clip"}>
                  <Person principal={actor} />
                </strong>{" "}
                <span class="grow muted">
                  <Age time={timestamp} />
                </span>{" "}
                <code class="clip muted">{revision}</code>
              </a>
              <div class="history-keys">
                <code class="clip">
                  {events.slice(0, KEYS_SHOWN).map(({ key, action, detail }, index) => (
                    <>
                      {index > 0 && ", "}
                      {action === "config.delete" ? <del title="Deleted">{key}</del> : (key ?? detail)}
                      {action === "config.erase" && " (old values erased)"}
                    </>
                  ))}
                </code>
                {events.length > KEYS_SHOWN && <Badge>+{events.length - KEYS_SHOWN}</Badge>}
              </div>
              {sources.length > 0 && (
                <div class="clip">
                  <Badge>inherited</Badge> <span class="muted">from {sources.join(", ")}</span>
                </div>
              )}
              {override !== undefined && (
                <div class="clip">
                  <Badge tone="warning">override</Badge> {override}
                </div>
              )}
            </div>
            <div class="history-actions">
              <Button
                kind="quiet"
                label={isOfOneKey ? `Revert all keys of ${revision}` : `Revert ${revision}`}
                whyNot={whyNotRevert(events.flatMap((it) => it.namespace ?? []))}
                onClick={() => onRevert(revision)}
              >
                {isOfOneKey ? "Revert all keys" : "Revert"}
              </Button>
              {revision !== at && (
                <Button
                  kind="quiet"
                  icon="compare"
                  label={`Compare with ${revision}`}
                  onClick={() => compare(events[0])}
                />
              )}
            </div>
          </li>
        );
      })}
    </ol>
  );
}

function Reason({ event }: { event: AuditEvent }): VNode {
  const title = useReason(event) || `Change ${event.change}`;
  return (
    <div class="history-keys">
      <strong class="clip grow" title={title}>
        {title}
      </strong>
      <a class="history-change" href={link("changes", { id: event.change })} aria-label={`Review: ${title}`}>
        Review
      </a>
    </div>
  );
}
