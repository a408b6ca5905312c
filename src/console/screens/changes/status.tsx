import type { VNode } from "preact";
import { Badge, type Tone } from "../../ui/layout";
import { type Change, isApproved } from "./steps";

const TONES: Partial<Record<Change["state"], Tone>> = {
  draft: "accent",
  scheduled: "accent",
  unconfirmed: "warning",
  published: "success",
};

export function Status({ change }: { change: Change }): VNode {
  return (
    <>
      {isApproved(change) ? (
        <Badge tone="success">approved</Badge>
      ) : (
        <Badge tone={TONES[change.state]}>{change.progress ? "rolling" : change.state}</Badge>
      )}
      {change.state === "draft" && change.lastProgress && <Badge tone="warning">aborted</Badge>}
      {change.state === "published" && change.notice && <Badge tone="danger">not reverted</Badge>}
      {change.stale && <Badge tone="danger">stale</Badge>}
    </>
  );
}
