import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { labelsText, own } from "../../save/edit";
import { Button } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { Age, Badge, Empty } from "../../ui/layout";
import { link, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import type { Drafts, Row } from "./drafts";
import { labelLines, valueProblem } from "./fields";
import { fitsInPlace, InPlace, Preview, Secret } from "./value";

interface Props {
  namespace: string;
  rows: Row[];
  drafts: Drafts;
  isComplete?: boolean;
  onEdit: (row: Row) => void;
}

const STATES = { added: "success", changed: "warning", removed: "danger" } as const;

function stateOf({ draft }: Row): keyof typeof STATES | undefined {
  return draft && (!draft.after ? "removed" : draft.before ? "changed" : "added");
}

function matches({ key, content }: Row, filter: string): boolean {
  const texts = [key, content.secret ? "" : (content.value ?? ""), ...labelLines(content)];
  return texts.some((text) => text.toLowerCase().includes(filter));
}

export function EntryTable({ namespace, rows: all, drafts, isComplete, onEdit }: Props): VNode {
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
  const whyNot = lacks("writer", namespace);
  const hasLabels = all.some(({ content }) => content.labels && labelsText(content));
  const hasInherited = all.some(({ entry }) => entry?.from);

  const value = (row: Row): VNode => {
    const { key, entry, draft, content } = row;
    const done = (): void => setEditing((old) => (old === key ? undefined : old));
    if (key === editing) return <InPlace row={row} drafts={drafts} onDone={done} />;
    if (content.secret) return <Secret key={`${entry?.revision} ${stateOf(row)}`} row={row} />;
    const isInPlace = !whyNot && fitsInPlace(row);
    const problem = draft?.after && valueProblem(draft.after);
    return (
      <button
        type="button"
        class={`entries-value mono clip ${problem ? "problem" : ""}`}
        title={problem}
        disabled={stateOf(row) === "removed"}
        onClick={() => (isInPlace ? setEditing(key) : onEdit(row))}
      >
        <Preview value={content.value} />
      </button>
    );
  };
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
          onClick={() => onEdit(row)}
        />
        {(draft || canDelete) && (
          <Button
            kind="quiet"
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
      </div>
    );
  };
  const columns: Column<Row>[] = [
    { title: "Key", width: "21%", cell: ({ key }) => <code title={key}>{key}</code> },
    { title: "Value", cell: value },
    { title: "Type", width: "76px", optional: true, cell: ({ content }) => <span class="muted">{content.type}</span> },
    ...(hasLabels ? [{ title: "Labels", width: "13%", optional: true, cell: labels }] : []),
    ...(hasInherited ? [{ title: "From", width: "10%", optional: true, cell: origin }] : []),
    { title: "Author", width: "9%", optional: true, cell: author },
    { title: "Changed", width: "92px", optional: true, cell: age },
    { title: "", width: "96px", cell: actions },
  ];
  if (rows.length === 0 && isComplete) return <Empty title="No entry matches the filter" />;
  const classOf = (row: Row): string | undefined => stateOf(row) ?? (row.key === marked ? "selected" : undefined);
  return <Table label="Entries" {...{ columns, rows, classOf, reveal }} keyOf={({ key }) => key} />;
}

function labels({ content }: Row): VNode {
  return (
    <span class="muted" title={labelsText(content)}>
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
  const name = draft ? undefined : entry?.updatedBy;
  return (
    <span class="muted" title={name}>
      {name}
    </span>
  );
}

function age(row: Row): VNode {
  const state = stateOf(row);
  if (state) return <Badge tone={STATES[state]}>{state}</Badge>;
  return <span class="muted">{row.entry && <Age time={row.entry.updatedAt} />}</span>;
}
