import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { termsText, Track } from "../../rollout/track";
import { Button } from "../../ui/controls";
import { Age, count, Empty, Notice, Screen } from "../../ui/layout";
import { Failure, Loaded, useAction, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { go, link } from "../../ui/route";
import { DeletePolicy, SetPolicy } from "./form";
import { type Policy, readPolicy } from "./policy";
import { Violations } from "./violations";

export function approvalsText({ approvals, selfApproval }: Pick<Policy, "approvals" | "selfApproval">): string {
  return approvals === 0
    ? `None required${selfApproval ? ", authors count" : ""}`
    : `${approvals} required, ${selfApproval ? "authors count" : "not from authors"}`;
}

function DefaultRollout({
  rollout,
  rolloutRequired,
  rolloutMinOutcomes,
  rolloutAcceptUnchecked,
}: Policy): VNode | null {
  if (!rollout && !rolloutMinOutcomes) return null;
  return (
    <>
      <h2>Rollouts</h2>
      {rollout && Boolean(rollout.stages?.length) && (
        <>
          <p>
            {rolloutRequired
              ? "These stages are required. A direct write is refused, unless it is a repair or an admin overrides it."
              : "A change without stages of its own gets these. The console and the commands use them, unless a writer skips them."}
          </p>
          <Track rollout={rollout} />
        </>
      )}
      <p>{termsText(rollout ?? {}, "This policy does not limit the principals of canaries.", rolloutMinOutcomes)}</p>
      {rolloutAcceptUnchecked && <p>Instances that check nothing can be canaries.</p>}
    </>
  );
}

function RequiredKeys({ required = [] }: Policy): VNode {
  return (
    <>
      <h2>Required keys</h2>
      <p>{required.length > 0 ? "No namespace may lose these keys, unless it then inherits them." : "None."}</p>
      {required.length > 0 && <pre class="policies-schema">{required.join("\n")}</pre>}
    </>
  );
}

function Check({ prefix }: { prefix: string }): VNode {
  const { run, busy, error } = useAction();
  const [result, setResult] = useState<Schemas["PolicyCheck"]>();
  const found = result?.violations ?? [];
  return (
    <>
      <div class="row">
        <h2 class="grow">Schemas</h2>
        <Button
          icon="check"
          busy={busy}
          onClick={() => run(() => get<typeof result>(`policies/${encodeURIComponent(prefix)}/check`).then(setResult))}
        >
          Check current values
        </Button>
      </div>
      <Failure error={error} />
      {result && (
        <div role="status">
          <Notice tone={found.length > 0 ? "danger" : "success"}>
            {found.length > 0 ? `${count(found.length, "violation")} found.` : "All current values are valid."}
            {result.hasMore && " The check has ended early: there may be more."}
          </Notice>
        </div>
      )}
      {result?.warnings?.map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
      {found.length > 0 && <Violations rows={found} />}
    </>
  );
}

export function PolicyDetail({ prefix }: { prefix: string }): VNode {
  const hidden = lacks("reader", prefix);
  const policy = useLoad(async (signal) => (hidden ? null : readPolicy(prefix, { signal })), [hidden], 10_000);
  const [dialog, setDialog] = useState<VNode>();
  const close = (): void => {
    setDialog(undefined);
    policy.reload();
  };
  const [{ data }, whyNot] = [policy, lacks("admin", prefix)];
  const remove = (of: Policy): void =>
    setDialog(<DeletePolicy of={of} onClose={close} onDeleted={() => go(link("policies"), true)} />);
  const actions = data && [
    <Button kind="danger" whyNot={whyNot} onClick={() => remove(data)}>
      Delete
    </Button>,
    <Button
      kind="primary"
      whyNot={whyNot}
      onClick={() => setDialog(<SetPolicy of={data} onClose={close} onSaved={close} />)}
    >
      Edit
    </Button>,
  ];
  const subtitle = [
    <a href={link("policies")}>All policies</a>,
    data && [" · Changed ", <Age time={data.updatedAt} />, " by ", <Person principal={data.updatedBy} />],
  ];
  const show = (policy: Policy): VNode => (
    <>
      <h2>Approvals</h2>
      <p>{approvalsText(policy)}. Policies of the namespaces above also apply.</p>
      {policy.spring === false && <p>No application reads this with Spring, so its other sources can be written.</p>}
      <DefaultRollout {...policy} />
      <RequiredKeys {...policy} />
      <Check key={policy.revision} prefix={prefix} />
      <p>
        The keyword <code>format</code> {policy.checkFormats ? "refuses values" : "is not checked"}.
      </p>
      {policy.schemas.map(({ pattern, text }) => (
        <section class="card stack">
          <h3>
            Keys that match <code>{pattern}</code>
          </h3>
          <pre class="policies-schema">{text}</pre>
        </section>
      ))}
    </>
  );
  return (
    <Screen title={`Policy of ${prefix}`} subtitle={subtitle} actions={actions}>
      <Loaded of={policy}>
        {(it) => (it ? show(it) : <Empty title={hidden ?? "This namespace has no policy of its own"} />)}
      </Loaded>
      {dialog}
    </Screen>
  );
}
