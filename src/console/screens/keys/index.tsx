import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { Expiry, RightsBadges, RightsList, rightsOf } from "../../rights/badges";
import { Button, Field } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { Age, Badge, Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { SecretOnce } from "../../ui/prompt";
import { go, linkWith, route } from "../../ui/route";
import { type Column, StackingTable } from "../../ui/table";
import { CreateKey } from "./create";
import { isOwn, RevokeKey, RotateKey } from "./retire";

type ApiKey = Schemas["ApiKey"];

/** A row has no room for many grants. */
function Details({ of }: { of: ApiKey }): VNode {
  return (
    <Dialog title={`API key ${of.name}`} onClose={() => go(linkWith({ name: null }), true)}>
      <p>
        <Person principal={of.createdBy} /> created it <Age time={of.createdAt} /> for the principal{" "}
        <Person principal={of.principal} />. Expiry: {of.expiresAt ? new Date(of.expiresAt).toLocaleString() : "never"}.
      </p>
      <h3>Grants</h3>
      <RightsList of={of} />
    </Dialog>
  );
}

export function Keys(): VNode {
  const whyNot = lacks("admin");
  const { params } = route.use();
  const filter = params.get("q") ?? "";
  const keys = useLoad(
    async (signal) => (whyNot ? [] : (await get<Schemas["ApiKeyList"]>("keys", {}, signal)).items),
    [whyNot],
    10_000,
  );
  const [dialog, setDialog] = useState<VNode>();
  const close = (): void => {
    setDialog(undefined);
    keys.reload();
  };
  const show = ({ apiKey, secret }: Schemas["ApiKeySecret"], note?: string): void => {
    const hint = "Clients read it from CONFMAN_KEY, or send it in the header X-API-Key.";
    setDialog(<SecretOnce title={`Secret of ${apiKey.name}`} {...{ secret, hint, note }} onClose={close} />);
  };
  const columns: Column<ApiKey>[] = [
    {
      title: "Name",
      width: "18%",
      cell: (key) => [<a href={linkWith({ name: key.name })}>{key.name}</a>, " ", isOwn(key) && <Badge>you</Badge>],
    },
    { title: "Principal", width: "14%", optional: true, cell: (key) => <Person principal={key.principal} /> },
    { title: "Grants", cell: (key) => <RightsBadges of={key} /> },
    { title: "Expires", width: "100px", optional: true, cell: (key) => <Expiry time={key.expiresAt} /> },
    {
      title: "Created",
      width: "170px",
      optional: true,
      cell: (key) => (
        <span class="muted">
          <Age time={key.createdAt} /> by <Person principal={key.createdBy} />
        </span>
      ),
    },
    {
      title: "",
      width: "76px",
      cell: (key) => [
        <Button
          kind="quiet"
          icon="undo"
          label={`Rotate ${key.name}`}
          onClick={() => setDialog(<RotateKey of={key} onClose={close} onRotated={show} />)}
        />,
        <Button
          kind="quiet"
          icon="delete"
          label={`Revoke ${key.name}`}
          onClick={() => setDialog(<RevokeKey of={key} onClose={close} />)}
        />,
      ],
    },
  ];
  const list = (all: ApiKey[]): VNode => {
    const words = (key: ApiKey): string => [key.name, key.principal, ...rightsOf(key)].join(" ").toLowerCase();
    const rows = all.filter((key) => words(key).includes(filter.trim().toLowerCase()));
    if (whyNot) return <Empty title="You cannot manage API keys">{whyNot}</Empty>;
    if (rows.length > 0)
      return <StackingTable label="API keys" columns={columns} rows={rows} keyOf={(key) => key.name} />;
    if (all.length > 0) return <Empty title="No key matches the filter" />;
    return <Empty title="No API keys yet">Create one for each team, service and pipeline.</Empty>;
  };
  const create = (): void => setDialog(<CreateKey onClose={close} onCreated={show} />);
  const actions = [
    !whyNot && <Field compact type="search" label="Filter" value={filter} onInput={(q) => go(linkWith({ q }), true)} />,
    <Button kind="primary" icon="add" whyNot={whyNot} onClick={create}>
      New key
    </Button>,
  ];
  const opened = keys.data?.find(({ name }) => name === params.get("name"));
  const subtitle = "The keys that you may manage. Those in configuration files are not listed.";
  return (
    <Screen title="API keys" subtitle={subtitle} actions={actions}>
      <Loaded of={keys}>{list}</Loaded>
      {opened && <Details of={opened} />}
      {dialog}
    </Screen>
  );
}
