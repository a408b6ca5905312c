import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { Below } from "../../ui/below";
import { Button } from "../../ui/controls";
import { count, Empty, NamespaceTabs, Notice, Screen, Tabs } from "../../ui/layout";
import { Loaded } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link, linkWith, route } from "../../ui/route";
import { Progress, timeText, useLog } from "../audit/log";
import { useReason } from "../changes/title";
import { EnterField, isRevision, MomentField, momentProblem, momentText, previous } from "./moment";
import { RevertRevisions } from "./revert";
import { Rollback } from "./rollback";
import { revisionsOf, Timeline } from "./timeline";
import { Difference, Snapshot, type Target } from "./views";
import "./style.css";

/** How many revisions are shown at first, and how many each click adds. */
const STEP = 50;
const VIEWS = [
  ["changed", "What changed"],
  ["snapshot", "Snapshot"],
  ["compare", "Compare"],
] as const;

export function History(): VNode {
  const { params } = route.use();
  const namespace = params.get("ns") ?? "";
  const whyNot = namespace ? lacks("reader", namespace) : "Each namespace has its own history.";
  return (
    <Screen title={namespace || "History"} tabs={namespace && <NamespaceTabs namespace={namespace} />}>
      {whyNot ? (
        <Empty title="Choose a namespace">
          {whyNot}
          <Below namespace={namespace} />
        </Empty>
      ) : (
        <Panes namespace={namespace} params={params} />
      )}
    </Screen>
  );
}

function Panes({ namespace, params }: { namespace: string; params: URLSearchParams }): VNode {
  const [key = "", chosen = "", to = "", wantedView] = ["key", "at", "to", "view"].map(
    (name) => params.get(name) ?? "",
  );
  // Without a key, new parents are revisions too.
  const filter = { effective: true, key, action: key && "config" };
  const log = useLog(namespace, filter, (events, round) => revisionsOf(events, key, true).length > STEP * round);
  const [rollingBack, setRollingBack] = useState<Target>();
  const [reverting, setReverting] = useState<string>();
  const { events = [], cursor } = log.data ?? {};
  const revisions = revisionsOf(events, key, Boolean(cursor));
  const shown = revisions.slice(0, STEP * log.round);
  const at = chosen || (revisions[0]?.[0].revision ?? "");
  const event = revisions.find(([{ revision }]) => revision === at)?.[0];
  const reason = useReason(event);
  const place = `${key || namespace} at ${momentText(at)}`;
  const views = VIEWS.slice(isRevision(at) ? 0 : 1);
  const view = (views.find(([name]) => name === wantedView) ?? views[0])?.[0];
  const end = view === "compare" ? to : "";
  const [target, problem] = [{ namespace, key, at }, momentProblem(at) ?? momentProblem(end)];
  const saved = ({ change }: { change?: string }): void => {
    setRollingBack(undefined);
    go(change ? link("changes", { id: change }) : link("history", { ns: namespace, key }));
    log.reload();
  };
  const closeRevert = (): void => {
    setReverting(undefined);
    log.reload();
  };
  return (
    <div class="history">
      <div class="history-side stack">
        <div class="history-fields">
          <EnterField
            label="Key"
            placeholder="All keys"
            value={key}
            onEnter={(key) => go(linkWith({ key: key.trim() }))}
          />
          <MomentField label="Revision or time" placeholder="YYYY-MM-DD hh:mm" name="at" value={chosen} />
        </div>
        <Loaded of={log}>
          {() => (
            <>
              {shown.length > 0 && (
                <Timeline
                  namespace={namespace}
                  revisions={shown}
                  at={at}
                  to={end}
                  isOfOneKey={key !== ""}
                  onRevert={setReverting}
                />
              )}
              <Progress
                log={log}
                found={count(shown.length, "revision")}
                hasMore={Boolean(cursor) || shown.length < revisions.length}
              />
            </>
          )}
        </Loaded>
      </div>
      <div class="history-main stack">
        {problem ? (
          <Empty title="Invalid revision or time">{problem}</Empty>
        ) : at ? (
          <>
            <div class="row">
              <div class="history-title">
                <h2>{reason || place}</h2>
                {event && (
                  <p class="muted">
                    {reason && `${place}. `}Written by <Person principal={event.actor} />
                    {event.namespace !== namespace && ` in ${event.namespace}`} on {timeText(event.timestamp)}
                  </p>
                )}
              </div>
              <Button icon="history" whyNot={lacks("writer", namespace)} onClick={() => setRollingBack(target)}>
                {key ? "Roll back this key" : "Roll back to here"}
              </Button>
            </div>
            {event?.override !== undefined && (
              <Notice tone="warning">Written without approvals: {event.override}</Notice>
            )}
            <Tabs
              label="View"
              tabs={views.map(([name, title]) => ({
                title,
                href: linkWith({ view: name, at }),
                current: name === view,
              }))}
            />
            {view === "changed" && (
              <Difference target={{ ...target, at: previous(at) }} to={at} onRollBack={setRollingBack} />
            )}
            {view === "snapshot" && <Snapshot target={target} onRollBack={setRollingBack} />}
            {view === "compare" && (
              <>
                <div class="history-fields">
                  <MomentField label="From" placeholder="Newest revision" name="at" value={at} />
                  <MomentField label="To" placeholder="Now" name="to" value={to} />
                </div>
                <Difference target={target} to={to} newest={events[0]?.revision} onRollBack={setRollingBack} />
              </>
            )}
          </>
        ) : (
          log.data && (
            <Empty title={log.busy ? "Searching…" : "No revisions"}>
              {cursor
                ? "Load older events to search further."
                : `No write${key && ` of ${key}`} has reached this namespace.`}
              <Below namespace={namespace} />
            </Empty>
          )
        )}
      </div>
      {reverting && <RevertRevisions revisions={[reverting]} onClose={closeRevert} />}
      {rollingBack && <Rollback target={rollingBack} onClose={() => setRollingBack(undefined)} onSaved={saved} />}
    </div>
  );
}
