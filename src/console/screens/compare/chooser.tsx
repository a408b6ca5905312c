import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem, namespaces } from "../../api/namespaces";
import { Button, NamespaceField } from "../../ui/controls";
import { go, linkWith, route } from "../../ui/route";

const SUGGESTIONS_MAX = 5;

/** Other environments first: the same last segment, then the same parents, then siblings. */
function suggest(all: Schemas["Namespace"][], chosen: string[]): string[] {
  const last = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
  const folder = (path: string): string => path.slice(0, path.lastIndexOf("/") + 1);
  const [lasts, folders] = [new Set(chosen.map(last)), new Set(chosen.map(folder))];
  const shared = new Set(all.flatMap(({ path, parents = [] }) => (chosen.includes(path) ? parents : [])));
  const score = ({ path, parents = [] }: Schemas["Namespace"]): number =>
    4 * Number(lasts.has(last(path))) +
    2 * Number(parents.some((it) => shared.has(it))) +
    Number(folders.has(folder(path)));
  return all
    .map((it) => ({ path: it.path, score: score(it) }))
    .filter(({ path, score }) => !chosen.includes(path) && (score > 0 || chosen.length === 0))
    .sort((a, b) => b.score - a.score)
    .slice(0, SUGGESTIONS_MAX)
    .map(({ path }) => path);
}

/** The namespaces of the comparison. */
export function Chooser({ names }: { names: string[] }): VNode {
  const all = namespaces.use();
  const [typed, setTyped] = useState("");
  const [problem, setProblem] = useState<string>();
  const suggestions = useMemo(() => suggest(all ?? [], names), [all, names.join()]);
  const choose = (ns: string[]): void => go(linkWith({ ns, from: null, to: null }));
  const add = (event: Event): void => {
    event.preventDefault();
    const name = typed.trim();
    const why = names.includes(name) ? "It is in the comparison." : (namespaceProblem(name) ?? lacks("reader", name));
    setProblem(why);
    if (why) return;
    setTyped("");
    choose([...names, name]);
  };
  return (
    <form class="row compare-chooser" onSubmit={add}>
      {names.map((name) => (
        <span key={name} class="compare-chip">
          {name}
          <Button
            kind="quiet"
            icon="close"
            label={`Remove ${name}`}
            onClick={() => choose(names.filter((it) => it !== name))}
          />
        </span>
      ))}
      <NamespaceField compact label="Add a namespace" value={typed} onInput={setTyped} problem={problem} />
      <Button submit writes={false}>
        Add
      </Button>
      {!route.get().params.has("service") &&
        suggestions.map((name) => (
          <Button key={name} kind="quiet" icon="add" label={`Add ${name}`} onClick={() => choose([...names, name])}>
            {name}
          </Button>
        ))}
    </form>
  );
}
