// The recent changes, with their filters.

import type { VNode } from "preact";
import { isWithin, lacks } from "../../api/me";
import { namespaceProblem, namespaces } from "../../api/namespaces";
import { durationMs } from "../../rollout/syntax";
import { Button, Field, NamespaceField } from "../../ui/controls";
import { Empty } from "../../ui/layout";
import { Loaded } from "../../ui/load";
import { go, link, linkWith, route } from "../../ui/route";
import { useFeed } from "./feed";
import { type OnRevert, WriteRow } from "./revision";

const PERIODS = new Map([
  ["", "Any time"],
  ["15m", "Last 15 minutes"],
  ["1h", "Last hour"],
  ["6h", "Last 6 hours"],
  ["24h", "Last 24 hours"],
  ["168h", "Last 7 days"],
]);

export function Recent({ onRevert }: { onRevert: OnRevert }): VNode {
  const { params } = route.use();
  const typed = params.get("ns") ?? "";
  const namespace = typed.trim().replace(/\/$/, "");
  const since = [...PERIODS.keys()].find((period) => period === params.get("since")) ?? "";
  const whyNot = namespace && (namespaceProblem(namespace) ?? whyUnreadable(namespace));
  return (
    <section class="stack">
      <div class="row recent-filters">
        <h2>Recent changes</h2>
        <NamespaceField
          compact
          type="search"
          label="Filter by namespace"
          value={typed}
          onInput={(ns) => go(linkWith({ ns }), true)}
        />
        <Field
          compact
          label="Period"
          options={[...PERIODS]}
          value={since}
          onInput={(since) => go(linkWith({ since }), true)}
        />
      </div>
      {whyNot ? <Empty title="Choose a namespace">{whyNot}</Empty> : <List {...{ namespace, since, onRevert }} />}
    </section>
  );
}

function whyUnreadable(namespace: string): string | undefined {
  return namespaces.get()?.some(({ path }) => isWithin(path, namespace)) ? undefined : lacks("reader", namespace);
}

function List({ namespace, since, onRevert }: { namespace: string; since: string; onRevert: OnRevert }): VNode {
  const feed = useFeed(namespace, since ? durationMs(since) : 0);
  return (
    <Loaded of={feed}>
      {({ items, hasMore }) => (
        <>
          {namespace && <p class="muted">In {namespace}, in the namespaces below it, and in what they inherit.</p>}
          {items.length > 0 ? (
            <ol class="recent-list" aria-label="Recent changes">
              {items.map((write) => (
                <li key={write[0].revision}>
                  <WriteRow write={write} onRevert={onRevert} />
                </li>
              ))}
            </ol>
          ) : (
            <Empty title={hasMore ? "No changes so far" : "No changes"}>
              {(namespace || since) && <a href={link("start")}>Clear the filters</a>}
            </Empty>
          )}
          {(hasMore || since) && items.some(([{ series }]) => series) && (
            <p class="muted">A large write can have older revisions than those listed. Its revert takes back all.</p>
          )}
          {hasMore && (
            <Button busy={feed.busy} onClick={feed.more}>
              Load older
            </Button>
          )}
        </>
      )}
    </Loaded>
  );
}
