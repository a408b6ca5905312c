import type { VNode } from "preact";
import { get, type Schemas } from "../../api/client";
import { Icon } from "../../ui/icon";
import { count, Notice, Screen } from "../../ui/layout";
import { Loaded, messageOf, useLoad } from "../../ui/load";
import { findingsOf, groupsOf } from "./findings";
import { ClusterMap } from "./map";
import "./style.css";

const REFRESH_MS = 2000;

function Findings({ cluster }: { cluster: Schemas["Cluster"] }): VNode {
  const findings = findingsOf(cluster);
  return (
    <div class="stack" role="status" aria-atomic="false">
      {findings.length === 0 && (
        <Notice tone="success">
          <Icon name="check" /> All nodes respond, and none reports an alarm.
        </Notice>
      )}
      {findings.map(({ tone, title, detail, advice, runbook }) => (
        <Notice tone={tone}>
          <Icon name="warning" />
          <div class="grow">
            <strong>{title}.</strong> {detail && messageOf(detail)}
            <p>What to do: {advice.split("`").map((part, at) => (at % 2 ? <code>{part}</code> : part))}</p>
            {runbook && (
              <a href={`docs/alarms#${runbook}`} target="_blank">
                Runbook
              </a>
            )}
          </div>
        </Notice>
      ))}
    </div>
  );
}

/** Replaces the findings, which may no longer be true. */
function LostContact({ cluster }: { cluster: Schemas["Cluster"] }): VNode {
  const others = cluster.nodes.filter(({ node }) => node !== cluster.node);
  return (
    <Notice tone="danger">
      <Icon name="warning" />
      <div class="grow" role="alert">
        <strong>This page has lost contact with node {cluster.node}.</strong> The state of the cluster is unknown.
        {others.length > 0 && (
          <p>
            Open the console of another node:{" "}
            {others.map(({ url }, index) => [index > 0 && ", ", <a href={`${url}/ui#/cluster`}>{url}</a>])}
          </p>
        )}
      </div>
    </Notice>
  );
}

export function Cluster(): VNode {
  const load = useLoad((signal) => get<Schemas["Cluster"]>("cluster", {}, signal), [], REFRESH_MS);
  const { data } = load;
  const isStale = load.staleSince !== undefined;
  const facts = data && [data.cluster, count(data.nodes.length, "node"), count(groupsOf(data).length, "Raft group")];
  return (
    <Screen title="Cluster" subtitle={facts?.join(" · ")}>
      <Loaded of={load}>
        {(cluster) => (
          <>
            {isStale ? <LostContact cluster={cluster} /> : <Findings cluster={cluster} />}
            <ClusterMap cluster={cluster} isStale={isStale} />
            <small class="muted">
              {isStale ? "Last seen" : "Seen"} by node {cluster.node}. The lag counts the log entries that a replica has
              yet to apply.
            </small>
          </>
        )}
      </Loaded>
    </Screen>
  );
}
