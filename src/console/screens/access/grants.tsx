// The grants of the cluster.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { getAll } from "../../api/client";
import { Expiry, RightsBadges, RightsList, rightsOf } from "../../rights/badges";
import { Button, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Age, Badge, count, Empty, Notice, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, linkWith, route } from "../../ui/route";
import { type Column, StackingTable } from "../../ui/table";
import { type ClusterGrant, DeleteGrant, holdersOf, SetGrant } from "./form";

/** Each poll reads all pages. */
const POLL_MS = 30_000;

function State({ of: { inactive } }: { of: ClusterGrant }): VNode {
  if (!inactive) return <span class="muted">in effect</span>;
  return (
    <Badge tone="warning" title={inactive}>
      no effect
    </Badge>
  );
}

function searchText(grant: ClusterGrant): string {
  const state = grant.inactive ? "no effect" : "in effect";
  return [grant.name, holdersOf(grant), ...rightsOf(grant), state].join(" ").toLowerCase();
}

/** A row has no room for many roles, or for the reason why a grant has no effect. */
function Details({ of }: { of: ClusterGrant }): VNode {
  return (
    <Dialog title={`Grant ${of.name}`} onClose={() => go(linkWith({ name: null }), true)}>
      {of.inactive && <Notice tone="warning">It has no effect, because {of.inactive}.</Notice>}
      <p class="text">
        It applies to tokens with <code>{holdersOf(of)}</code>. <Person principal={of.updatedBy} /> set it{" "}
        <Age time={of.updatedAt} />. Expiry: {of.expiresAt ? new Date(of.expiresAt).toLocaleString() : "never"}.
      </p>
      <h3>Roles</h3>
      <RightsList of={of} />
    </Dialog>
  );
}

export function Grants({ tabs }: { tabs: VNode }): VNode {
  const { params } = route.use();
  const filter = params.get("q") ?? "";
  const grants = useLoad(async (signal) => (await getAll<ClusterGrant>("grants", {}, signal)).items, [], POLL_MS);
  const [dialog, setDialog] = useState<VNode>();
  const [warning, setWarning] = useState<string>();
  const finish = (warning?: string): void => {
    setWarning(warning);
    setDialog(undefined);
    grants.reload();
  };
  const edit = (of?: ClusterGrant): void => setDialog(<SetGrant of={of} onClose={() => finish()} onSaved={finish} />);
  const remove = (of: ClusterGrant): void => setDialog(<DeleteGrant of={of} onClose={() => finish()} />);
  const columns: Column<ClusterGrant>[] = [
    { title: "Name", width: "15%", cell: ({ name }) => <a href={linkWith({ name })}>{name}</a> },
    { title: "For", width: "18%", optional: true, cell: (it) => <code title={holdersOf(it)}>{holdersOf(it)}</code> },
    { title: "Roles", cell: (grant) => <RightsBadges of={grant} /> },
    { title: "State", width: "90px", cell: (grant) => <State of={grant} /> },
    { title: "Expires", width: "100px", optional: true, cell: (grant) => <Expiry time={grant.expiresAt} /> },
    {
      title: "Changed",
      width: "170px",
      optional: true,
      cell: (grant) => (
        <span class="muted">
          <Age time={grant.updatedAt} /> by <Person principal={grant.updatedBy} />
        </span>
      ),
    },
    {
      title: "",
      width: "76px",
      cell: (grant) => [
        <Button kind="quiet" icon="edit" label={`Edit ${grant.name}`} onClick={() => edit(grant)} />,
        <Button kind="quiet" icon="delete" label={`Delete ${grant.name}`} onClick={() => remove(grant)} />,
      ],
    },
  ];
  const list = (all: ClusterGrant[]): VNode => {
    if (all.length === 0) return <Empty title="No grants yet">Give roles to a group of your identity provider.</Empty>;
    const wanted = filter.trim().toLowerCase();
    const rows = wanted ? all.filter((grant) => searchText(grant).includes(wanted)) : all;
    if (rows.length === 0) return <Empty title="No grant matches the filter" />;
    return (
      <>
        <StackingTable label="Grants" columns={columns} rows={rows} keyOf={(grant) => grant.name} />
        <small class="muted">{count(rows.length, wanted ? "matching grant" : "grant")}</small>
      </>
    );
  };
  const actions = [
    <Field compact type="search" label="Filter" value={filter} onInput={(q) => go(linkWith({ q }), true)} />,
    <Button kind="primary" icon="add" onClick={() => edit()}>
      New grant
    </Button>,
  ];
  const opened = grants.data?.find(({ name }) => name === params.get("name"));
  const subtitle = "The grants that you may manage. Those in configuration files are not listed.";
  return (
    <Screen title="Access" subtitle={subtitle} actions={actions} tabs={tabs}>
      {warning && (
        <Notice tone="warning">
          <span role="alert">{warning}</span>
        </Notice>
      )}
      <Loaded of={grants}>{list}</Loaded>
      {opened && <Details of={opened} />}
      {dialog}
    </Screen>
  );
}
