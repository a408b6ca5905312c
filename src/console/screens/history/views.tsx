// The namespace at one moment, and the difference between two.

import type { VNode } from "preact";
import { type Entry, getAll, pathOf, type Query, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { type DiffItem, Diffs } from "../../save/diff";
import { labelsText, own } from "../../save/edit";
import { Below } from "../../ui/below";
import { Button } from "../../ui/controls";
import { Badge, Code, count, Empty } from "../../ui/layout";
import { useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { link, linkWith } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { Preview } from "../entries/value";
import { momentText, Past } from "./moment";

/** What to read or roll back. The empty key stands for all. */
export interface Target {
  namespace: string;
  key: string;
  at: string;
}

interface Props {
  target: Target;
  onRollBack: (target: Target) => void;
}

/** The effective entries that differ between `at` and `query.to`, or now. Secrets are masked. */
async function readDiff(
  { namespace, key, at }: Target,
  query: Query,
  signal?: AbortSignal,
): Promise<Schemas["DiffItem"][]> {
  const { items } = await getAll<Schemas["DiffItem"]>(
    pathOf("diff", namespace),
    { from: at, effective: true, ...query },
    signal,
  );
  return items.filter((item) => !key || item.key === key);
}

function RollBackKey({ target, onRollBack }: Props): VNode {
  const label = `Roll back ${target.key} to ${momentText(target.at)}`;
  return (
    <Button
      kind="quiet"
      icon="history"
      label={label}
      whyNot={lacks("writer", target.namespace)}
      onClick={() => onRollBack(target)}
    />
  );
}

/** An inherited entry is rolled back in the namespace that stores it. */
function Source({ from, entry, at }: { from: string; entry: string; at: string }): VNode {
  return (
    <span class="muted history-source">
      from {lacks("reader", from) ? from : <a href={link("history", { ns: from, key: entry, at })}>{from}</a>}
    </span>
  );
}

export function Snapshot({ target, onRollBack }: Props): VNode {
  const { namespace, key, at } = target;
  const load = useLoad(
    async (signal) => {
      const { items } = await getAll<Entry>(pathOf("config", namespace), { at, effective: true, prefix: key }, signal);
      return items.filter((entry) => !key || entry.key === key);
    },
    [key, at],
  );
  const columns: Column<Entry>[] = [
    {
      title: "Key",
      width: "27%",
      cell: ({ key }) => (
        <a class="mono" href={linkWith({ key, at })}>
          {key}
        </a>
      ),
    },
    {
      title: "Value",
      cell: ({ secret, value }) =>
        secret ? (
          <Badge>secret</Badge>
        ) : (
          <code>
            <Preview value={value} />
          </code>
        ),
    },
    { title: "Type", width: "72px", optional: true, cell: ({ type }) => <span class="muted">{type}</span> },
    ...(load.data?.some(labelsText) ? [{ title: "Labels", width: "14%", optional: true, cell: labelsText }] : []),
    {
      title: "Source",
      width: "130px",
      optional: true,
      cell: ({ key, from, updatedBy }) =>
        from ? <Source from={from} entry={key} at={at} /> : <Person principal={updatedBy} />,
    },
    {
      title: "",
      width: "44px",
      cell: ({ key, from }) => !from && <RollBackKey target={{ ...target, key }} onRollBack={onRollBack} />,
    },
  ];
  return (
    <Past of={load}>
      {(entries) =>
        entries.length === 0 ? (
          <Empty title={key ? "The entry did not exist" : "The namespace had no entries"}>
            <Below namespace={namespace} />
          </Empty>
        ) : (
          <>
            <p class="muted">
              {count(entries.length, "entry", "entries")}, {entries.filter(({ from }) => from).length || "none"} of them
              inherited.
            </p>
            <Table label="Entries at this moment" columns={columns} rows={entries} keyOf={(entry) => entry.key} />
            {key && entries[0]?.value && <Code text={entries[0].value} />}
          </>
        )
      }
    </Past>
  );
}

/** Without `to`, it compares with now, and loads again when `newest` changes. */
export function Difference({ target, to, newest, onRollBack }: Props & { to: string; newest?: string }): VNode {
  const load = useLoad(
    (signal) => readDiff(target, to ? { to } : { minVersion: newest }, signal),
    [target.key, target.at, to || newest, !to],
  );
  const itemOf = ({ key, before, after }: Schemas["DiffItem"]): DiffItem => {
    const from = own(before) || own(after) ? undefined : (after ?? before)?.from;
    const note = from ? (
      <Source from={from} entry={key} at={to} />
    ) : (
      <>
        {before?.from && <span>Overrides the entry of {before.from}.</span>}
        {after?.from && <span>Inherits the entry of {after.from} again.</span>}
        <RollBackKey target={{ ...target, key }} onRollBack={onRollBack} />
      </>
    );
    return { key, before, after, note };
  };
  return (
    <Past of={load}>
      {(items) =>
        items.length === 0 ? (
          <Empty title="Nothing differs">Values, types and labels are the same.</Empty>
        ) : (
          <Diffs items={items.map(itemOf)} />
        )
      }
    </Past>
  );
}
