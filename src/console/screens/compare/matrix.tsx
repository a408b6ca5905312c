import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { descendantsOf } from "../../api/environments";
import { lacks } from "../../api/me";
import { namespaces } from "../../api/namespaces";
import { rulesIn } from "../../api/policies";
import type { Saved } from "../../save/dialog";
import { own } from "../../save/edit";
import { Button, Checkbox, Field } from "../../ui/controls";
import { around, Excerpt } from "../../ui/excerpt";
import { Badge, count, Empty, Notice } from "../../ui/layout";
import { go, link, linkWith, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { toast } from "../../ui/toast";
import { draftsOf } from "../entries/drafts";
import { EntryDialog, type Opening } from "../entries/entry";
import type { EntryMap } from "../entries/live";
import { version } from "../entries/storage";
import { Unsaved } from "../entries/unsaved";
import { Cell, type Environment, Heading } from "./cell";
import { directionOf, Promote, type Selection } from "./promote";
import { matches, type Row, rowsOf } from "./rows";
import { Values } from "./values";

const TONES = { missing: "danger", different: "warning", unknown: undefined } as const;

interface Props {
  names: string[];
  /** The entries of each name. */
  lists: EntryMap[];
  policies?: Schemas["Policy"][];
  reload: () => void;
}

/** Keys by namespaces. The unsaved edits are those of the namespaces' own screens. */
export function Matrix({ names, lists, policies, reload }: Props): VNode {
  // Of two namespaces, each is compared with the other.
  const areParents = useMemo(
    () => names.map((name) => names.length > 2 && descendantsOf(name).some((it) => names.includes(it))),
    [lists, namespaces.use()],
  );
  const environments = useMemo(
    () =>
      lists.map((entries, at): Environment => {
        const namespace = names[at] ?? "";
        return {
          namespace,
          entries,
          isParent: areParents[at],
          drafts: draftsOf(namespace),
          rules: rulesIn(policies ?? [], namespace),
        };
      }),
    [areParents, policies, version.use()],
  );
  const added = environments.flatMap(({ drafts, entries }) =>
    [...drafts.all.keys()].filter((key) => !entries.has(key)),
  );
  const rows = useMemo(() => rowsOf(lists, areParents, added), [areParents, added.join("\n")]);
  const [editing, setEditing] = useState<string>();
  const [opening, setOpening] = useState<Opening & { namespace: string }>();
  const [proposed, setProposed] = useState<string>();
  const { params } = route.use();
  const [filter, onlyDifferences] = [params.get("q") ?? "", params.get("only") === "differences"];
  const { from, to } = useMemo(() => directionOf(names, params), [params, namespaces.use()]);
  // The value says whether the key was selected by itself, which a secret requires.
  const [selected, setSelected] = useState(new Map<string, boolean>());
  const [selection, setSelection] = useState<Selection>();
  const shown = useMemo(() => {
    const text = filter.toLowerCase();
    return rows.filter((row) => (!onlyDifferences || row.marks.length > 0) && (!text || matches(row, text)));
  }, [rows, filter, onlyDifferences]);
  const plain = shown.filter(({ entries }) => !entries.some((entry) => entry?.secret));
  const isAllSelected = plain.length > 0 && plain.every(({ key }) => selected.has(key));
  const select = (rows: Row[], isSelected: boolean, isNamed: boolean): void => {
    const next = new Map(selected);
    for (const { key } of rows) {
      if (isSelected) next.set(key, isNamed);
      else next.delete(key);
    }
    setSelected(next);
  };
  const selectAll = (): void => {
    select(isAllSelected ? shown : plain, !isAllSelected, false);
    if (!isAllSelected && plain.length < shown.length) toast("Secrets are left out. Select each one by itself.");
  };
  const promote = (): void => {
    const isEdited = [...draftsOf(from).all.keys()].some((key) => selected.has(key));
    if (isEdited) return toast(`A promotion copies saved values. Save or discard your edits of ${from} first.`);
    const [source, target] = [names.indexOf(from), names.indexOf(to)];
    const chosen = rows.filter(({ key }) => selected.has(key));
    const named = chosen.filter(({ key, entries }) => selected.get(key) && entries.some((entry) => entry?.secret));
    setSelection({
      keys: chosen.map(({ key }) => key),
      secrets: named.map(({ key }) => key),
      hasExtra: chosen.some(({ entries }) => !own(entries[source]) && own(entries[target])),
    });
  };
  const close = (): void => {
    setSelection(undefined);
    reload();
  };
  const saved = ({ change, isStarted }: Saved): void => {
    if (isStarted) return go(link("changes", { id: change }));
    setProposed(change);
    reload();
  };
  const cell = (of: Environment, row: Row): VNode => {
    const name = `${of.namespace} ${row.key}`;
    return (
      <Cell
        {...{ of, environments, row }}
        isEditing={editing === name}
        onEditing={(isEditing) => setEditing((old) => (isEditing ? name : old === name ? undefined : old))}
        onOpen={(it) => setOpening({ ...it, namespace: of.namespace })}
      />
    );
  };
  const columns: Column<Row>[] = [
    {
      title: <input type="checkbox" aria-label="Select all shown keys" checked={isAllSelected} onInput={selectAll} />,
      width: "36px",
      cell: (row) => (
        <input
          type="checkbox"
          aria-label={`Select ${row.key}`}
          checked={selected.has(row.key)}
          onInput={() => select([row], !selected.has(row.key), true)}
        />
      ),
    },
    {
      title: "Key",
      width: "var(--key)",
      cell: ({ key }, at) => (
        <a class="entries-key mono clip" title={key} aria-label={key} href={linkWith({ key })}>
          <Excerpt text={key} others={around(shown, at, 30).map((it) => it.key)} />
        </a>
      ),
    },
    ...environments.map((of) => ({
      title: <Heading {...of} names={names} onAdd={() => setOpening({ namespace: of.namespace })} />,
      cell: (row: Row) => cell(of, row),
    })),
    {
      title: "Difference",
      width: "88px",
      optional: true,
      cell: ({ key, marks: [mark] }) =>
        environments.some(({ drafts }) => drafts.all.has(key)) ? (
          <Badge tone="accent">edited</Badge>
        ) : mark ? (
          <Badge tone={TONES[mark]}>{mark}</Badge>
        ) : (
          <span class="muted">same</span>
        ),
    },
  ];
  const choice = (name: string, value: string, among: string[]) => ({
    value,
    options: among.map((it) => [it, it || "Choose…"] as const),
    onInput: (value: string) => go(linkWith({ from, to: null, [name]: value }), true),
  });
  const targets = [...(to ? [] : [""]), ...names.filter((name) => name !== from)];
  const edited = environments.find(({ namespace }) => namespace === opening?.namespace);
  const opened = rows.find(({ key }) => key === params.get("key"));
  const tally = (["different", "missing", "unknown"] as const).map(
    (mark) => [rows.filter(({ marks }) => marks.includes(mark)).length, mark] as const,
  );
  return (
    <>
      <div class="row">
        <Field
          compact
          type="search"
          shortcut="F"
          label="Filter keys and values"
          value={filter}
          onInput={(q) => go(linkWith({ q }), true)}
        />
        <Checkbox
          label="Only differences"
          checked={onlyDifferences}
          onInput={(only) => go(linkWith({ only: only ? "differences" : null }))}
        />
        <div class="row compare-promote">
          <Field label="From" {...choice("from", from, names)} />
          <Field label="To" {...choice("to", to, targets)} />
          <Button
            kind="primary"
            whyNot={
              (to ? lacks("writer", to) : "Choose the target first.") ??
              (selected.size > 0 ? undefined : "Select keys first.")
            }
            onClick={promote}
          >
            Promote{selected.size > 0 && ` ${count(selected.size, "key")}`}…
          </Button>
        </div>
      </div>
      {proposed && (
        <Notice tone="accent">
          Your edits are proposed, and not published yet.{" "}
          <a href={link("changes", { id: proposed })}>Open the change</a>
        </Notice>
      )}
      {shown.length === 0 && rows.length > 0 ? (
        <Empty title={filter ? "No key matches" : "No differences"} />
      ) : (
        <div class="compare-matrix" style={{ "--columns": names.length }}>
          <Table
            label="Comparison"
            cursor={{ column: 2 }}
            columns={columns}
            rows={shown}
            keyOf={({ key }) => `=${key}`}
            classOf={({ key }) => (selected.has(key) ? "selected" : undefined)}
          />
        </div>
      )}
      {rows.length === 0 ? (
        <Empty title="These namespaces have no entries" />
      ) : (
        <p class="muted" role="status">
          {shown.length < rows.length && `${shown.length.toLocaleString("en")} of `}
          {count(rows.length, "key")}
          {tally.map(([number, mark]) => number > 0 && ` · ${count(number, mark, mark)}`)}
        </p>
      )}
      {environments.map((it) => (
        <Unsaved key={it.namespace} isNamed {...it} isCovered={edited === it} onSaved={saved} reload={reload} />
      ))}
      {edited && (
        <EntryDialog
          {...edited}
          {...opening}
          schemasOf={edited.rules.schemasOf}
          onClose={() => setOpening(undefined)}
        />
      )}
      {opened && <Values row={opened} {...{ names, lists }} onClose={() => go(linkWith({ key: null }), true)} />}
      {selection && (
        <Promote
          {...{ from, to, selection }}
          onClose={() => setSelection(undefined)}
          onConflict={() => {
            close();
            toast(`Nothing was written: somebody has changed ${to}. The comparison is refreshed.`);
          }}
          onSaved={({ change }) => {
            close();
            setSelected(new Map());
            if (change) go(link("changes", { id: change }));
          }}
        />
      )}
    </>
  );
}
