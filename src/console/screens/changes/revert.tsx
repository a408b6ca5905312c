import type { VNode } from "preact";
import { Diffs } from "../../save/diff";
import { keysText, Notes, withNamespace } from "../../save/notes";
import { ask, type Note } from "../../save/plan";
import { useStops } from "../../save/stops";
import { Checkbox, Field, useForm } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { messageOf, useLoad } from "../../ui/load";
import { trimmed } from "../../ui/trimmed";
import { Frame, type StepProps } from "./dialogs";
import { contentAfter } from "./entries";
import { type Change, lacksFor, takeStep } from "./steps";

/** The keys of the secrets whose old values a revert brings back. */
function replacedSecrets({ diff }: Change): string[] {
  return diff.filter(({ base, proposed }) => base && (base.secret || proposed?.secret)).map(({ key }) => key);
}

interface Check {
  warnings: Note[];
  /** The entries that somebody has changed since the publication. */
  changed: Note[];
}

/** A check that fails must not hold up a revert. */
async function checkRevert({ publishedRevision: revision }: Change, signal: AbortSignal): Promise<Check> {
  if (!revision) return { warnings: [], changed: [] };
  try {
    const { warnings, problems } = await ask({ revert: { revision, secrets: true, byRevision: true } }, signal);
    return { warnings, changed: problems.filter(({ kind }) => kind === "changed") };
  } catch (error) {
    const message = `The revert was not checked. ${messageOf(error)}`;
    return { warnings: [{ kind: "unchecked", message }], changed: [] };
  }
}

/** Reverts a live change, or proposes that. An admin can skip the approvals. */
export function Revert(props: StepProps): VNode {
  const { change } = props;
  const { values, set, bind } = useForm({ overrides: false, reason: "", hasSecrets: false });
  const { overrides, reason, hasSecrets } = trimmed(values);
  // No policy delays the revert of an unconfirmed change.
  const isConfirmed = change.state !== "unconfirmed";
  const needsReview = isConfirmed && change.approvalsNeeded > 0;
  const secrets = replacedSecrets(change);
  const items = change.diff
    .filter(({ base, proposed }) => base ?? proposed)
    .map(({ namespace, key, base, proposed }) => ({
      namespace,
      key,
      before: contentAfter(proposed, base),
      after: base,
    }));
  const action = overrides ? "Override and revert" : needsReview ? "Propose revert" : "Revert";
  const unasked = secrets.length > 0 && !hasSecrets ? "Confirm that the old secrets come back." : undefined;
  const { warnings, changed = [] } = useLoad((signal) => checkRevert(change, signal), []).data ?? {};
  const outdated = changed.length > 0 ? "An entry has changed since. Revert the later revisions first." : undefined;
  const stops = useStops(warnings);
  const unchecked = warnings ? stops.whyNot : "The check has not finished.";
  const whyNot = outdated ?? (overrides && !reason ? "Give a reason for the override." : (unasked ?? unchecked));
  const work = (): Promise<Change> => takeStep(change, "revert", undefined, overrides ? { override: reason } : {});
  return (
    <Frame
      {...props}
      {...{ action, whyNot, work }}
      wide
      danger={overrides}
      hasEdits={reason !== ""}
      title="Revert this change?"
    >
      <p>
        {needsReview && !overrides
          ? "A policy requires approvals, so this creates a new draft."
          : isConfirmed && change.rolloutRequired && !overrides
            ? "A repair takes effect at once. Otherwise this creates a draft with the required stages."
            : "This takes effect at once."}
      </p>
      {needsReview && !lacksFor("admin", change) && (
        <Checkbox
          label="Override the policy, and revert without approvals"
          checked={overrides}
          onInput={(overrides) => set({ overrides })}
        />
      )}
      {overrides && (
        <Field
          autofocus
          required
          label="Reason for the override"
          hint="The audit log records it."
          {...bind("reason")}
        />
      )}
      {secrets.length > 0 && (
        <Notice tone="warning">
          <div class="stack">
            <p>
              This change has replaced <code>{keysText(secrets)}</code>. An old secret may have leaked, or no longer
              work. To keep the current ones, revert its revision in History.
            </p>
            <Checkbox
              label="Bring back the old secrets"
              checked={hasSecrets}
              onInput={(hasSecrets) => set({ hasSecrets })}
            />
          </div>
        </Notice>
      )}
      <Notes tone="danger" notes={changed.map(withNamespace)} />
      <Notes tone="warning" notes={(warnings ?? []).map(withNamespace)} />
      {stops.field}
      {!outdated && <Diffs items={items} />}
    </Frame>
  );
}
