// A row for each instance, and a dialog with all that a row cuts off.

import type { VNode } from "preact";
import { idOf, type Instance } from "../../api/instances";
import { Rejections, Restarts, TONES } from "../../rollout/reports";
import { labelPairs } from "../../rollout/syntax";
import { Dialog } from "../../ui/dialog";
import { Badge } from "../../ui/layout";
import { go, link, linkWith, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";

const NAME: Column<Instance> = {
  title: "Name",
  cell: ({ name, principal }) => <a href={linkWith({ name, principal })}>{name}</a>,
};

const FACTS: Column<Instance>[] = [
  {
    title: "Status",
    width: "155px",
    cell: ({ status, rollout }) => (
      <>
        <Badge tone={TONES[status]}>{status}</Badge> {rollout && <Badge>canary</Badge>}
      </>
    ),
  },
  { title: "Labels", optional: true, cell: ({ labels }) => <span class="muted">{labelPairs(labels).join(", ")}</span> },
  { title: "Principal", width: "11%", optional: true, cell: ({ principal }) => principal },
  { title: "Processes", width: "9%", optional: true, cell: ({ processes }) => processes },
  {
    title: "Revision",
    width: "9%",
    optional: true,
    cell: ({ namespace, revision }) =>
      revision && <a href={link("history", { ns: namespace, at: revision })}>{revision}</a>,
  },
  { title: "Last report", width: "11%", optional: true, cell: ({ ageMs }) => ageMs !== undefined && ageText(ageMs) },
];

function ageText(ms: number): string {
  return ms < 60_000 ? `${Math.floor(ms / 1000)} s ago` : `${Math.floor(ms / 60_000)} min. ago`;
}

export function InstanceTable({ rows }: { rows: Instance[] }): VNode {
  const { params } = route.use();
  const [name, principal] = [params.get("name"), params.get("principal")];
  const opened = rows.find((it) => it.name === name && it.principal === principal);
  return (
    <div class="instances-table stack">
      <Table label="Instances" columns={[NAME, ...FACTS]} rows={rows} keyOf={idOf} />
      {opened && (
        <Dialog title={opened.name} onClose={() => go(linkWith({ name: null, principal: null }), true)}>
          <Rejections items={[opened]} />
          <Restarts items={[opened]} />
          <dl class="instances-facts">
            {FACTS.map(({ title, cell }) => [<dt class="muted">{title}</dt>, <dd>{cell(opened, 0)}</dd>])}
          </dl>
        </Dialog>
      )}
    </div>
  );
}
