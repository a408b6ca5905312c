import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { Button } from "../../ui/controls";
import { Age, Badge, Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import { type Column, StackingTable } from "../../ui/table";
import { DeleteQuota, lacksQuota, SetQuota } from "./form";
import { sizeText } from "./size";
import "./style.css";

type Quota = Schemas["Quota"];

const NEARLY_FULL = 0.8;

function Use(props: { label: string; used: number; max?: number; format: (number: number) => string }): VNode {
  const { label, used, max, format } = props;
  if (max === undefined) return <span class="muted">{format(used)}, unlimited</span>;
  const ratio = used >= max ? 1 : used / max;
  const [percent, text] = [Math.floor(100 * ratio), `${format(used)} of ${format(max)}`];
  const tone = ratio === 1 ? "danger" : ratio >= NEARLY_FULL ? "warning" : undefined;
  return (
    <div class="quotas-use">
      <div
        class={`quotas-meter ${tone ?? ""}`}
        role="meter"
        aria-label={label}
        aria-valuenow={percent}
        aria-valuetext={text}
      >
        <span style={{ width: `${percent}%` }} />
      </div>
      <span class="clip">{text}</span>
      {tone && <Badge tone={tone}>{used > max ? "exceeded" : ratio === 1 ? "full" : `${percent}%`}</Badge>}
    </div>
  );
}

export function Quotas(): VNode {
  const quotas = useLoad(async (signal) => (await get<Schemas["QuotaList"]>("quotas", {}, signal)).items, [], 5000);
  const [dialog, setDialog] = useState<VNode>();
  const close = (): void => {
    setDialog(undefined);
    quotas.reload();
  };
  const edit = (of?: Quota): void => setDialog(<SetQuota of={of} all={quotas.data ?? []} onClose={close} />);
  const columns: Column<Quota>[] = [
    { title: "Namespace", width: "20%", cell: ({ path }) => <a href={link("entries", { ns: path })}>{path}</a> },
    {
      title: "Entries",
      cell: ({ path, entries, maxEntries }) => (
        <Use label={`Entries of ${path}`} used={entries} max={maxEntries} format={(it) => it.toLocaleString("en")} />
      ),
    },
    {
      title: "Size",
      cell: ({ path, bytes, maxBytes }) => (
        <Use label={`Size of ${path}`} used={bytes} max={maxBytes} format={sizeText} />
      ),
    },
    {
      title: "Changed",
      width: "170px",
      optional: true,
      cell: (quota) => (
        <span class="muted">
          <Age time={quota.updatedAt} /> by <Person principal={quota.updatedBy} />
        </span>
      ),
    },
    {
      title: "",
      width: "76px",
      cell: (quota) => {
        const [{ path }, whyNot] = [quota, lacksQuota(quota.path)];
        const remove = (): void => setDialog(<DeleteQuota path={path} onClose={close} />);
        return [
          <Button kind="quiet" icon="edit" label={`Edit ${path}`} whyNot={whyNot} onClick={() => edit(quota)} />,
          <Button kind="quiet" icon="delete" label={`Delete ${path}`} whyNot={whyNot} onClick={remove} />,
        ];
      },
    },
  ];
  const create = (
    <Button kind="primary" icon="add" whyNot={lacks("admin")} onClick={() => edit()}>
      New quota
    </Button>
  );
  return (
    <Screen
      title="Quotas"
      subtitle="A quota limits a namespace together with all namespaces below it."
      actions={create}
    >
      <Loaded of={quotas}>
        {(rows) =>
          rows.length > 0 ? (
            <StackingTable label="Quotas" columns={columns} rows={rows} keyOf={(quota) => quota.path} />
          ) : (
            <Empty title="No quotas yet">
              Limit the entries and bytes of a team, so that it cannot fill the cluster.
            </Empty>
          )
        }
      </Loaded>
      {dialog}
    </Screen>
  );
}
