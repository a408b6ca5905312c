// What stays in effect when a key is revoked. The node decides that.

import type { VNode } from "preact";
import { get, type Schemas } from "../../api/client";
import { Notice } from "../../ui/layout";
import { Loaded, useLoad } from "../../ui/load";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";

type Left = Schemas["KeyLeftovers"];

const KINDS: { member: keyof Left; title: string; href: (name: string) => string }[] = [
  { member: "createdKeys", title: "API keys", href: (name) => link("keys", { name }) },
  { member: "grants", title: "Grants", href: (name) => link("access", { name }) },
  { member: "hooks", title: "Hooks", href: (name) => link("hooks", { name }) },
  { member: "scheduledChanges", title: "Scheduled changes", href: (id) => link("changes", { id }) },
  { member: "rollouts", title: "Running rollouts", href: (id) => link("changes", { id }) },
];

/** The key can be revoked while this loads or fails: it may have leaked. */
export function Leftovers({ of }: { of: Schemas["ApiKey"] }): VNode {
  const load = useLoad((signal) => get<Left>(`keys/${of.name}/leftovers`, {}, signal), [of.name]);
  const show = (left: Left): VNode => {
    const kinds = KINDS.filter(({ member }) => left[member]);
    if (kinds.length === 0)
      return <p class="muted">It leaves no keys, grants, hooks, scheduled changes or rollouts behind.</p>;
    return (
      <Notice tone="warning">
        <Person principal={of.principal} /> has set these up, and they stay in effect:
        <ul>
          {kinds.map(({ member, title, href }) => (
            <li>
              {title}: {left[member]?.map((name, n) => [n > 0 && ", ", <a href={href(name)}>{name}</a>])}
            </li>
          ))}
        </ul>
        {(left.scheduledChanges ?? left.rollouts) && "A change stops only if it needs an approval of this key."}
      </Notice>
    );
  };
  return <Loaded of={load}>{show}</Loaded>;
}
