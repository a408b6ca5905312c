// One box that finds namespaces, keys and values. The text is not put into the URL of the page: it may be a secret.

import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { get, type Schemas, sleep } from "../api/client";
import { namespaces } from "../api/namespaces";
import { Dialog } from "../ui/dialog";
import { Failure, useLoad } from "../ui/load";
import { go, link } from "../ui/route";

const [NAMESPACES_SHOWN, ENTRIES_SHOWN] = [6, 50];

async function find(q: string, signal: AbortSignal): Promise<Schemas["SearchList"]["items"]> {
  const items: Schemas["SearchItem"][] = [];
  if (q === "") return items;
  // Waits for the next keystroke.
  await sleep(120);
  let cursor: string | undefined;
  do {
    const page: Schemas["SearchList"] = await get("search", { q, limit: ENTRIES_SHOWN, cursor }, signal);
    items.push(...page.items);
    cursor = page.pagination.nextCursor;
  } while (cursor && items.length < ENTRIES_SHOWN);
  return items;
}

export function Search({ onClose }: { onClose: () => void }): VNode {
  const [text, setText] = useState("");
  const [at, setAt] = useState(0);
  /** Enter was pressed before the results came. */
  const [isWaiting, setWaiting] = useState(false);
  const q = text.trim();
  const found = useLoad((signal) => find(q, signal), [q]);
  const paths = (namespaces.use() ?? []).filter(({ path }) => path.toLowerCase().includes(q.toLowerCase()));
  const results: { namespace: string; key?: string; value?: string }[] = [
    ...paths.slice(0, NAMESPACES_SHOWN).map(({ path }) => ({ namespace: path })),
    ...(found.data ?? []).map((item) => ({ ...item, value: item.in === "value" ? item.match : undefined })),
  ];
  useEffect(() => void document.getElementById(`result-${at}`)?.scrollIntoView({ block: "nearest" }), [at]);
  const open = (index: number): void => {
    const result = results[index];
    if (!result) return setWaiting(!found.data);
    onClose();
    go(link("entries", { ns: result.namespace, key: result.key }));
  };
  useEffect(() => void (isWaiting && found.data && open(0)), [found.data]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined || results.length === 0) return;
    event.preventDefault();
    setAt((at + step + results.length) % results.length);
  };
  const marked = (whole: string): VNode | string => {
    const start = q ? whole.toLowerCase().indexOf(q.toLowerCase()) : -1;
    const end = start + q.length;
    return start < 0 ? (
      whole
    ) : (
      <>
        {whole.slice(0, start)}
        <mark>{whole.slice(start, end)}</mark>
        {whole.slice(end)}
      </>
    );
  };
  return (
    <Dialog wide title="Search" onClose={onClose} onSubmit={() => open(at)}>
      <input
        type="text"
        role="combobox"
        aria-label="Namespace, key or value"
        placeholder="Namespace, key or value"
        aria-expanded
        aria-controls="results"
        aria-activedescendant={results[at] && `result-${at}`}
        autofocus
        autocomplete="off"
        value={text}
        onKeyDown={onKeyDown}
        onInput={(event) => {
          setText(event.currentTarget.value);
          setAt(0);
          setWaiting(false);
        }}
      />
      <Failure error={found.error} retry={found.reload} />
      <div id="results" class="results" role="listbox" aria-label="Results">
        {results.map(({ namespace, key, value }, index) => (
          <div
            id={`result-${index}`}
            role="option"
            class="mono"
            aria-selected={index === at}
            onClick={() => open(index)}
          >
            {key === undefined ? (
              marked(namespace)
            ) : (
              <>
                <span class="muted">{namespace}/</span>
                {marked(key)}
              </>
            )}
            {value !== undefined && <span class="muted"> = {marked(value)}</span>}
          </div>
        ))}
      </div>
      <p class="muted" role="status">
        {!found.data
          ? !found.error && "Searching…"
          : results.length === 0 && q
            ? "Nothing found. The values of secrets are not searched."
            : (found.data.length >= ENTRIES_SHOWN || paths.length > NAMESPACES_SHOWN) &&
              "Type more to see other results."}
      </p>
    </Dialog>
  );
}
