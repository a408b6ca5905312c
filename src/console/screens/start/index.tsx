// The first screen: an overview, or the first steps in an empty cluster.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { base, pathOf, type Schemas } from "../../api/client";
import { environmentsOf } from "../../api/environments";
import { lacks } from "../../api/me";
import { namespaceProblem, namespaces } from "../../api/namespaces";
import { Code, Screen, count } from "../../ui/layout";
import { Loaded, Loading } from "../../ui/load";
import { link } from "../../ui/route";
import { Items } from "../changes/items";
import { missingApprovals } from "../changes/steps";
import { allOpen } from "../changes/waiting";
import { useAddresses } from "../connect/address";
import { word } from "../connect/recipes";
import { RevertRevisions, type RevertTarget } from "../history/revert";
import { refreshFeeds } from "./feed";
import { Health } from "./health";
import { Import } from "./import";
import { Recent } from "./recent";
import "./style.css";

const [NAMESPACES_SHOWN, CHANGES_SHOWN] = [24, 5];

export function Start(): VNode {
  const all = namespaces.use();
  const [namespace, setNamespace] = useState("");
  const [reverting, setReverting] = useState<RevertTarget>();
  const closeRevert = (): void => {
    setReverting(undefined);
    refreshFeeds();
  };
  const isEmpty = all?.length === 0;
  const welcome = lacks("reader", "") ? "The namespaces that you may read do not exist yet." : "This cluster is empty.";
  return (
    <Screen
      title={isEmpty ? "Get started" : "Overview"}
      subtitle={isEmpty ? welcome : all && count(all.length, "namespace")}
    >
      <div class="stack start">
        <Health onRevert={setReverting} />
        {all ? (
          <div class={isEmpty ? undefined : "start-columns"}>
            {!isEmpty && <Recent onRevert={setReverting} />}
            <div class="stack start-side">
              <OpenChanges />
              {!isEmpty && <TopLevel all={all} />}
              <Import namespace={namespace} onNamespace={setNamespace} />
              {isEmpty && <Commands namespace={namespaceProblem(namespace) ? "shop/prod" : namespace} />}
            </div>
          </div>
        ) : (
          <Loading />
        )}
      </div>
      {reverting && <RevertRevisions {...reverting} onClose={closeRevert} />}
    </Screen>
  );
}

function OpenChanges(): VNode | null {
  const open = allOpen.use();
  if (open.length === 0) return null;
  const waiting = open.filter((it) => it.state === "draft" && missingApprovals(it) > 0).length;
  return (
    <section class="stack">
      <div class="row">
        <h2 class="grow">{count(open.length, "open change")}</h2>
        <a href={link("changes", { tab: "open" })}>
          {waiting > 0 ? `${count(waiting, "waits", "wait")} for review` : "Show all"}
        </a>
      </div>
      <Items label="Open changes" changes={open.slice(0, CHANGES_SHOWN)} />
    </section>
  );
}

/** A service opens its environments side by side. Another name leads to the first namespace that begins with it. */
function linkOf(name: string, first: string): string {
  const ns = environmentsOf(name);
  return ns.length > 0 ? link("compare", { service: name, ns }) : link("entries", { ns: first });
}

function TopLevel({ all }: { all: Schemas["Namespace"][] }): VNode {
  const tops = new Map<string, { first: Schemas["Namespace"]; size: number }>();
  for (const first of all) {
    const [name = ""] = first.path.split("/");
    const top = tops.get(name) ?? { first, size: 0 };
    tops.set(name, { ...top, size: top.size + 1 });
  }
  return (
    <section class="stack">
      <h2>Namespaces</h2>
      <div class="start-namespaces">
        {[...tops].slice(0, NAMESPACES_SHOWN).map(([name, { first, size }]) => (
          <a class="card" href={linkOf(name, first.path)}>
            <h3 class="clip">{size > 1 ? name : first.path}</h3>
            <div class="muted clip">{size > 1 ? count(size, "namespace") : first.description || first.owner}</div>
          </a>
        ))}
      </div>
      {tops.size > NAMESPACES_SHOWN && (
        <p class="muted">The tree has {count(tops.size - NAMESPACES_SHOWN, "more", "more")}.</p>
      )}
    </section>
  );
}

function Commands({ namespace }: { namespace: string }): VNode {
  const addresses = useAddresses();
  const url = word(`${base}api/v1/${pathOf("config", namespace, "greeting")}`);
  const headers = `-H "X-API-Key: $CONFMAN_KEY" -H 'Content-Type: text/plain'`;
  return (
    <section class="stack">
      <div>
        <h2>From a terminal</h2>
        <p class="muted">
          Set <code>CONFMAN_KEY</code> to an API key.
        </p>
      </div>
      <Loaded of={addresses}>
        {(addresses) => (
          <Code
            text={`confman import application.yaml --namespace ${namespace} \\\n  --address ${word(addresses.join())}`}
          />
        )}
      </Loaded>
      <p class="muted">Or set one entry with curl:</p>
      <Code text={`curl -fsS -L -X PUT ${url} \\\n  ${headers} --data-binary hello`} />
    </section>
  );
}
