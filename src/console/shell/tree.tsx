// The tree of namespaces.

import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { environmentsOf } from "../api/environments";
import { keptIn, version } from "../screens/entries/storage";
import { Icon } from "../ui/icon";
import { go, link, route } from "../ui/route";
import { useWindow } from "../ui/table";

/** As in the style sheet. */
const HEIGHT = 28;

interface Branch {
  path: string;
  name: string;
  depth: number;
  /** Otherwise it is only the start of other names. */
  exists: boolean;
  children: Branch[];
}

function grow(paths: string[]): Branch {
  const root: Branch = { path: "", name: "", depth: -1, exists: false, children: [] };
  const branches = new Map([["", root]]);
  const branchOf = (path: string): Branch => {
    let branch = branches.get(path);
    if (!branch) {
      const slash = path.lastIndexOf("/");
      const parent = branchOf(path.slice(0, Math.max(0, slash)));
      branch = { path, name: path.slice(slash + 1), depth: parent.depth + 1, exists: false, children: [] };
      parent.children.push(branch);
      branches.set(path, branch);
    }
    return branch;
  };
  for (const path of paths) branchOf(path).exists = true;
  return root;
}

/** A small tree is open at first. */
const OPEN_MAX = 24;

export function Tree(props: { namespaces: { path: string }[]; current: string }): VNode {
  const [{ namespaces }, service] = [props, route.use().params.get("service")];
  const current = service ?? props.current;
  version.use();
  const root = useMemo(() => grow(namespaces.map(({ path }) => path)), [namespaces]);
  const [toggled, setToggled] = useState(new Map<string, boolean>());
  const [active, setActive] = useState(current);
  useLayoutEffect(() => {
    const above = current.split("/").map((_, at, parts) => [parts.slice(0, at).join("/"), true] as const);
    setToggled((old) => new Map([...old, ...above]));
    setActive(current);
  }, [current]);
  const isOpen = ({ path }: Branch): boolean => toggled.get(path) ?? namespaces.length <= OPEN_MAX;
  const below = (branch: Branch): Branch[] => branch.children.flatMap((it) => (isOpen(it) ? [it, ...below(it)] : it));
  const rows = useMemo(() => below(root), [root, toggled]);
  const at = Math.max(
    0,
    rows.findIndex(({ path }) => path === active),
  );
  const { ref, onScroll, start, end } = useWindow(rows.length, HEIGHT, at);

  const toggle = (branch: Branch, open = !isOpen(branch)): void => setToggled(new Map(toggled).set(branch.path, open));
  const choose = (branch: Branch): void => {
    setActive(branch.path);
    const ns = environmentsOf(branch.path);
    if (ns.length > 0) {
      toggle(branch, true);
      go(link("compare", { service: branch.path, ns }));
    } else if (branch.exists) go(link("entries", { ns: branch.path }));
    else toggle(branch);
  };
  // The keys of the tree pattern of WAI-ARIA.
  const onKeyDown = (event: KeyboardEvent): void => {
    const branch = rows[at];
    if (!branch) return;
    const move = (to: number): void => setActive(rows[to]?.path ?? branch.path);
    const isExpanded = branch.children.length > 0 && isOpen(branch);
    const parent = (): number => rows.findLastIndex(({ depth }, index) => index < at && depth < branch.depth);
    const keys: Record<string, () => void> = {
      ArrowDown: () => move(at + 1),
      ArrowUp: () => move(at - 1),
      Home: () => move(0),
      End: () => move(rows.length - 1),
      ArrowRight: () => (isExpanded ? move(at + 1) : toggle(branch, true)),
      ArrowLeft: () => (isExpanded ? toggle(branch) : move(parent())),
      Enter: () => choose(branch),
    };
    if (event.key in keys) event.preventDefault();
    keys[event.key]?.();
  };
  const focused = at >= start && at < end ? `branch-${at}` : undefined;
  return (
    <div
      class="tree"
      {...{ ref, onScroll, onKeyDown }}
      role="tree"
      aria-label="Namespaces"
      tabIndex={0}
      aria-activedescendant={focused}
    >
      <div style={{ height: `${start * HEIGHT}px` }} />
      {rows.slice(start, end).map((branch, index) => (
        <div
          key={branch.path}
          id={`branch-${start + index}`}
          role="treeitem"
          class={`${start + index === at ? "active" : ""} ${branch.exists ? "" : "muted"}`}
          title={branch.path}
          aria-level={branch.depth + 1}
          aria-selected={branch.path === current}
          aria-expanded={branch.children.length > 0 ? isOpen(branch) : undefined}
          style={{ paddingLeft: `${branch.depth * 14}px` }}
        >
          <span onClick={() => toggle(branch)}>
            {branch.children.length > 0 && <Icon name={isOpen(branch) ? "down" : "right"} />}
          </span>
          <span class="grow clip" onClick={() => choose(branch)}>
            {branch.name}
          </span>
          {keptIn(branch.path).edits.size > 0 && <small class="badge warning">unsaved</small>}
        </div>
      ))}
      <div style={{ height: `${(rows.length - end) * HEIGHT}px` }} />
    </div>
  );
}
