// Restores a moment like `confman rollback --to`.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { type Entry, get, pathOf } from "../../api/client";
import { lacksSecrets } from "../../api/me";
import { SaveDialog } from "../../save/dialog";
import { type Edit, isSame } from "../../save/edit";
import { Button } from "../../ui/controls";
import { Dialog } from "../../ui/dialog";
import { count, Notice } from "../../ui/layout";
import { Failure, useAction, useLoad } from "../../ui/load";
import { toast } from "../../ui/toast";
import { momentText, Past } from "./moment";
import { readDiff, type Target } from "./views";

interface Props {
  target: Target;
  onClose: () => void;
  onSaved: (result: { change?: string }) => void;
}

/** After a conflict, it plans again from the new state. */
export function Restore(props: Props): VNode {
  const [round, setRound] = useState(0);
  const again = (): void => {
    toast("Somebody has changed these entries. Review the new preview.");
    setRound(round + 1);
  };
  return <Plan key={round} {...props} onConflict={again} />;
}

async function plan(target: Target, signal: AbortSignal): Promise<Edit[]> {
  // A node that lags would miss the newest writes, and they would not be undone.
  const items = await readDiff(target, { consistency: "linearizable" }, signal);
  return items.map(({ key, before: then, after: now }) => ({
    namespace: target.namespace,
    key,
    before: now,
    // A secret remains one.
    after: then && {
      value: then.value,
      type: then.type,
      labels: then.labels ?? {},
      secret: then.secret || now?.secret,
    },
  }));
}

function isSecret({ before, after }: Edit): boolean {
  return Boolean(before?.secret || after?.secret);
}

/** Adds the plain text of old secrets, and drops those that equal the current ones. */
async function reveal(edits: Edit[], at: string): Promise<Edit[]> {
  const revealed: Edit[] = [];
  for (const edit of edits) {
    const read = (at: string): Promise<Entry> => get(pathOf("config", edit.namespace, edit.key), { at });
    const after = edit.after && { ...edit.after, value: edit.after.value ?? (await read(at)).value };
    const now = after && edit.before?.secret ? await read("") : undefined;
    if (!now || !isSame(now, after)) revealed.push({ ...edit, after });
  }
  return revealed;
}

function Plan({ target, ...events }: Props & { onConflict: () => void }): VNode {
  const { namespace, key, at } = target;
  const title = `Restore ${key || namespace} to ${momentText(at)}`;
  const load = useLoad((signal) => plan(target, signal), []);
  const [chosen, setChosen] = useState<Edit[]>();
  const action = useAction();
  const [all = [], whyNot] = [load.data, lacksSecrets(namespace)];
  const secrets = all.filter(isSecret);
  const edits = chosen ?? (secrets.length === 0 ? load.data : undefined);
  if (edits) return <SaveDialog title={title} edits={edits} {...events} />;
  const actions = load.data && (
    <>
      {secrets.length < all.length && (
        <Button kind={whyNot ? "primary" : undefined} onClick={() => setChosen(all.filter((edit) => !isSecret(edit)))}>
          Keep current secrets
        </Button>
      )}
      <Button
        kind={whyNot ? undefined : "primary"}
        whyNot={whyNot}
        busy={action.busy}
        onClick={() => action.run(async () => setChosen(await reveal(all, at)))}
      >
        Include secrets
      </Button>
    </>
  );
  return (
    <Dialog title={title} onClose={events.onClose} actions={actions}>
      <Past of={load}>
        {() => (
          <>
            <p>
              {count(secrets.length, "secret was", "secrets were")} written or deleted since then. The next step shows a
              preview.
            </p>
            <ul aria-label="Secrets">
              {secrets.map(({ key, before, after }) => (
                <li>
                  <code>{key}</code> <span class="muted">{!before ? "deleted" : after ? "written" : "added"}</span>
                </li>
              ))}
            </ul>
            {whyNot && <Notice tone="warning">You cannot restore secrets. {whyNot}</Notice>}
            <Failure error={action.error} />
          </>
        )}
      </Past>
    </Dialog>
  );
}
