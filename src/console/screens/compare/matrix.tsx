import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { lacks } from "../../api/me";
import { own } from "../../save/edit";
import { Button, Checkbox, Field } from "../../ui/controls";
import { Badge, count, Empty } from "../../ui/layout";
import { go, link, linkWith, route } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { toast } from "../../ui/toast";
import { Promote, type Selection } from "./promote";
import { matches, type Row } from "./rows";
import { Cell, Values } from "./values";

const TONES = { missing: "danger", different: "warning", unknown: undefined } as const;

/** Keys by namespaces. */
export function Matrix({ names, rows, reload }: { names: string[]; rows: Row[]; reload: () => void }): VNode {
  const { params } = route.use();
  const [filter, onlyDifferences] = [params.get("q") ?? "", params.get("only") === "differences"];
  const pick = (name: string, among: string[]): string => among.find((it) => it === params.get(name)) ?? among[0] ?? "";
  const from = pick("from", names);
  const targets = names.filter((name) => name !== from);
  const to = pick("to", targets);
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
      cell: ({ key }) => (
        <a class="mono" title={key} href={linkWith({ key })}>
          {key}
        </a>
      ),
    },
    ...names.map((name, at) => ({
      title: <span title={name}>{name}</span>,
      cell: ({ entries, reference }: Row) => <Cell entry={entries[at]} reference={reference} />,
    })),
    {
      title: "Difference",
      width: names.length > 2 ? "156px" : "96px",
      optional: true,
      cell: ({ marks }) =>
        marks.length === 0 ? (
          <span class="muted">same</span>
        ) : (
          marks.map((mark) => [<Badge tone={TONES[mark]}>{mark}</Badge>, " "])
        ),
    },
  ];
  const choice = (name: string, value: string, among: string[]) => ({
    value,
    options: among.map((it) => [it, it] as const),
    onInput: (value: string) => go(linkWith({ [name]: value }), true),
  });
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
            whyNot={lacks("writer", to) ?? (selected.size > 0 ? undefined : "Select keys first.")}
            onClick={promote}
          >
            Promote{selected.size > 0 && ` ${count(selected.size, "key")}`}…
          </Button>
        </div>
      </div>
      {shown.length === 0 ? (
        <Empty
          title={rows.length === 0 ? "These namespaces have no entries" : filter ? "No key matches" : "No differences"}
        />
      ) : (
        <div class="compare-matrix" style={{ "--columns": names.length + 2 }}>
          <Table
            label="Comparison"
            columns={columns}
            rows={shown}
            keyOf={({ key }) => `=${key}`}
            classOf={({ key }) => (selected.has(key) ? "selected" : undefined)}
          />
        </div>
      )}
      {rows.length > 0 && (
        <p class="muted" role="status">
          {shown.length < rows.length && `${shown.length.toLocaleString("en")} of `}
          {count(rows.length, "key")}
          {tally.map(([number, mark]) => number > 0 && ` · ${count(number, mark, mark)}`)}
        </p>
      )}
      {opened && <Values row={opened} names={names} onClose={() => go(linkWith({ key: null }), true)} />}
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
