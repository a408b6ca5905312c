import type { VNode } from "preact";
import { lacks } from "../../api/me";
import { Empty, Screen, Tabs } from "../../ui/layout";
import { link, route } from "../../ui/route";
import { Grants } from "./grants";
import { NamespaceAccess } from "./namespace";

export function Access(): VNode {
  const isByNamespace = route.use().params.get("view") === "namespace";
  const whyNot = lacks("admin");
  if (whyNot)
    return (
      <Screen title="Access">
        <Empty title="You cannot manage access">{whyNot}</Empty>
      </Screen>
    );
  const views = [
    { title: "Grants", href: link("access"), current: !isByNamespace },
    { title: "Who has access", href: link("access", { view: "namespace" }), current: isByNamespace },
  ];
  const tabs = <Tabs label="Access" tabs={views} />;
  return isByNamespace ? <NamespaceAccess tabs={tabs} /> : <Grants tabs={tabs} />;
}
