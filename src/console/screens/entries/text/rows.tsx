// The entries that a text changes, each with its warnings and the choice to make it a secret.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Notes, Offer, warningsByKey } from "../../../save/notes";
import type { Plan, Planning, Step } from "../../../save/plan";
import { Button } from "../../../ui/controls";
import { Badge, count } from "../../../ui/layout";
import { Preview } from "../value";

const ROWS_SHOWN = 50;

/** The rows that need a look come first. */
export function Rows({ plan, planning }: { plan: Plan; planning: Planning }): VNode {
  const [shown, setShown] = useState(ROWS_SHOWN);
  const { byKey, others } = warningsByKey(plan);
  const rank = ({ key }: Step): number => (plan.suspects.has(key) ? 0 : byKey.get(key)?.length ? 1 : 2);
  const steps = plan.steps.toSorted((a, b) => rank(a) - rank(b) || (a.line ?? 0) - (b.line ?? 0));
  const row = ({ key, before, after, deletes }: Step): VNode => (
    <li key={key} aria-label={key}>
      <code>{key}</code>
      <code class="clip muted">
        {deletes ? "" : after?.secret ? "••••••••" : <Preview value={after?.value} others={[before?.value]} />}
      </code>
      <Badge tone={deletes ? "danger" : before ? "warning" : "success"}>
        {deletes ? "deleted" : before ? "changed" : "added"}
      </Badge>
      {plan.offers.has(key) ? (
        <Offer short name={key} of={planning} />
      ) : (
        <span class="muted">{!deletes && "secret"}</span>
      )}
      {after?.secret && plan.suspects.has(key) && (
        <p class="muted">
          {before?.secret ? `It overrides a secret of ${before.from}.` : "It looks like a credential."}
        </p>
      )}
      {byKey.get(key)?.map(({ line, message }) => (
        <p class="notice warning">{line ? `Line ${line}: ${message}` : message}</p>
      ))}
    </li>
  );
  return (
    <>
      <Notes tone="warning" notes={others} />
      {steps.length > 0 && (
        <ul class="entries-rows" aria-label="Edits">
          {steps.slice(0, shown).map(row)}
        </ul>
      )}
      {steps.length > shown && (
        <Button onClick={() => setShown(4 * shown)}>Show more ({count(steps.length - shown, "key")} left)</Button>
      )}
    </>
  );
}
