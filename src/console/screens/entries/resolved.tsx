// What a saved value with references resolves to. Each entry asks by itself, because one broken reference fails a list.

import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { type Entry, get, pathOf, sleep } from "../../api/client";
import { isBroken } from "../../api/references";
import { Excerpt } from "../../ui/excerpt";
import { messageOf, useLoad } from "../../ui/load";
import type { EntryMap } from "./live";

/** A row that only scrolls past sends no request. */
const DELAY_MS = 80;
const RETRY_MS = 5000;
const TITLE_MAX = 1000;

interface Resolution {
  text: string;
  isBroken?: boolean;
}

const stamps = new WeakMap<EntryMap, string>();

/** A text that changes with any entry, and stays the same if the entries are only read again. */
function stampOf(entries: EntryMap): string {
  const stamp = stamps.get(entries) ?? Array.from(entries.values(), (it) => it.revision + (it.from ?? "")).join();
  stamps.set(entries, stamp);
  return stamp;
}

async function resolve({ namespace, key }: Entry, signal: AbortSignal): Promise<Resolution> {
  await sleep(DELAY_MS);
  // The table may come from a node that is ahead of the one that gets this request.
  const query = { effective: true, resolve: true, consistency: "linearizable" };
  try {
    const { secret, value } = await get<Entry>(pathOf("config", namespace, key), query, signal);
    return { text: secret ? "•••••••• (uses a secret)" : value || "(empty)" };
  } catch (error) {
    if (!isBroken(error)) throw error;
    return { text: error.message.replace(`cannot resolve ${key}:`, "Broken:"), isBroken: true };
  }
}

interface Props {
  entry: Entry;
  /** The effective entries of its namespace. */
  entries: EntryMap;
  /** Shows the whole text instead of one line. */
  isFull?: boolean;
}

export function Resolved({ entry, entries, isFull }: Props): VNode {
  const { data, error, reload } = useLoad(
    (signal) => resolve(entry, signal),
    [entry.namespace, entry.key, entry.value],
  );
  // A reload keeps the old text in place until the new one arrives.
  useEffect(reload, [stampOf(entries)]);
  useEffect(() => {
    if (error === undefined) return;
    const timer = setTimeout(reload, RETRY_MS);
    return () => clearTimeout(timer);
  }, [error]);
  const text = error === undefined ? (data?.text ?? "…") : `Unknown. ${messageOf(error)}`;
  const tone = data?.isBroken ? "problem" : "muted";
  if (isFull) {
    return (
      <p class={`text ${tone}`}>
        {!data?.isBroken && "The saved value resolves to: "}
        <code>{text}</code>
      </p>
    );
  }
  return (
    <span class={`entries-resolved clip ${tone}`} title={text.slice(0, TITLE_MAX)}>
      → <Excerpt text={text} others={[entry.value]} />
    </span>
  );
}
