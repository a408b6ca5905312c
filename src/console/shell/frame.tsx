// The navigation around the current screen.

import type { VNode } from "preact";
import { useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { lacks, me } from "../api/me";
import { namespaces, refreshNamespaces } from "../api/namespaces";
import { adminScreen } from "../screens/admin/load";
import { Audit } from "../screens/audit";
import { Changes } from "../screens/changes";
import { useWaiting } from "../screens/changes/waiting";
import { Compare } from "../screens/compare";
import { Connect } from "../screens/connect";
import { Entries } from "../screens/entries";
import { History } from "../screens/history";
import { Instances } from "../screens/instances";
import { Start } from "../screens/start";
import { Button } from "../ui/controls";
import { Icon, type IconName } from "../ui/icon";
import { Badge, Empty, Screen } from "../ui/layout";
import { Failure, useLoad } from "../ui/load";
import { link, route } from "../ui/route";
import { NewNamespace } from "./new-namespace";
import { Search } from "./search";
import { Shortcuts } from "./shortcuts";
import { Tree } from "./tree";

interface Item {
  name: string;
  title: string;
  icon: IconName;
  View: () => VNode;
}

const WORK: Item[] = [
  { name: "start", title: "Overview", icon: "home", View: Start },
  { name: "changes", title: "Reviews", icon: "review", View: Changes },
  { name: "compare", title: "Compare", icon: "compare", View: Compare },
  { name: "audit", title: "Audit log", icon: "audit", View: Audit },
];
const ADMINISTRATION: Item[] = [
  { name: "access", title: "Access", icon: "person", View: adminScreen("Access") },
  { name: "keys", title: "API keys", icon: "key", View: adminScreen("Keys") },
  { name: "policies", title: "Policies", icon: "policy", View: adminScreen("Policies") },
  { name: "quotas", title: "Quotas", icon: "quota", View: adminScreen("Quotas") },
  { name: "hooks", title: "Hooks", icon: "hook", View: adminScreen("Hooks") },
  { name: "cluster", title: "Cluster", icon: "cluster", View: adminScreen("Cluster") },
];
const OF_NAMESPACE = new Map([
  ["entries", Entries],
  ["history", History],
  ["instances", Instances],
  ["connect", Connect],
]);

export function Logo(): VNode {
  return (
    <a class="logo" href={link("start")}>
      <img src="ui/icon.svg" alt="" width={22} height={22} />
      Confman
    </a>
  );
}

export function Frame({ onSignOut }: { onSignOut: () => void }): VNode {
  const { params } = route.use();
  const screen = route.get().screen || "start";
  const namespace = (OF_NAMESPACE.has(screen) && params.get("ns")) || "";
  const [dialog, setDialog] = useState<"search" | "namespace">();
  const [isMenuOpen, setMenuOpen] = useState(false);
  const [list, refresh] = [namespaces.use(), useLoad(refreshNamespaces, [], 5000)];
  const waiting = useWaiting(`${screen} ${namespace}`);
  const main = useRef<HTMLElement>(null);
  useLayoutEffect(() => setMenuOpen(false), [screen, params]);
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      const isTyping = (event.target as Element).closest("input:not([type=checkbox]), textarea, select");
      const isSearch = event.ctrlKey || event.metaKey ? event.key === "k" : event.key === "/" && !isTyping;
      if (!isSearch || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      setDialog("search");
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);

  const links = (items: Item[]): VNode[] =>
    items.map(({ name, title, icon }) => (
      <a href={link(name)} aria-current={screen === name ? "page" : undefined}>
        <Icon name={icon} />
        <span class="grow">{title}</span>
        {name === "changes" && waiting > 0 && (
          <Badge tone="accent" title="Changes that wait for you">
            {waiting}
          </Badge>
        )}
      </a>
    ));
  const item = [...WORK, ...ADMINISTRATION].find(({ name }) => name === screen);
  const View = (namespace && OF_NAMESPACE.get(screen)) || item?.View || Unknown;
  const close = (): void => setDialog(undefined);
  const { principal, name, grants } = me.use();
  return (
    <div class={`frame ${isMenuOpen ? "menu-open" : ""}`}>
      <header>
        <button class="button skip" onClick={() => main.current?.focus()}>
          Skip to the content
        </button>
        <span class="menu">
          <Button kind="quiet" icon="menu" label="Menu" onClick={() => setMenuOpen(!isMenuOpen)} />
        </span>
        <Logo />
        <button class="button find" aria-keyshortcuts="/ Control+K" onClick={() => setDialog("search")}>
          <Icon name="search" />
          <span class="grow">
            Search<span class="optional"> namespaces, keys and values</span>
          </span>
          <kbd class="badge optional" aria-hidden="true">
            /
          </kbd>
        </button>
        <span
          class="grow clip muted who"
          title={grants.map((it) => `${it.role} on ${it.prefix ?? "everything"}`).join("\n")}
        >
          {name ? [<bdi>{name}</bdi>, ` (${principal})`] : principal}
        </span>
        <Button kind="quiet" onClick={onSignOut}>
          Sign out
        </Button>
      </header>
      <nav aria-label="Main">
        {links(WORK)}
        <div class="heading row">
          <span class="grow">Namespaces</span>
          <Button
            kind="quiet"
            icon="add"
            label="New namespace"
            whyNot={lacks("writer")}
            onClick={() => setDialog("namespace")}
          />
        </div>
        {list?.length ? (
          <Tree namespaces={list} current={namespace} />
        ) : (
          <div class="tree heading">
            {list ? "None yet" : refresh.error ? <Failure error={refresh.error} /> : "Loading…"}
          </div>
        )}
        <div class="heading">Administration</div>
        {links(ADMINISTRATION)}
        <a href="docs" target="_blank">
          <Icon name="book" />
          <span class="grow">Manual</span>
        </a>
      </nav>
      <main ref={main} tabIndex={-1}>
        <Guarded key={`${screen} ${namespace}`} View={View} />
      </main>
      <Shortcuts />
      {dialog === "search" && <Search onClose={close} />}
      {dialog === "namespace" && <NewNamespace onClose={close} />}
    </div>
  );
}

/** A screen that fails leaves the navigation working. */
function Guarded({ View }: { View: () => VNode }): VNode {
  const [error, retry] = useErrorBoundary(console.error) as [unknown, () => void];
  return error ? (
    <Screen title="This screen has failed">
      <Failure error={error} retry={retry} />
    </Screen>
  ) : (
    <View />
  );
}

function Unknown(): VNode {
  return (
    <Screen title="Not found">
      <Empty title="This address names no screen">
        <a href={link("start")}>Go to the start</a>
      </Empty>
    </Screen>
  );
}
