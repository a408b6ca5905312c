// A name covers the namespaces below it for grants, policies and hooks. The screens of a namespace show only that one.

import type { VNode } from "preact";
import { namespaces } from "../api/namespaces";
import { count } from "./layout";
import { link, linkWith } from "./route";

const LINKS_MAX = 8;

/** Links to the same screen of other namespaces. */
export function NamespaceLinks({ paths }: { paths: string[] }): VNode {
  return (
    <>
      {paths
        .slice(0, LINKS_MAX)
        .map((path, index) => [
          index > 0 && ", ",
          <a href={linkWith({ ns: path, at: null, to: null, change: null })}>{path}</a>,
        ])}
      {paths.length > LINKS_MAX && ` and ${count(paths.length - LINKS_MAX, "other")}`}
    </>
  );
}

/** A hook: the paths of the namespaces below. */
export function useBelow(namespace: string): string[] {
  return (namespaces.use() ?? []).map(({ path }) => path).filter((path) => path.startsWith(`${namespace}/`));
}

/** Links to the same screen of the namespaces below. Shows nothing if there are none. */
export function Below({ namespace }: { namespace: string }): VNode | null {
  const below = useBelow(namespace);
  if (below.length === 0) return null;
  return (
    <section class="card stack" aria-label="Namespaces below">
      <p>
        This shows only {namespace} itself. There is more in {count(below.length, "namespace")} below it:{" "}
        <NamespaceLinks paths={below} />.
      </p>
      <a href={link("start", { ns: namespace })}>Show recent changes in {namespace} and below</a>
    </section>
  );
}
