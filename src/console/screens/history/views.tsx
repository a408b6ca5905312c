// The namespace at one moment, and the difference between two.

import type { VNode } from "preact";
import { type Entry, getAll, pathOf, type Query, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { Diffs } from "../../save/diff";
import { labelsText } from "../../save/edit";
import { Button } from "../../ui/controls";
import { Badge, Code, count, Empty } from "../../ui/layout";
import { useLoad } from "../../ui/load";
import { linkWith } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { momentText, Past } from "./moment";

/** What to read or restore. The empty key stands for all. */
export interface Target {
  namespace: string;
  key: string;
  at: string;
}

interface Props {
  target: Target;
  onRestore: (target: Target) => void;
}

/** The own entries that differ between `at` and `query.to`, or now. Secrets are masked. */
async function readDiff(
  { namespace, key, at }: Target,
  query: Query,
  signal?: AbortSignal,
): Promise<Schemas["DiffItem"][]> {
  const { items } = await getAll<Schemas["DiffItem"]>(pathOf("diff", namespace), { from: at, ...query }, signal);
  return items.filter((item) => !key || item.key === key);
}

function RestoreKey({ target, onRestore }: Props): VNode {
  const label = `Restore ${target.key} to ${momentText(target.at)}`;
  return (
    <Button
      kind="quiet"
      icon="undo"
      label={label}
      whyNot={lacks("writer", target.namespace)}
      onClick={() => onRestore(target)}
    />
  );
}

export function Snapshot({ target, onRestore }: Props): VNode {
  const { namespace, key, at } = target;
  const load = useLoad(
    async (signal) => {
      const { items } = await getAll<Entry>(pathOf("config", namespace), { at, prefix: key }, signal);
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
      cell: ({ secret, value }) => (secret ? <Badge>secret</Badge> : <code>{value?.slice(0, 200)}</code>),
    },
    { title: "Type", width: "72px", optional: true, cell: ({ type }) => <span class="muted">{type}</span> },
    { title: "Labels", width: "18%", optional: true, cell: labelsText },
    { title: "Author", width: "13%", optional: true, cell: ({ updatedBy }) => updatedBy },
    { title: "", width: "44px", cell: ({ key }) => <RestoreKey target={{ ...target, key }} onRestore={onRestore} /> },
  ];
  return (
    <Past of={load}>
      {(entries) =>
        entries.length === 0 ? (
          <Empty title={key ? "The entry did not exist" : "The namespace had no entries"} />
        ) : (
          <>
            <p class="muted">
              {count(entries.length, "entry", "entries")}. Inherited entries are in the history of their own namespace.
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
export function Difference({ target, to, newest, onRestore }: Props & { to: string; newest?: string }): VNode {
  const load = useLoad(
    (signal) => readDiff(target, to ? { to } : { minVersion: newest }, signal),
    [target.key, target.at, to || newest, !to],
  );
  return (
    <Past of={load}>
      {(items) =>
        items.length === 0 ? (
          <Empty title="Nothing differs">Values, types and labels are the same.</Empty>
        ) : (
          <Diffs
            items={items.map(({ key, before, after }) => ({
              key,
              before,
              after,
              note: <RestoreKey target={{ ...target, key }} onRestore={onRestore} />,
            }))}
          />
        )
      }
    </Past>
  );
}
