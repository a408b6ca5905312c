import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { get, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { Button, CopyButton } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { count, Notice } from "../../ui/layout";
import { messageOf, useLoad } from "../../ui/load";
import { link } from "../../ui/route";

/** Whether the hash chain is valid. A verification reads the whole log, so it runs once and then on request. */
export function Chain(): VNode {
  const [round, setRound] = useState(0);
  const whyNot = lacks("admin", "");
  const { data, error } = useLoad(
    async (signal) => (whyNot ? undefined : get<Schemas["AuditVerification"]>("audit/verify", {}, signal)),
    [round, whyNot],
  );
  if (whyNot) return <p class="muted">The chain was not verified. {whyNot}</p>;
  const id = data?.broken?.id;
  return (
    <Notice tone={data ? (data.valid ? "success" : "danger") : error ? "warning" : undefined}>
      {data && <Icon name={data.valid ? "check" : "warning"} />}
      <div class="grow" role="status">
        {!data ? (
          error ? (
            `The chain was not verified. ${messageOf(error)}`
          ) : (
            "Verifying the chain…"
          )
        ) : data.valid ? (
          <>
            <strong>The chain is valid.</strong> One node has verified {count(data.events, "event")}
            {data.groups?.length ? ` in ${data.groups.length + 1} groups` : ""}.
          </>
        ) : (
          <>
            <strong>
              The chain is broken{id && <> at event {<a href={link("audit", { event: id })}>{id}</a>}</>}.
            </strong>
            <p>{messageOf(data.broken?.reason ?? "")}</p>
          </>
        )}
      </div>
      {data?.valid && data.lastId && (
        <CopyButton label="Copy the last event and hash" text={`${data.lastId} ${data.lastHash}`} />
      )}
      <Button busy={!data && !error} onClick={() => setRound(round + 1)}>
        Verify again
      </Button>
    </Notice>
  );
}
