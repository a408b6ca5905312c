import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, getAll } from "../../api/client";
import { lacks } from "../../api/me";
import { Button } from "../../ui/controls";
import { Age, count, Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { link, route } from "../../ui/route";
import { type Column, StackingTable } from "../../ui/table";
import { HookDetail } from "./detail";
import { SetHook } from "./form";
import { SigningSecret } from "./secret";
import { eventsOf, type Hook, hookPath, hostOf, State } from "./state";

/** The list has no lags, so each visible row asks for its own. */
function Lag({ name }: { name: string }): VNode {
  const { data, staleSince } = useLoad((signal) => get<Hook>(hookPath(name), {}, signal), [name], 10_000);
  const lag = staleSince ? undefined : data?.lag;
  return <span class={lag ? undefined : "muted"}>{lag === undefined ? "–" : count(lag, "revision")}</span>;
}

const COLUMNS: Column<Hook>[] = [
  { title: "Name", cell: ({ name }) => <a href={link("hooks", { name })}>{name}</a> },
  { title: "State", width: "84px", cell: (hook) => <State of={hook} /> },
  { title: "Receiver", optional: true, cell: (hook) => <code>{hostOf(hook)}</code> },
  { title: "Events", width: "30%", optional: true, cell: eventsOf },
  { title: "Lag", width: "120px", cell: ({ name }) => <Lag name={name} /> },
  {
    title: "Last attempt",
    width: "110px",
    optional: true,
    cell: ({ responses: [last] }) => <span class="muted">{last ? <Age time={last.timestamp} /> : "never"}</span>,
  },
];

function HookList(): VNode {
  const hooks = useLoad((signal) => getAll<Hook>("hooks", {}, signal), [], 5000);
  const [dialog, setDialog] = useState<VNode>();
  const close = (): void => {
    setDialog(undefined);
    hooks.reload();
  };
  const show = ({ name, secret }: Hook): void => {
    if (!secret) return close();
    setDialog(<SigningSecret {...{ name, secret }} onClose={close} />);
  };
  const create = (
    <Button kind="primary" icon="add" onClick={() => setDialog(<SetHook onClose={close} onSaved={show} />)}>
      New hook
    </Button>
  );
  return (
    <Screen title="Hooks" subtitle="A hook sends the events of the audit log to a receiver." actions={create}>
      <Loaded of={hooks}>
        {({ items }) =>
          items.length > 0 ? (
            <StackingTable label="Hooks" columns={COLUMNS} rows={items} keyOf={(hook) => hook.name} />
          ) : (
            <Empty title="No hooks yet">Tell a chat channel about changes, or start a pipeline.</Empty>
          )
        }
      </Loaded>
      {dialog}
    </Screen>
  );
}

export function Hooks(): VNode {
  const [name, whyNot] = [route.use().params.get("name"), lacks("admin")];
  if (!whyNot) return name ? <HookDetail key={name} name={name} /> : <HookList />;
  return (
    <Screen title="Hooks">
      <Empty title="You cannot manage hooks">{whyNot}</Empty>
    </Screen>
  );
}
