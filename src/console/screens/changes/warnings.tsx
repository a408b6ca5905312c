// The warnings of a change. The node computes them for each reader.

import type { VNode } from "preact";
import { Notes } from "../../save/notes";
import type { Note } from "../../save/plan";
import { type Change, namespacesOf } from "./steps";

export function Warnings({ change }: { change: Change }): VNode {
  const namespaces = namespacesOf(change);
  const withNamespace = (note: Note): Note => {
    const { namespace, key } = note;
    if (namespace === undefined || namespaces.every((it) => it === namespace)) return note;
    return { ...note, key: key === undefined ? namespace : `${namespace}/${key}` };
  };
  return <Notes tone="warning" notes={(change.warnings ?? []).map(withNamespace)} />;
}
