// A name covers the namespaces below it for grants, policies and hooks. The screens of a namespace show only that one.

import type { VNode } from "preact";
import { namespaces } from "../api/namespaces";
import { count } from "./layout";
import { link, linkWith } from "./route";

const LINKS_MAX = 8;

/** For an empty result: links to the same screen of the namespaces below. Shows nothing if there are none. */
export function Below({ namespace }: { namespace: string }): VNode | null {
  const below = (namespaces.use() ?? []).filter(({ path }) => path.startsWith(`${namespace}/`));
  if (below.length === 0) return null;
  const links = below.slice(0, LINKS_MAX).map(({ path }, index) => (
    <>
      {index > 0 && ", "}
      <a href={linkWith({ ns: path, at: null, to: null, change: null })}>{path}</a>
    </>
  ));
  return (
    <section class="card stack" aria-label="Namespaces below">
      <p>
        This shows only {namespace} itself. There is more in {count(below.length, "namespace")} below it: {links}
        {below.length > LINKS_MAX && ` and ${count(below.length - LINKS_MAX, "other")}`}.
      </p>
      <a href={link("start", { ns: namespace })}>Show recent changes in {namespace} and below</a>
    </section>
  );
}
