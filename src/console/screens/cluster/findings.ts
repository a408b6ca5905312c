// The groups of a cluster, and what needs an operator.

import alarms from "../../api/alarms.json";
import type { Schemas } from "../../api/client";

type Cluster = Schemas["Cluster"];
export type Group = Omit<Schemas["Group"], "applied">;

/** A response lists the groups only after a split. */
export function groupsOf({ groups, nodes }: Cluster): Group[] {
  if (groups) return groups;
  const ids = (test: (node: Schemas["ClusterNode"]) => boolean): number[] => nodes.filter(test).map(({ node }) => node);
  // A leader of an old term may not have noticed its successor.
  const term = Math.max(...nodes.flatMap(({ groups }) => groups.filter(leads).map(({ term }) => term)));
  const [leader = null] = ids(({ groups }) => groups.some((it) => leads(it) && it.term === term));
  const [voters, learners] = [ids(({ voter }) => voter), ids(({ voter }) => !voter)];
  const down = ids(({ voter, groups }) => voter && groups.length === 0);
  return [{ group: 0, state: "active", leader, voters, learners, down, prefixes: [], slots: "" }];
}

const leads = ({ role }: Schemas["ClusterGroup"]): boolean => role === "leader";

/** The lag from which docs/operate.md recommends an alert. */
export const LAG_MAX = 10_000;

/** Backticks in an advice enclose commands. */
const ALARMS = new Map<string, { title: string; advice?: string }>(Object.entries(alarms));

/** These warnings get their own titles and advice from the nodes, groups and formats. */
const DERIVED = new Set(["unreachable", "no-leader", "upgrade-unfinished"]);

export interface Finding {
  tone: "danger" | "warning" | "accent";
  title: string;
  detail?: string;
  advice: string;
  /** The entry in the manual's page of alarms. */
  runbook?: string;
}

export function findingsOf(cluster: Cluster): Finding[] {
  const found: Finding[] = [];
  const add = (
    tone: Finding["tone"],
    title: string,
    detail: string | undefined,
    advice: string,
    runbook?: string,
  ): void => void found.push({ tone, title, detail, advice, runbook });
  for (const { kind, nodes, detail } of [...(cluster.warnings ?? []), ...cluster.alarms]) {
    if (DERIVED.has(kind)) continue;
    // Later versions may add kinds.
    const { title, advice = "See `confman status`." } = ALARMS.get(kind) ?? { title: kind };
    add("danger", nodes.length > 0 ? `${title} (node ${nodes.join(", ")})` : title, detail, advice, kind);
  }
  for (const { node, reachable, groups, unencrypted = [] } of cluster.nodes) {
    if (!reachable) {
      const cause = cluster.warnings?.find(({ kind, nodes }) => kind === "unreachable" && nodes.includes(node));
      add("danger", `Node ${node} is unreachable`, cause?.detail, "See `confman status`.", "unreachable");
    }
    if (groups.some(({ lag }) => lag > LAG_MAX)) {
      const advice = "Check its disk and its CPU. After a restart, the lag decreases by itself.";
      add("warning", `Node ${node} lags`, "its reads return old data", advice, "node-lags");
    }
    if (unencrypted.length > 0) {
      const detail = `other machines can connect to its ports: ${unencrypted.join(", ")}`;
      add("warning", `Node ${node} runs without TLS`, detail, "Create certificates with `confman tls new`.");
    }
  }
  for (const { group, leader, voters, down } of groupsOf(cluster)) {
    const spare = voters.length - down.length - (Math.floor(voters.length / 2) + 1);
    if (leader === null && spare >= 0) {
      const advice = "An election takes a few seconds at most. If it lasts, check the network between the voters.";
      add("danger", `Group ${group} has no leader`, "its writes wait", advice, "no-leader");
    }
    for (const { node } of cluster.nodes.filter(({ node, reachable }) => reachable && down.includes(node))) {
      add("warning", `Node ${node} has no working replica of group ${group}`, undefined, "Check the log of the node.");
    }
  }
  const fragile = groupsOf(cluster).filter(
    ({ voters, down }) => voters.length - down.length === (voters.length >> 1) + 1,
  );
  if (fragile.length > 0) {
    const detail = `group${fragile.length > 1 ? "s" : ""} ${fragile.map(({ group }) => group).join(", ")} cannot lose another voter`;
    add("warning", "The next failure stops writes", detail, "Keep three or five voters running in each group.");
  }
  const { level, next, finishesInMs, waitsFor = [] } = cluster.formats ?? {};
  if (next !== undefined) {
    const title = `The upgrade from format level ${level} to ${next} is unfinished`;
    if (finishesInMs === undefined) {
      add("accent", title, waitsFor.join("; "), "Upgrade the remaining nodes one at a time, the leader last.");
    } else {
      const minutes = Math.ceil(finishesInMs / 60_000);
      const detail = `it finishes by itself in ${Math.floor(minutes / 60)} h ${minutes % 60} min`;
      add("accent", title, detail, "Wait, or run `confman cluster finish-upgrade`. After that, you cannot go back.");
    }
  }
  return found;
}
