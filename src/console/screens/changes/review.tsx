import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { send } from "../../api/client";
import { Age, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { go, link } from "../../ui/route";
import { Actions } from "./actions";
import { setClock } from "./clock";
import { Discussion } from "./discussion";
import { Entries } from "./entries";
import { Status } from "./status";
import { type Change, namespacesOf, policiesFor } from "./steps";

const POLL_MS = 1500;

/** One change. */
export function Review({ id }: { id: string }): VNode {
  const load = useLoad(
    async (signal) => {
      const { headers, text } = await send("GET", `changes/${encodeURIComponent(id)}`, { signal });
      setClock(headers);
      const change = JSON.parse(text) as Change;
      return { change, policies: await policiesFor([change], signal) };
    },
    [id],
    POLL_MS,
  );
  // The response to a step is newer than the last poll, and a poll may reach a node that lags.
  const newest = useRef<Change>(undefined);
  const keepNewest = (change: Change): Change =>
    (newest.current = newest.current && newest.current.updatedAt > change.updatedAt ? newest.current : change);
  const onDone = (result: Change): void => {
    if (result.id !== id) return go(link("changes", { id: result.id }));
    keepNewest(result);
    load.reload();
  };
  const subtitle = (
    <>
      <a href={link("changes")}>Reviews</a> / <code>{id}</code>
    </>
  );
  return (
    <Screen title="Change" subtitle={subtitle}>
      <Loaded of={load}>
        {({ change: polled, policies }) => {
          const change = keepNewest(polled);
          return (
            <div class="changes-page changes-review">
              <div class="stack">
                <h2 class="text">{change.reason}</h2>
                <div class="row">
                  <Status change={change} />
                  <p class="muted">
                    {change.author} proposed it <Age time={change.createdAt} /> for{" "}
                    {namespacesOf(change).map((ns, at) => [at > 0 && ", ", <a href={link("entries", { ns })}>{ns}</a>])}
                    {change.reverts && [
                      ". It reverts ",
                      <a href={link("changes", { id: change.reverts })}>{change.reverts}</a>,
                    ]}
                  </p>
                </div>
                <Actions change={change} policies={policies} onDone={onDone} />
                <Entries change={change} />
              </div>
              <Discussion change={change} onDone={onDone} />
            </div>
          );
        }}
      </Loaded>
    </Screen>
  );
}
