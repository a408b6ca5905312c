// The state of the page is in the fragment of its URL: `#/entries?ns=shop/prod`.

import { useLayoutEffect } from "preact/hooks";
import { type Query, search } from "../api/client";
import { Store } from "./store";

export interface Route {
  screen: string;
  params: URLSearchParams;
}

function parse(hash: string): Route {
  const [, screen = "", query] = /^#\/(\w*)(?:\?(.*))?/.exec(hash) ?? [];
  return { screen, params: new URLSearchParams(query) };
}

export const route = new Store(parse(location.hash));

export function link(screen: string, query?: Query): string {
  return `#/${screen}${search(query)}`;
}

/** With `replace`, Back skips the current state. Use that for each keystroke of a filter. */
export function go(hash: string, replace = false): void {
  if (!mayGo(hash)) return;
  history[replace ? "replaceState" : "pushState"](null, "", hash);
  show();
}

/** The link to the current screen with other parameters. `null` removes one. */
export function linkWith(changes: Query): string {
  const { screen, params } = route.get();
  const kept = Object.fromEntries([...params.keys()].map((name) => [name, params.getAll(name)]));
  return link(screen, { ...kept, ...changes });
}

let shown = location.hash;
let guards = 0;
let tabHasEdits = (): boolean => false;

function show(): void {
  shown = location.hash;
  route.set(parse(shown));
}

/** For edits that outlive their screen. While there are some, it asks before the tab closes or signs out. */
export function guardTab(hasEdits: () => boolean): void {
  tabHasEdits = hasEdits;
}

export function mayLeave(): boolean {
  return (guards <= 0 && !tabHasEdits()) || confirm("You have unsaved edits. Leave this page?");
}

/** For a page that is about to be left. */
export function stopGuards(): void {
  guards = 0;
  guardTab(() => false);
}

function mayGo(hash: string): boolean {
  const [from, to] = [route.get(), parse(hash)];
  const stays = from.screen === to.screen && ["ns", "change"].every((it) => from.params.get(it) === to.params.get(it));
  return stays || guards <= 0 || mayLeave();
}

/** A hook: while there are unsaved edits, it asks before the tab closes, or the screen or its namespace changes. */
export function useLeaveGuard(hasEdits: boolean): void {
  useLayoutEffect(() => {
    guards += Number(hasEdits);
    return () => void (guards -= Number(hasEdits));
  }, [hasEdits]);
}

addEventListener("hashchange", () => {
  if (location.hash.startsWith("#key=")) return;
  // Back can also close a form within one screen.
  if (guards > 0 && document.querySelector("dialog[open]") ? mayLeave() : mayGo(location.hash)) show();
  else history.pushState(null, "", shown);
});
addEventListener("beforeunload", (event) => {
  if (guards > 0 || tabHasEdits()) event.preventDefault();
});
