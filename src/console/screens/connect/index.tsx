// The lines that connect an application to a namespace.

import type { VNode } from "preact";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Code, Empty, NamespaceTabs, Notice, Screen } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { route } from "../../ui/route";
import { useAddresses } from "./address";
import { type Needs, needsOf } from "./needs";
import { recipesOf } from "./recipes";
import "./style.css";

export function Connect(): VNode {
  const namespace = route.use().params.get("ns") ?? "";
  // The name comes from a link, and goes into lines for a shell.
  const problem = namespaceProblem(namespace);
  if (problem) {
    return (
      <Screen title="Connect">
        <Empty title="Choose a namespace">{namespace && <p>{problem}</p>}</Empty>
      </Screen>
    );
  }
  return <NamespaceConnect namespace={namespace} />;
}

function NamespaceConnect({ namespace }: { namespace: string }): VNode {
  const needs = useLoad((signal) => needsOf(namespace, signal), [namespace]);
  return (
    <Screen title={namespace} tabs={<NamespaceTabs namespace={namespace} />}>
      <Loaded of={needs}>{(needs) => <Recipes {...{ namespace, needs }} />}</Loaded>
    </Screen>
  );
}

function Recipes({ namespace, needs }: { namespace: string; needs: Needs }): VNode {
  const addresses = useAddresses();
  const whyNot = [namespace, ...needs.secrets].map((it) => lacks("admin", it)).find(Boolean);
  return (
    <>
      {whyNot && <Notice>Ask an admin to create the key. {whyNot}</Notice>}
      {needs.warning && <Notice tone="warning">{needs.warning}</Notice>}
      {needs.resolves && <p>This namespace has references, so these lines resolve them.</p>}
      <Loaded of={addresses}>
        {(addresses) =>
          recipesOf(namespace, addresses, needs).map(({ title, text, warning, kind, lines }) => (
            <section class="connect-recipe" data-kind={kind}>
              <div>
                <h2>{title}</h2>
                <p class="muted">{text}</p>
                {warning && <Notice tone="warning">{warning}</Notice>}
              </div>
              <Code text={lines.join("\n")} />
            </section>
          ))
        }
      </Loaded>
    </>
  );
}
