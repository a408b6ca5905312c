import type { VNode } from "preact";
import { Button } from "../../ui/controls";
import { Empty, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { route } from "../../ui/route";
import { Chooser } from "./chooser";
import { Matrix } from "./matrix";
import { loadRows } from "./rows";
import "./style.css";

export function Compare(): VNode {
  const names = [...new Set(route.use().params.getAll("ns"))].filter(Boolean);
  const isReady = names.length >= 2;
  const rows = useLoad((signal) => loadRows(isReady ? names : [], signal), [names.join()]);
  return (
    <Screen title="Compare" actions={isReady && <Button onClick={rows.reload}>Refresh</Button>}>
      <Chooser names={names} />
      {isReady ? (
        <Loaded of={rows}>{(data) => <Matrix names={names} rows={data} reload={rows.reload} />}</Loaded>
      ) : (
        <Empty title={names.length === 0 ? "Choose two or more namespaces" : "Choose another namespace"}>
          <p>See their entries side by side, and promote them from one environment to the next.</p>
        </Empty>
      )}
    </Screen>
  );
}
