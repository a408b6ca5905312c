import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { labelsText, own } from "../../save/edit";
import { Below } from "../../ui/below";
import { Button } from "../../ui/controls";
import { around, Excerpt } from "../../ui/excerpt";
import { Icon } from "../../ui/icon";
import { Age, Badge, Empty } from "../../ui/layout";
import { Menu } from "../../ui/menu";
import { Person } from "../../ui/person";
import { link, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { type Drafts, type Row, stateOf } from "./drafts";
import type { Opening } from "./entry";
import { labelLines } from "./fields";
import type { EntryMap } from "./live";
import { whyNotRename } from "./rename";
import { ValueCell } from "./value";

/** The dialogs of a row. */
export type RowDialog = { entry: Opening } | { rename: Row } | { erase: string };

interface Props {
  namespace: string;
  entries: EntryMap;
  rows: Row[];
  drafts: Drafts;
  schemasOf: (key: string) => unknown[];
  isComplete?: boolean;
  onOpen: (dialog: RowDialog) => void;
}

const STATES = { added: "success", changed: "warning", removed: "danger" } as const;

function matches({ key, content }: Row, filter: string): boolean {
  const texts = [key, content.secret ? "" : (content.value ?? ""), ...labelLines(content)];
  return texts.some((text) => text.toLowerCase().includes(filter));
}

export function EntryTable({ namespace, entries, rows: all, drafts, schemasOf, isComplete, onOpen }: Props): VNode {
  const { params } = route.use();
  const [filter, marked] = [params.get("filter")?.toLowerCase(), params.get("key")];
  const [editing, setEditing] = useState<string>();
  const rows = useMemo(
    () => (filter ? all.filter((row) => row.key === editing || matches(row, filter)) : all),
    [all, filter, editing],
  );
  // Changes by others move the marked row. They must not scroll the table.
  const index = marked === null ? -1 : rows.findIndex(({ key }) => key === marked);
  const reveal = useMemo(() => index, [marked, index < 0, isComplete]);
  const jump = useMemo(() => (index < 0 ? undefined : { row: index }), [params, index < 0]);
  const hasLongKeys = all.some(({ key }) => key.length > 26);
  const whyNot = lacks("writer", namespace);
  const hasInherited = all.some(({ entry }) => entry?.from);

  const name = ({ key }: Row, at: number): VNode => (
    <code class="entries-key clip" title={key}>
      <Excerpt text={key} others={around(rows, at, 30).map((it) => it.key)} />
    </code>
  );
  const value = (row: Row, at: number): VNode => (
    <div class="entries-line">
      <div class="grow">
        <ValueCell
          {...{ namespace, entries, row, drafts }}
          others={around(rows, at, 3).map(({ content }) => (content.secret ? undefined : content.value))}
          schemas={schemasOf(row.key)}
          isEditing={row.key === editing}
          onEditing={(isEditing) => setEditing((old) => (isEditing ? row.key : old === row.key ? undefined : old))}
          onOpen={(entry) => onOpen({ entry })}
        />
      </div>
      {row.key !== editing && labelsText(row.content) && labels(row)}
    </div>
  );
  const actions = (row: Row): VNode => {
    const { key, entry, draft } = row;
    const source = entry?.from ?? namespace;
    const canDelete = !draft && own(entry);
    return (
      <div class="entries-line entries-actions">
        <Button
          kind="quiet"
          icon="edit"
          label={`${entry?.from && !draft ? "Override" : "Edit"} ${key}`}
          whyNot={whyNot}
          onClick={() => onOpen({ entry: { row } })}
        />
        {(draft || canDelete) && (
          <Button
            kind="quiet"
            shortcut={draft ? "Control+Z" : "Delete"}
            icon={draft ? "undo" : "delete"}
            label={`${draft ? "Undo the edit of" : "Delete"} ${key}`}
            whyNot={draft ? undefined : whyNot}
            onClick={() => (draft ? drafts.drop([key]) : drafts.put([{ key, before: entry }]))}
          />
        )}
        {entry && !lacks("reader", source) && (
          <a
            class="button quiet square"
            href={link("history", { ns: source, key })}
            aria-label={`History of ${key}`}
            title={`History of ${key}`}
          >
            <Icon name="history" />
          </a>
        )}
        <Menu
          label={`More for ${key}`}
          items={[
            { title: "Rename…", whyNot: whyNot ?? whyNotRename(row), onClick: () => onOpen({ rename: row }) },
            {
              title: "Erase old values…",
              whyNot: lacks("admin", namespace) ?? (entry?.from && `The entry is inherited. Erase them in ${source}.`),
              onClick: () => onOpen({ erase: key }),
            },
          ]}
        />
      </div>
    );
  };
  const columns: Column<Row>[] = [
    { title: "Key", width: `var(--key, ${hasLongKeys ? 29 : 22}%)`, cell: name },
    { title: "Value", cell: value },
    { title: "Type", width: "76px", optional: true, cell: ({ content }) => <span class="muted">{content.type}</span> },
    {
      title: hasInherited ? "Parent or author" : "Author",
      width: "13%",
      optional: true,
      cell: (row) => origin(row) ?? author(row),
    },
    { title: "Changed", width: "92px", optional: true, cell: age },
    { title: "", width: "var(--actions, 120px)", cell: actions },
  ];
  if (rows.length === 0 && isComplete)
    return (
      <Empty title="No entry matches the filter">
        <Below namespace={namespace} />
      </Empty>
    );
  const classOf = (row: Row): string | undefined => stateOf(row) ?? (row.key === marked ? "selected" : undefined);
  return (
    <Table
      label="Entries"
      {...{ columns, rows, classOf, reveal }}
      cursor={{ column: 1, jump }}
      keyOf={({ key }) => key}
    />
  );
}

function labels({ content }: Row): VNode {
  return (
    <span class="entries-labels badge clip optional" title={labelsText(content)}>
      {labelsText(content)}
    </span>
  );
}

function origin({ entry, draft }: Row): VNode | undefined {
  const from = entry?.from;
  if (!from) return undefined;
  if (draft?.after) return <s title={`Overrides the entry of ${from}`}>{from}</s>;
  const href = lacks("reader", from) ? undefined : link("entries", { ns: from, key: entry.key });
  const Tag = href ? "a" : "span";
  return (
    <Tag href={href} title={`Inherited from ${from}`}>
      {from}
    </Tag>
  );
}

function author({ entry, draft }: Row): VNode {
  const principal = draft ? undefined : entry?.updatedBy;
  return (
    <span class="muted" title={principal}>
      <Person principal={principal} />
    </span>
  );
}

function age(row: Row): VNode {
  const state = stateOf(row);
  if (state) return <Badge tone={STATES[state]}>{row.draft?.renamedTo ? "renamed" : state}</Badge>;
  return <span class="muted">{row.entry && <Age time={row.entry.updatedAt} />}</span>;
}
