// What an API key or a grant of the cluster allows, and until when.

import type { VNode } from "preact";
import type { Schemas } from "../api/client";
import { Age, Badge } from "../ui/layout";

export interface Rights {
  /** A key for backups has none. */
  grants: Schemas["Grant"][];
  secrets?: string[];
}

const SOON_MS = 14 * 86_400_000;

export function rightsOf({ grants, secrets = [] }: Rights): string[] {
  const rights = [
    ...grants.map(({ role, prefix }) => `${role} on ${prefix ?? "everything"}`),
    ...secrets.map((prefix) => (prefix === "*" ? "all secrets" : `secrets of ${prefix}`)),
  ];
  return rights.length > 0 ? rights : ["backups"];
}

export function RightsBadges({ of }: { of: Rights }): VNode {
  const rights = rightsOf(of);
  return (
    <span title={rights.join("\n")}>
      {rights.map((right) => [<Badge tone={right.startsWith("admin") ? "accent" : undefined}>{right}</Badge>, " "])}
    </span>
  );
}

export function RightsList({ of }: { of: Rights }): VNode {
  return (
    <ul>
      {rightsOf(of).map((right) => (
        <li>{right}</li>
      ))}
    </ul>
  );
}

export function hasExpired(time?: string): boolean {
  return time !== undefined && Date.parse(time) <= Date.now();
}

export function Expiry({ time }: { time?: string }): VNode {
  if (!time) return <span class="muted">never</span>;
  if (hasExpired(time)) return <Badge tone="danger">expired</Badge>;
  const left = Date.parse(time) - Date.now();
  const age = <Age time={time} />;
  return left < SOON_MS ? <Badge tone="warning">{age}</Badge> : age;
}
