import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, request, type Schemas } from "../../api/client";
import { Button } from "../../ui/controls";
import { Age, Badge, count, Notice, Screen } from "../../ui/layout";
import { Failure, Loaded, useAction, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link } from "../../ui/route";
import { type Column, Table } from "../../ui/table";
import { DeleteHook, SetHook, SkipMessage } from "./form";
import { RotateSecret } from "./secret";
import { eventsOf, failureOf, type Hook, hookPath, hostOf, resultOf, State } from "./state";

type Delivery = Schemas["HookResponse"];

const COLUMNS: Column<Delivery>[] = [
  {
    title: "Result",
    width: "110px",
    cell: ({ delivered }) => (
      <Badge tone={delivered ? "success" : "danger"}>{delivered ? "delivered" : "failed"}</Badge>
    ),
  },
  { title: "Response", cell: (it) => <span title={resultOf(it)}>{resultOf(it)}</span> },
  { title: "Revision", width: "20%", optional: true, cell: ({ revision }) => <code>{revision}</code> },
  { title: "Time", width: "120px", cell: ({ timestamp }) => <Age time={timestamp} /> },
];

function Deliveries({ of, onSkip }: { of: Hook; onSkip: (revision: string) => void }): VNode {
  const rows = of.responses;
  const failure = failureOf(of);
  return (
    <>
      <p>
        <State of={of} /> {eventsOf(of)} go to <code>{hostOf(of)}</code> as{" "}
        {of.format === "slack" ? "text for Slack" : "JSON"}, {of.values ? "with" : "without"} values.
        {of.lag !== undefined && ` Lag: ${count(of.lag, "revision")}.`}
      </p>
      {of.paused ? (
        <Notice tone="warning">
          A backup was restored, which pauses all hooks. Edit and save this one to resume it.
        </Notice>
      ) : (
        failure && (
          <Notice tone="danger">
            <p class="grow">
              Check the receiver, and hooks.allow on each node. The leader repeats the message with growing pauses, so
              no event is lost. For an attempt at once, edit and save the hook. Skip the message only if the receiver
              will never accept it.
            </p>
            <Button kind="quiet" onClick={() => onSkip(failure.revision)}>
              Skip…
            </Button>
          </Notice>
        )
      )}
      <h2>Last deliveries</h2>
      <p class="muted">
        The hook has reached revision <code>{of.position}</code>.
      </p>
      {rows.length > 0 ? (
        <Table label="Last deliveries" columns={COLUMNS} rows={rows} keyOf={(row) => `${rows.indexOf(row)}`} />
      ) : (
        <p class="muted">No event was sent yet. Test messages are not listed.</p>
      )}
    </>
  );
}

export function HookDetail({ name }: { name: string }): VNode {
  const hook = useLoad((signal) => get<Hook>(hookPath(name), {}, signal), [name], 2000);
  const [dialog, setDialog] = useState<VNode>();
  const [tested, setTested] = useState<Delivery>();
  const { run, busy, error } = useAction();
  const close = (): void => {
    setDialog(undefined);
    setTested(undefined);
    hook.reload();
  };
  const test = async (): Promise<void> => {
    setTested(undefined);
    setTested(await request<Delivery>("POST", `${hookPath(name)}/test`, { isRead: true, once: true }));
  };
  const { data } = hook;
  const remove = (of: Hook): void =>
    setDialog(<DeleteHook of={of} onClose={close} onDeleted={() => go(link("hooks"), true)} />);
  const skip = (revision: string): void => setDialog(<SkipMessage name={name} revision={revision} onClose={close} />);
  const actions = data && [
    <Button kind="danger" onClick={() => remove(data)}>
      Delete
    </Button>,
    <Button onClick={() => setDialog(<RotateSecret name={name} onClose={close} />)}>Rotate…</Button>,
    <Button writes icon="hook" busy={busy} onClick={() => run(test)}>
      Send test
    </Button>,
    <Button kind="primary" onClick={() => setDialog(<SetHook of={data} onClose={close} onSaved={close} />)}>
      Edit
    </Button>,
  ];
  const subtitle = [
    <a href={link("hooks")}>All hooks</a>,
    data && [" · Changed ", <Age time={data.updatedAt} />, " by ", <Person principal={data.updatedBy} />],
  ];
  return (
    <Screen title={`Hook ${name}`} subtitle={subtitle} actions={actions}>
      <Failure error={error} />
      {tested && (
        <div role="status">
          <Notice tone={tested.delivered ? "success" : "danger"}>
            The test message {tested.delivered ? "was delivered" : "has failed"}: {resultOf(tested)}
          </Notice>
        </div>
      )}
      <Loaded of={hook}>{(hook) => <Deliveries of={hook} onSkip={skip} />}</Loaded>
      {dialog}
    </Screen>
  );
}
