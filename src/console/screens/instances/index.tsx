// The instances of a namespace: who runs what.

import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { pathOf } from "../../api/client";
import { type Instance, useInstances } from "../../api/instances";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Rejections, Restarts, Tally, Unreachable, worstFirst } from "../../rollout/reports";
import { labelPairs } from "../../rollout/syntax";
import { Below } from "../../ui/below";
import { Field } from "../../ui/controls";
import { Code, count, Empty, NamespaceTabs, Screen } from "../../ui/layout";
import { Loaded } from "../../ui/load";
import { go, link, linkWith, route } from "../../ui/route";
import { useChangesOf } from "../activity";
import { Items } from "../changes/items";
import { InstanceTable } from "./table";
import "./style.css";

export function Instances(): VNode {
  const namespace = route.use().params.get("ns") ?? "";
  // The name comes from a link, and goes into a line for a shell.
  const problem = namespaceProblem(namespace);
  const whyNot = lacks("reader", namespace);
  return problem ? (
    <Screen title="Instances">
      <Empty title="Choose a namespace">{namespace && <p>{problem}</p>}</Empty>
    </Screen>
  ) : (
    <Screen title={namespace} tabs={<NamespaceTabs namespace={namespace} />}>
      <Rolling namespace={namespace} />
      {whyNot ? (
        <Empty title="You cannot read this namespace">
          {whyNot}
          <Below namespace={namespace} />
        </Empty>
      ) : (
        <Reports namespace={namespace} />
      )}
    </Screen>
  );
}

function Rolling({ namespace }: { namespace: string }): VNode | null {
  const changes = useChangesOf(namespace).filter(({ progress }) => progress);
  return changes.length > 0 ? <Items label="Rolling changes" changes={changes} /> : null;
}

function Reports({ namespace }: { namespace: string }): VNode {
  return (
    <Loaded of={useInstances(pathOf("instances", namespace))}>
      {({ items, unreachable }) => (
        <>
          <Unreachable nodes={unreachable} />
          {items.length > 0 ? (
            <List items={items} />
          ) : (
            <Empty title="No instance reports">
              <Below namespace={namespace} />
              <p>
                Applications appear here while they follow this namespace with{" "}
                <a href={link("connect", { ns: namespace })}>an SDK</a>, or like this:
              </p>
              <Code
                text={`confman run --namespace ${namespace} --watch --health-url http://localhost:8080/health -- ./app`}
              />
            </Empty>
          )}
        </>
      )}
    </Loaded>
  );
}

function searchText({ name, principal, status, rollout, labels, rejected }: Instance): string {
  const parts = [name, principal, status, rollout && "canary", ...labelPairs(labels), rejected?.key, rejected?.error];
  return parts.join(" ").toLowerCase();
}

function List({ items }: { items: Instance[] }): VNode {
  const filter = route.use().params.get("filter") ?? "";
  const all = useMemo(() => worstFirst(items).map((item) => ({ item, text: searchText(item) })), [items]);
  const words = filter.toLowerCase().split(" ");
  const rows = all.filter(({ text }) => words.every((word) => text.includes(word))).map(({ item }) => item);
  const processes = rows.reduce((sum, it) => sum + it.processes, 0);
  return (
    <>
      <Tally items={items} />
      <Rejections items={items} />
      <Restarts items={items} />
      <div class="row">
        <div class="instances-filter">
          <Field
            compact
            type="search"
            label="Filter by name, status, label or error"
            value={filter}
            onInput={(filter) => go(linkWith({ filter }), true)}
          />
        </div>
        <span class="muted">
          {count(rows.length, "instance")}, {count(processes, "process", "processes")}
        </span>
      </div>
      {rows.length > 0 ? <InstanceTable rows={rows} /> : <Empty title="No instance matches" />}
    </>
  );
}
