// Who can read or change a namespace, and its secrets. The node decides that.

import type { VNode } from "preact";
import { get, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Expiry, RightsBadges } from "../../rights/badges";
import { NamespaceField } from "../../ui/controls";
import { Badge, Empty, Notice, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link, linkWith, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { holdersText } from "./form";
import { Omissions } from "./omissions";

type Item = Schemas["NamespaceAccess"];

const POLL_MS = 30_000;

function holderCell({ source: { principal, claims = [], issuer } }: Item): VNode {
  if (principal) return <Person principal={principal} />;
  const text = holdersText(claims, issuer);
  return <code title={text}>{text}</code>;
}

function roleCell({ role, readsSecrets }: Item): VNode {
  if (role) return <Badge tone={role === "admin" ? "accent" : undefined}>{role}</Badge>;
  if (readsSecrets) return <span class="muted">none</span>;
  return <Badge title="A backup has all values except the secrets in plain text.">backups</Badge>;
}

function sourceCell({ source: { kind, name } }: Item): VNode | string {
  if (kind === "file-grant") return "grant in the node's file";
  if (kind === "file-key") return `key ${name} in the node's file`;
  return (
    <a href={link(kind === "key" ? "keys" : "access", { name })}>
      {kind} {name}
    </a>
  );
}

const COLUMNS: Column<Item>[] = [
  { title: "Who", cell: holderCell },
  { title: "Role", width: "96px", cell: roleCell },
  {
    title: "Secrets",
    width: "76px",
    cell: ({ readsSecrets }) => (readsSecrets ? <Badge tone="warning">yes</Badge> : <span class="muted">no</span>),
  },
  { title: "Source", optional: true, cell: sourceCell },
  { title: "All grants", width: "28%", optional: true, cell: ({ source }) => <RightsBadges of={source} /> },
  { title: "Expires", width: "100px", optional: true, cell: ({ source }) => <Expiry time={source.expiresAt} /> },
];

function Holders({ namespace }: { namespace: string }): VNode {
  const load = useLoad((signal) => get<Schemas["AccessList"]>("access", { namespace }, signal), [namespace], POLL_MS);
  const show = ({ items, complete }: Schemas["AccessList"]): VNode => {
    // Grants in files have no names, and can be equal.
    const rows = items.map((item, index) => ({ ...item, index }));
    return (
      <>
        {!complete && (
          <Notice tone="warning">
            These are only the keys and grants that you may manage. An admin on everything sees all.
          </Notice>
        )}
        <Omissions namespace={namespace} />
        {rows.length > 0 ? (
          <Table<Item & { index: number }>
            label={`Access to ${namespace}`}
            columns={COLUMNS}
            rows={rows}
            keyOf={({ index }) => `${index}`}
          />
        ) : (
          <Empty title="No keys or grants to show" />
        )}
      </>
    );
  };
  return <Loaded of={load}>{show}</Loaded>;
}

export function NamespaceAccess({ tabs }: { tabs: VNode }): VNode {
  const typed = route.use().params.get("ns") ?? "";
  const namespace = typed.trim();
  const whyNot = namespace ? (namespaceProblem(namespace) ?? lacks("admin", namespace)) : undefined;
  const chooser = (
    <NamespaceField compact label="Namespace" value={typed} onInput={(ns) => go(linkWith({ ns }), true)} />
  );
  return (
    <Screen
      title="Access"
      subtitle="Who can read or change a namespace, and its secrets?"
      actions={chooser}
      tabs={tabs}
    >
      {namespace && !whyNot ? <Holders namespace={namespace} /> : <Empty title="Choose a namespace">{whyNot}</Empty>}
    </Screen>
  );
}
