import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { link } from "../../ui/route";
import { type Column, Table } from "../../ui/table";

const COLUMNS: Column<Schemas["Violation"]>[] = [
  { title: "Namespace", width: "22%", cell: ({ namespace }) => namespace },
  {
    title: "Key",
    width: "22%",
    cell: ({ namespace, key }) => (
      <a class="mono" href={link("entries", { ns: namespace, key })}>
        {key}
      </a>
    ),
  },
  {
    title: "Violation",
    cell: ({ pointer, message }) => (
      <span title={message}>
        <code>{pointer}</code> {message}
      </span>
    ),
  },
];

export function Violations({ rows }: { rows: Schemas["Violation"][] }): VNode {
  return (
    <div class="policies-violations stack">
      <Table label="Violations" columns={COLUMNS} rows={rows} keyOf={(row) => `${rows.indexOf(row)}`} />
    </div>
  );
}
