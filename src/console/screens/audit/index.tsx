import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { namespaceProblem, namespaces } from "../../api/namespaces";
import { useAbsenceWarning } from "../../ui/absent";
import { Below, NamespaceLinks } from "../../ui/below";
import { Field, NamespaceField } from "../../ui/controls";
import { Badge, count, Empty, Notice, Screen, type Tone } from "../../ui/layout";
import { Loaded } from "../../ui/load";
import { Person } from "../../ui/person";
import { isPhone } from "../../ui/phone";
import { go, link, linkWith, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { Chain } from "./chain";
import { detailOf, EventDialog } from "./event";
import { PERIODS, useFilter } from "./filter";
import { type AuditEvent, Progress, timeText, useLog } from "./log";
import "./style.css";

/** The search goes on until it has this many events, and as many again for each click. */
const STEP = 50;
const ACTIONS =
  "config config.set config.delete config.erase change change.approve change.withdraw change.reject change.publish change.revert change.abort change.no-rollout namespace key grant grant.set grant.delete policy quota hook keyring group member backup override".split(
    " ",
  );

function toneOf(action: AuditEvent["action"]): Tone | undefined {
  if (action === "change.no-rollout") return "warning";
  return /delete|revoke|failed|reject|abort/.test(action) ? "danger" : undefined;
}

function timeCell({ id, timestamp }: AuditEvent): VNode {
  return <a href={linkWith({ event: id })}>{timeText(timestamp)}</a>;
}

function actionCell({ action }: AuditEvent): VNode {
  return <Badge tone={toneOf(action)}>{action}</Badge>;
}

function detailCell(event: AuditEvent): VNode {
  if (event.override !== undefined)
    return (
      <>
        <Badge tone="warning">override</Badge> {event.override}
      </>
    );
  return <span class="muted">{detailOf(event)?.slice(0, 200) ?? <code>{event.newValue?.slice(0, 200)}</code>}</span>;
}

function phoneCell(event: AuditEvent): VNode {
  return (
    <>
      <div class="audit-when">
        {timeCell(event)} {actionCell(event)}
      </div>
      <div class="clip">
        <strong>
          <Person principal={event.actor} />
        </strong>
      </div>
      <div class="clip">
        <span>{event.namespace}</span> <code class="muted">{event.key}</code>
      </div>
    </>
  );
}

const COLUMNS: Column<AuditEvent>[] = [
  { title: "Time", width: "168px", cell: timeCell },
  { title: "Actor", width: "16%", cell: ({ actor }) => <Person principal={actor} /> },
  { title: "Action", width: "140px", cell: actionCell },
  { title: "Namespace", width: "13%", cell: ({ namespace }) => namespace },
  { title: "Key", cell: ({ key }) => <code>{key}</code> },
  { title: "Detail", cell: detailCell },
];
/** On a phone, an event has three lines. */
const PHONE_LAYOUT = { columns: [{ title: "Time, actor and namespace", cell: phoneCell }], height: 72 };

export function Audit(): VNode {
  const { params } = route.use();
  const bind = (name: string) => ({
    value: params.get(name) ?? "",
    onInput: (value: string) => go(linkWith({ [name]: value, event: null }), true),
  });
  // The URL has UTC, so that it means the same to a reader in another zone.
  const bindTime = (name: string) => ({
    type: "datetime-local" as const,
    value: bind(name).value && timeText(bind(name).value).slice(0, 16).replace(" ", "T"),
    onInput: (value: string) => go(linkWith({ [name]: new Date(value).toJSON(), period: null, event: null }), true),
  });
  const period = bind("period").value;
  const hasTimes = params.has("since") || params.has("until");
  // Only a new field loses a time that was typed in part.
  const [periodsChosen, setPeriodsChosen] = useState(0);
  const choosePeriod = (period: string): void => {
    setPeriodsChosen(periodsChosen + 1);
    go(linkWith({ period, since: null, until: null, event: null }), true);
  };
  const [namespace, mayReadAll] = [bind("ns").value.trim(), !lacks("admin")];
  const whyNot = namespace
    ? (namespaceProblem(namespace) ?? lacks("reader", namespace))
    : mayReadAll
      ? undefined
      : "The log of all namespaces requires the role admin.";
  const actions = [...new Set(["", ...ACTIONS, bind("action").value])];
  return (
    <Screen title="Audit log" subtitle="Every change, newest first. Each event contains the hash of the previous one.">
      <Chain />
      <div class="audit-filters" role="search" aria-label="Events">
        <NamespaceField label="Namespace" placeholder={mayReadAll ? "All" : undefined} {...bind("ns")} />
        <Field label="Actor" {...bind("actor")} />
        <Field label="Action" options={actions.map((it) => [it, it || "All"])} {...bind("action")} />
        <Field label="Key" {...bind("key")} />
        <Field
          label="Period"
          options={[["", hasTimes ? "Custom" : "Any time"], ...PERIODS]}
          value={period}
          onInput={choosePeriod}
        />
        <Field key={`since ${periodsChosen}`} label="Since" {...bindTime("since")} />
        <Field key={`until ${periodsChosen}`} label="Until" {...bindTime("until")} />
      </div>
      {whyNot ? (
        <Empty title="Choose a namespace">
          {whyNot}
          {namespace ? (
            <Below namespace={namespace} />
          ) : (
            <a href={link("start")}>Show recent changes in all that you may read</a>
          )}
        </Empty>
      ) : (
        <Events namespace={namespace} params={params} />
      )}
    </Screen>
  );
}

function Events({ namespace, params }: { namespace: string; params: URLSearchParams }): VNode {
  const [filter, id] = [useFilter(params), params.get("event")];
  const layout = isPhone.use() ? PHONE_LAYOUT : { columns: COLUMNS };
  const isFiltered = Object.values(filter).some(Boolean);
  const log = useLog(
    namespace,
    { ...filter, effective: namespace ? true : undefined },
    (events, round) => events.length >= STEP * round && (!id || events.some((it) => it.id === id)),
  );
  const parents = namespaces.use()?.find(({ path }) => path === namespace)?.parents ?? [];
  const absence = useAbsenceWarning(namespace);
  const isMissing = Boolean(id && log.data?.cursor && !log.data.events.some((it) => it.id === id));
  useEffect(() => void (isMissing && log.more()), [id]);
  return (
    <Loaded of={log}>
      {({ events, cursor }) => {
        const [opened, hasMore] = [events.find((event) => event.id === id), Boolean(cursor)];
        return (
          <>
            {id && !opened && !log.busy && (
              <Notice tone="warning">Event {id} is not among the events that were read.</Notice>
            )}
            {isFiltered && (
              <p>
                <a href={link("audit", { ns: namespace })}>Clear the filters</a>
              </p>
            )}
            {absence && events.length === 0 && <Notice tone="warning">{absence}</Notice>}
            {parents.length > 0 && (
              <p class="muted">
                This includes the events that have changed what {namespace} inherits. For older and other events of its
                parents, see <NamespaceLinks paths={parents} />.
              </p>
            )}
            <Below namespace={namespace} />
            {events.length > 0 ? (
              <Table label="Events" {...layout} rows={events} keyOf={(it) => it.id} />
            ) : (
              <Empty title={log.busy ? "Searching…" : "No events"}>{hasMore && "Older events may match."}</Empty>
            )}
            <Progress
              log={log}
              found={count(events.length, isFiltered ? "matching event" : "event")}
              hasMore={hasMore}
            />
            {opened && <EventDialog event={opened} onClose={() => go(linkWith({ event: null }))} />}
          </>
        );
      }}
    </Loaded>
  );
}
