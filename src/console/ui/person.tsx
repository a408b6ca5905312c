import type { VNode } from "preact";
import { useName } from "../api/names";

/** Shows a principal after its name, like `Ann Lee (oidc:6620a351)`. The tooltip has both, because rows cut text. */
export function Person({ principal = "" }: { principal?: string }): VNode {
  const name = useName(principal);
  if (!name) return <>{principal}</>;
  // Without `bdi`, a name could change the direction of the text after it.
  return (
    <span title={`${principal}\n${name}`}>
      <bdi>{name}</bdi> ({principal})
    </span>
  );
}
