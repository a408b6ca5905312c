// What is wrong now: instances, rollouts and timers, the findings of the cluster, and hooks that deliver nothing.

import type { VNode } from "preact";
import { get, getAll, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { Icon } from "../../ui/icon";
import { Notice } from "../../ui/layout";
import { type Load, messageOf, useLoad } from "../../ui/load";
import { link } from "../../ui/route";
import { type Finding, findingsOf } from "../cluster/findings";
import { failureOf, type Hook, resultOf } from "../hooks/state";
import { useProblems } from "./feed";
import { Problems } from "./problems";
import type { OnRevert } from "./revision";

const REFRESH_MS = 5000;

type LinkedFinding = Omit<Finding, "advice"> & { href: string };

function findingsOfHook(hook: Hook): LinkedFinding[] {
  const [{ name, paused }, last] = [hook, failureOf(hook)];
  const href = link("hooks", { name });
  if (paused) return [{ href, tone: "warning", title: `Hook ${name} is paused`, detail: "a backup was restored" }];
  return last ? [{ href, tone: "danger", title: `Hook ${name} is failing`, detail: resultOf(last) }] : [];
}

/** Says why the state that a load shows is unknown, or returns `undefined` if it is current or still loading. */
function whyUnknown({ error, staleSince }: Load<unknown>): string | undefined {
  if (error !== undefined) return messageOf(error);
  return staleSince && `The node has not responded since ${staleSince.toLocaleString()}.`;
}

function unknown(screen: string, load: Load<unknown>): LinkedFinding[] {
  const detail = whyUnknown(load);
  return detail
    ? [{ href: link(screen), tone: "warning", title: `The state of the ${screen} is unknown`, detail }]
    : [];
}

export function Health({ onRevert }: { onRevert: OnRevert }): VNode {
  const recent = useProblems();
  const { problems = [], missing = [] } = recent.data ?? {};
  const whyNoProblems = whyUnknown(recent);
  const gaps = whyNoProblems ? [`The state of instances and rollouts is unknown. ${whyNoProblems}`] : missing;
  const cluster = useLoad((signal) => get<Schemas["Cluster"]>("cluster", {}, signal), [], REFRESH_MS);
  const hooks = useLoad(
    async (signal) => (lacks("admin") ? [] : (await getAll<Hook>("hooks", {}, signal)).items),
    [],
    REFRESH_MS,
  );
  const linked = [
    ...unknown("cluster", cluster),
    ...(cluster.data ? findingsOf(cluster.data) : []).map((it) => ({ ...it, href: link("cluster") })),
    ...unknown("hooks", hooks),
    ...(hooks.data ?? []).flatMap(findingsOfHook),
  ];
  return (
    <section class="stack start-health" aria-label="Health" aria-live="polite">
      <Problems problems={problems} onRevert={onRevert} />
      {gaps.map((gap) => (
        <Notice tone="warning">
          <Icon name="warning" />
          <p class="grow">{messageOf(gap)}</p>
        </Notice>
      ))}
      {problems.length + gaps.length + linked.length === 0 && (
        <p class="muted">
          {cluster.data && recent.data && hooks.data
            ? [
                <Icon name="check" />,
                " All nodes respond, and none reports an alarm. No instance rejects its values or crashes.",
              ]
            : "Asking the nodes…"}
        </p>
      )}
      {linked.map(({ tone, title, detail, href }) => (
        <Notice tone={tone}>
          <Icon name="warning" />
          <p class="grow">
            <a href={href}>{title}</a>. {detail && messageOf(detail)}
          </p>
        </Notice>
      ))}
    </section>
  );
}
