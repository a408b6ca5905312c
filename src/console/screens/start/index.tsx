// The first screen: an overview, or the first steps in an empty cluster.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { base, get, type Page, pathOf, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem, namespaces } from "../../api/namespaces";
import { Code, Notice, Screen, count } from "../../ui/layout";
import { Failure, Loaded, Loading, useLoad } from "../../ui/load";
import { link } from "../../ui/route";
import { useAddresses } from "../connect/address";
import { word } from "../connect/recipes";
import { Import } from "./import";
import "./style.css";

const [NAMESPACES_SHOWN, CHANGES_COUNTED] = [24, 20];

export function Start(): VNode {
  const all = namespaces.use();
  const [namespace, setNamespace] = useState("");
  const isEmpty = all?.length === 0;
  const welcome = lacks("reader", "") ? "The namespaces that you may read do not exist yet." : "This cluster is empty.";
  return (
    <Screen
      title={isEmpty ? "Get started" : "Overview"}
      subtitle={isEmpty ? welcome : all && count(all.length, "namespace")}
    >
      {all ? (
        <div class="stack start">
          <Waiting />
          {!isEmpty && <TopLevel all={all} />}
          <Import namespace={namespace} onNamespace={setNamespace} />
          {isEmpty && <Commands namespace={namespaceProblem(namespace) ? "shop/prod" : namespace} />}
        </div>
      ) : (
        <Loading />
      )}
    </Screen>
  );
}

function Waiting(): VNode {
  const query = { state: "draft", limit: CHANGES_COUNTED };
  const { data, error, reload } = useLoad((signal) => get<Page<unknown>>("changes", query, signal), [], 15_000);
  const [number, hasMore] = [data?.items.length ?? 0, data?.pagination?.hasMore];
  return (
    <>
      <Failure error={error} retry={reload} />
      {number > 0 && (
        <Notice tone="accent">
          <a href={link("changes")}>
            {hasMore && "At least "}
            {count(number, "change waits", "changes wait")} for review
          </a>
        </Notice>
      )}
    </>
  );
}

function TopLevel({ all }: { all: Schemas["Namespace"][] }): VNode {
  // A name like `shop` may be only the start of others. Its link then leads to the first of them.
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
          <a class="card" href={link("entries", { ns: first.path })}>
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
