// The lines that connect an application to a namespace.

import type { VNode } from "preact";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Code, Empty, NamespaceTabs, Notice, Screen } from "../../ui/layout";
import { Loaded } from "../../ui/load";
import { route } from "../../ui/route";
import { useAddresses } from "./address";
import { recipesOf } from "./recipes";
import "./style.css";

export function Connect(): VNode {
  const namespace = route.use().params.get("ns") ?? "";
  const addresses = useAddresses();
  // The name comes from a link, and goes into lines for a shell.
  const problem = namespaceProblem(namespace);
  if (problem) {
    return (
      <Screen title="Connect">
        <Empty title="Choose a namespace">{namespace && <p>{problem}</p>}</Empty>
      </Screen>
    );
  }
  const whyNot = lacks("admin", namespace);
  return (
    <Screen title={namespace} tabs={<NamespaceTabs namespace={namespace} />}>
      {whyNot && <Notice>Ask an admin to create the key. {whyNot}</Notice>}
      <Loaded of={addresses}>
        {(addresses) =>
          recipesOf(namespace, addresses).map(({ title, text, kind, lines }) => (
            <section class="connect-recipe" data-kind={kind}>
              <div>
                <h2>{title}</h2>
                <p class="muted">{text}</p>
              </div>
              <Code text={lines.join("\n")} />
            </section>
          ))
        }
      </Loaded>
    </Screen>
  );
}
