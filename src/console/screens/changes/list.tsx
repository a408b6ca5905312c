import type { VNode } from "preact";
import { get, type Page } from "../../api/client";
import { isWithin } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { NamespaceField } from "../../ui/controls";
import { Age, count, Empty, Screen, Tabs } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { go, link, linkWith, route } from "../../ui/route";
import { Status } from "./status";
import { type Change, countedApprovals, namespacesOf } from "./steps";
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
  const namespace = typed.replace(/\/$/, "");
  const problem = namespace ? namespaceProblem(namespace) : undefined;
  const load = async (signal: AbortSignal): Promise<Page<Change>> => {
    if (problem) return { items: [] };
    if (tab.name === "all") return get("changes", { namespace, cursor, limit: 50 }, signal);
    if (tab.name === "open") return { items: await openChanges(namespace, signal) };
    const waiting = await waitingForMe(signal);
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
              <ul class="changes-list" aria-label={tab.title}>
                {items.map((change) => (
                  <Item key={change.id} change={change} />
                ))}
              </ul>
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

function Item({ change }: { change: Change }): VNode {
  const { id, reason, author, diff, approvalsNeeded, comments } = change;
  return (
    <li>
      <a class="row" href={link("changes", { id })}>
        <div class="grow">
          <h3 class="clip">{reason}</h3>
          <div class="muted">
            {count(diff.length, "entry", "entries")} in {namespacesOf(change).join(", ")} · {author} ·{" "}
            <Age time={change.createdAt} />
            {comments.length > 0 && ` · ${count(comments.length, "comment")}`}
          </div>
        </div>
        {change.state === "draft" && approvalsNeeded > 0 && (
          <span class="muted optional">
            {countedApprovals(change)} of {count(approvalsNeeded, "approval")}
          </span>
        )}
        {change.progress && (
          <span class="muted optional">
            stage {change.progress.stage} of {change.rollout?.stages?.length}
          </span>
        )}
        <Status change={change} />
      </a>
    </li>
  );
}
