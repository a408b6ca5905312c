import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { get } from "../../api/client";
import { Age, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link } from "../../ui/route";
import { Actions } from "./actions";
import { Discussion } from "./discussion";
import { Edited } from "./edited";
import { Entries } from "./entries";
import { Status } from "./status";
import { type Change, namespacesOf } from "./steps";
import { useTitle } from "./title";
import { Warnings } from "./warnings";

const POLL_MS = 1500;
/** The header does not scroll, so a longer title would fill a phone. */
const TITLE_CHARS_MAX = 100;

/** One change. */
export function Review({ id }: { id: string }): VNode {
  const load = useLoad((signal) => get<Change>(`changes/${encodeURIComponent(id)}`, {}, signal), [id], POLL_MS);
  // The response to a step is newer than the last poll, and a poll may reach a node that lags.
  const newest = useRef<Change>(undefined);
  const keepNewest = (change: Change): Change =>
    (newest.current = newest.current && newest.current.updatedAt > change.updatedAt ? newest.current : change);
  const onDone = (result: Change): void => {
    if (result.id !== id) return go(link("changes", { id: result.id }));
    // Only reads have these.
    const { edited, warnings, selfApprovalIn } = newest.current ?? {};
    keepNewest(result.state === "draft" ? { edited, warnings, selfApprovalIn, ...result } : result);
    load.reload();
  };
  const shown = load.data && keepNewest(load.data);
  const reason = useTitle(shown?.reason, shown?.diff[0]?.namespace).trim();
  const [line = ""] = reason.split("\n");
  const isCut = [...line].length > TITLE_CHARS_MAX;
  const title = isCut ? `${[...line].slice(0, TITLE_CHARS_MAX).join("")}…` : line;
  const rest = isCut ? reason : reason.slice(line.length).trim();
  const subtitle = (
    <>
      <a href={link("changes")}>Reviews</a> / <code>{id}</code>
    </>
  );
  return (
    <Screen title={title || "Change"} subtitle={subtitle}>
      <Loaded of={load}>
        {(polled) => {
          const change = keepNewest(polled);
          return (
            <div class="changes-page changes-review">
              <div class="stack">
                {rest && <p class="text">{rest}</p>}
                <div class="row">
                  <Status change={change} />
                  <p class="muted">
                    <Person principal={change.author} /> proposed it <Age time={change.createdAt} /> for{" "}
                    {namespacesOf(change).map((ns, at) => [at > 0 && ", ", <a href={link("entries", { ns })}>{ns}</a>])}
                    {change.reverts && [
                      ". It reverts ",
                      <a href={link("changes", { id: change.reverts })}>{change.reverts}</a>,
                    ]}
                  </p>
                </div>
                <Warnings change={change} />
                <Actions change={change} onDone={onDone} />
                <Edited change={change} />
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
