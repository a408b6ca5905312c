import type { VNode } from "preact";
import { policiesAbove } from "../../api/policies";
import { Button } from "../../ui/controls";
import { Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { route } from "../../ui/route";
import { Chooser } from "./chooser";
import { Matrix } from "./matrix";
import { loadColumns } from "./rows";
import "./style.css";

/** A watch for each namespace would use up the connections of the browser. */
const RELOAD_EVERY_MS = 10_000;

export function Compare(): VNode {
  const names = [...new Set(route.use().params.getAll("ns"))].filter(Boolean);
  const isReady = names.length >= 2;
  const columns = useLoad((signal) => loadColumns(isReady ? names : [], signal), [names.join()], RELOAD_EVERY_MS);
  const policies = useLoad((signal) => policiesAbove(names, signal), [names.join()], RELOAD_EVERY_MS).data;
  return (
    <Screen
      title={route.get().params.get("service") || "Compare"}
      actions={isReady && <Button onClick={columns.reload}>Refresh</Button>}
    >
      <Chooser names={names} />
      {isReady ? (
        <Loaded of={columns}>{(lists) => <Matrix {...{ names, lists, policies }} reload={columns.reload} />}</Loaded>
      ) : (
        <Empty title={names.length === 0 ? "Choose two or more namespaces" : "Choose another namespace"}>
          <p>See their entries side by side, and promote them from one environment to the next.</p>
        </Empty>
      )}
    </Screen>
  );
}
