import type { VNode } from "preact";
import { get, type Page } from "../../api/client";
import { isWithin } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { NamespaceField } from "../../ui/controls";
import { Empty, Screen, Tabs } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { go, linkWith, route } from "../../ui/route";
import { Items } from "./items";
import type { Change } from "./steps";
import { openChanges, waitingForMe } from "./waiting";

const TABS = [
  { name: "", title: "Waiting for me", empty: "Nothing waits for you" },
  { name: "open", title: "Open", empty: "No open changes" },
  { name: "all", title: "All", empty: "No changes" },
] as const;

export function List(): VNode {
  const { params } = route.use();
  const tab = TABS.find(({ name }) => name === params.get("tab")) ?? TABS[0];
  const [typed, cursor] = [params.get("namespace") ?? "", params.get("cursor")];
  const namespace = typed.trim().replace(/\/$/, "");
  const problem = namespace ? namespaceProblem(namespace) : undefined;
  const load = async (signal: AbortSignal): Promise<Page<Change>> => {
    if (problem) return { items: [] };
    if (tab.name === "all") return get("changes", { namespace, cursor, limit: 50 }, signal);
    if (tab.name === "open") return { items: await openChanges(namespace, signal) };
    const waiting = await waitingForMe(await openChanges(undefined, signal));
    return { items: waiting.filter(({ diff }) => diff.some((it) => isWithin(it.namespace, namespace))) };
  };
  const page = useLoad(load, [tab, namespace, cursor], 3000);
  const next = page.data?.pagination?.nextCursor;
  const tabs = TABS.map((it) => ({ ...it, href: linkWith({ tab: it.name, cursor: null }), current: it === tab }));
  return (
    <Screen title="Reviews" tabs={<Tabs label="Changes" tabs={tabs} />}>
      <div class="changes-page stack">
        <div class="changes-filter">
          <NamespaceField
            compact
            type="search"
            label="Filter by namespace"
            value={typed}
            problem={problem}
            onInput={(namespace) => go(linkWith({ namespace, cursor: null }), true)}
          />
        </div>
        <Loaded of={page}>
          {({ items }) =>
            items.length === 0 ? (
              <Empty title={tab.empty + (namespace && ` in ${namespace}`)}>
                <p>Where a policy requires approvals, saving entries proposes a change. You review it here.</p>
              </Empty>
            ) : (
              <Items label={tab.title} changes={items} />
            )
          }
        </Loaded>
        <div class="row">
          {cursor && (
            <a class="button" href={linkWith({ cursor: null })}>
              Newest
            </a>
          )}
          {next && (
            <a class="button" href={linkWith({ cursor: next })}>
              Older
            </a>
          )}
        </div>
      </div>
    </Screen>
  );
}
