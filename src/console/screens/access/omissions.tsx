// The node lists the keys and grants that cover one namespace. Those of related namespaces can reach its values too.

import type { VNode } from "preact";
import { descendantsOf } from "../../api/environments";
import { namespaces } from "../../api/namespaces";
import { useAbsenceWarning } from "../../ui/absent";
import { NamespaceLinks, useBelow } from "../../ui/below";
import { Notice } from "../../ui/layout";

export function Omissions({ namespace }: { namespace: string }): VNode {
  const parents = namespaces.use()?.find(({ path }) => path === namespace)?.parents ?? [];
  const below = useBelow(namespace);
  const descendants = descendantsOf(namespace);
  const absence = useAbsenceWarning(namespace);
  return (
    <>
      {absence && <Notice tone="warning">{absence} The list shows who would have access.</Notice>}
      {below.length > 0 && (
        <Notice>
          <p>
            The list omits those who have access only to a namespace below: <NamespaceLinks paths={below} />.
          </p>
        </Notice>
      )}
      {parents.length > 0 && (
        <Notice>
          <p>
            {namespace} inherits from <NamespaceLinks paths={parents} />. Their writers change its values too. The
            column Secrets does not cover inherited secrets: see the namespace that stores them.
          </p>
        </Notice>
      )}
      {descendants.length > 0 && (
        <Notice>
          <p>
            Other namespaces inherit from {namespace}: <NamespaceLinks paths={descendants} />. Their readers see its
            values too, except secrets. The list omits them.
          </p>
        </Notice>
      )}
    </>
  );
}
