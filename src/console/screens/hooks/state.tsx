import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { Badge } from "../../ui/layout";
import { groupOf, indexOf } from "../history/moment";

export type Hook = Schemas["Hook"];

export function hookPath(name: string): string {
  return `hooks/${encodeURIComponent(name)}`;
}

/** The rest of the URL can be a credential. */
export function hostOf({ url }: Hook): string {
  return url.split(/[/?#]/)[2] ?? "";
}

export function eventsOf({ actions, namespace, effective }: Hook): string {
  const inherited = namespace && effective ? " and what it inherits" : "";
  return `${actions.join(", ") || "All events"} in ${namespace ?? "all namespaces"}${inherited}`;
}

export function resultOf({ status, error }: Schemas["HookResponse"]): string {
  return error ?? `HTTP ${status}`;
}

/** The last attempt, if its message still waits. A skipped message stays in the list, and the position passes it. */
export function failureOf({ responses: [last], position }: Hook): Schemas["HookResponse"] | undefined {
  if (!last || last.delivered) return undefined;
  const reached = position.split(",").find((it) => groupOf(it) === groupOf(last.revision));
  return reached && indexOf(reached) >= indexOf(last.revision) ? undefined : last;
}

export function State({ of }: { of: Hook }): VNode {
  const [last] = of.responses;
  if (of.paused) return <Badge tone="warning">paused</Badge>;
  if (!last || !(last.delivered || failureOf(of))) return <Badge>idle</Badge>;
  return (
    <Badge tone={last.delivered ? "success" : "danger"} title={resultOf(last)}>
      {last.delivered ? "active" : "failing"}
    </Badge>
  );
}
