// The picture: a column for each node, and a row for each Raft group.

import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { Icon } from "../../ui/icon";
import { Badge } from "../../ui/layout";
import { type Group, groupsOf, LAG_MAX } from "./findings";

type Node = Schemas["ClusterNode"];

function Replica({ node, group, isStale }: { node: Node; group: Group; isStale: boolean }): VNode {
  const replica = node.groups.find((replica) => replica.group === group.group);
  const isVoter = group.voters.includes(node.node);
  if (!replica && !isVoter && !group.learners.includes(node.node)) return <span class="hidden">No replica</span>;
  const role = group.leader === node.node ? "leader" : isVoter ? "voter" : "learner";
  if (isStale) return <div class="cluster-replica muted">was {replica ? role : "down"}</div>;
  const condition = !replica ? "down" : !replica.caughtUp || replica.lag > LAG_MAX ? "late" : "";
  return (
    <div
      class={`cluster-replica ${role} ${condition}`}
      title={replica && `Term ${replica.term}, applied ${replica.applied ?? "nothing"}`}
    >
      <b>{role}</b>
      <small>
        {replica ? `${replica.caughtUp ? "" : "catching up, "}lag ${replica.lag.toLocaleString("en")}` : "down"}
      </small>
    </div>
  );
}

function routesOf({ prefixes, slots }: Group): string {
  return [...prefixes, ...(slots ? [`slots ${slots}`] : [])].join(", ");
}

function Heading({ of: { node, url, version }, problem }: { of: Node; problem?: string }): VNode {
  return (
    <div class={`card ${problem ? "down" : ""}`}>
      <h2>
        <Icon name={problem ? "warning" : "cluster"} /> Node {node}
      </h2>
      <small class="muted clip" title={url}>
        {url}
      </small>
      <small class={problem ? "problem" : "muted"}>{problem ?? `version ${version}`}</small>
    </div>
  );
}

/** With `isStale`, the node that has sent `cluster` no longer responds. */
export function ClusterMap({ cluster, isStale }: { cluster: Schemas["Cluster"]; isStale: boolean }): VNode {
  const problemOf = ({ node, reachable }: Node): string | undefined => {
    if (isStale && node === cluster.node) return "no contact";
    return reachable ? undefined : "unreachable";
  };
  return (
    <div class="cluster-map" tabIndex={0} role="region" aria-label="Nodes and groups">
      <table>
        <thead>
          <tr>
            <td />
            {cluster.nodes.map((node) => (
              <th scope="col" key={node.node}>
                <Heading of={node} problem={problemOf(node)} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {groupsOf(cluster).map((group) => (
            <tr key={group.group}>
              <th scope="row">
                <b>Group {group.group}</b> {group.state !== "active" && <Badge tone="accent">{group.state}</Badge>}
                <small class="muted clip" title={routesOf(group)}>
                  {cluster.groups ? routesOf(group) : "all namespaces"}
                </small>
                {group.target && <small class="muted">to nodes {group.target.join(", ")}</small>}
              </th>
              {cluster.nodes.map((node) => (
                <td>
                  <Replica node={node} group={group} isStale={isStale} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
