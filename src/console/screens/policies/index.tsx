import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { getAll, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { stagesText } from "../../rollout/syntax";
import { Button } from "../../ui/controls";
import { Age, Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link, route } from "../../ui/route";
import { type Column, StackingTable } from "../../ui/table";
import { approvalsText, PolicyDetail } from "./detail";
import { SetPolicy } from "./form";
import "./style.css";

const COLUMNS: Column<Schemas["Policy"]>[] = [
  { title: "Namespace", width: "20%", cell: ({ prefix }) => <a href={link("policies", { prefix })}>{prefix}</a> },
  { title: "Approvals", width: "25%", cell: approvalsText },
  {
    title: "Stages",
    optional: true,
    cell: (it) => (it.rolloutRequired ? "Required: " : "") + stagesText(it.rollout?.stages),
  },
  { title: "Schemas for", cell: ({ schemas }) => <code>{Object.keys(schemas).join(", ")}</code> },
  { title: "Required keys", optional: true, cell: ({ required }) => <code>{required?.join(", ")}</code> },
  {
    title: "Changed",
    width: "170px",
    optional: true,
    cell: (policy) => (
      <span class="muted">
        <Age time={policy.updatedAt} /> by <Person principal={policy.updatedBy} />
      </span>
    ),
  },
];

function PolicyList(): VNode {
  // The list has all schemas, so an idle tab does not load it again.
  const policies = useLoad((signal) => getAll<Schemas["Policy"]>("policies", {}, signal), []);
  const [isCreating, setCreating] = useState(false);
  const create = (
    <Button kind="primary" icon="add" whyNot={lacks("admin")} onClick={() => setCreating(true)}>
      New policy
    </Button>
  );
  return (
    <Screen
      title="Policies"
      subtitle="A policy applies to a namespace and to all namespaces below it."
      actions={create}
    >
      <Loaded of={policies}>
        {({ items }) =>
          items.length > 0 ? (
            <StackingTable label="Policies" columns={COLUMNS} rows={items} keyOf={(policy) => policy.prefix} />
          ) : lacks("reader", "") ? (
            <Empty title="No policies that you may read">
              A policy of a namespace above yours still applies. The preview of a write says what it requires.
            </Empty>
          ) : (
            <Empty title="No policies yet">
              Require approvals for production, or check values against JSON Schemas.
            </Empty>
          )
        }
      </Loaded>
      {isCreating && (
        <SetPolicy onClose={() => setCreating(false)} onSaved={(prefix) => go(link("policies", { prefix }))} />
      )}
    </Screen>
  );
}

export function Policies(): VNode {
  const prefix = route.use().params.get("prefix");
  return prefix ? <PolicyDetail key={prefix} prefix={prefix} /> : <PolicyList />;
}
