import type { VNode } from "preact";
import { getAll, type Schemas } from "../../api/client";
import { Notice } from "../../ui/layout";
import { useLoad } from "../../ui/load";
import { link } from "../../ui/route";

/** Links to the changes that are rolling out to a namespace, also through its parents. */
export function Rolling({ namespace }: { namespace: string }): VNode {
  const load = useLoad(
    (signal) => getAll<Schemas["ChangeRequest"]>("changes", { state: "scheduled" }, signal),
    [],
    5000,
  );
  const changes = load.data?.items.filter(
    ({ progress, diff }) =>
      progress && diff.some((it) => it.namespace === namespace || it.reaches?.includes(namespace)),
  );
  return (
    <>
      {changes?.map(({ id, reason, progress, rollout }) => (
        <Notice key={id} tone="accent">
          <p class="clip">
            Rolling, at stage {progress?.stage} of {rollout?.stages?.length}:{" "}
            <a href={link("changes", { id })}>{reason}</a>
          </p>
        </Notice>
      ))}
    </>
  );
}
