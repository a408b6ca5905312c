// Erases the earlier values of a key, like `confman erase`.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { request } from "../../api/client";
import { own } from "../../save/edit";
import { Checkbox, Field } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { keyProblem } from "./fields";
import type { EntryMap } from "./live";

interface Props {
  namespace: string;
  /** Empty if the user is to name the key. */
  name: string;
  entries: EntryMap;
  onClose: () => void;
}

export function Erase({ namespace, name, entries, onClose }: Props): VNode {
  const [typed, setTyped] = useState(name);
  const [isSure, setSure] = useState(false);
  const key = typed.trim();
  const current = own(entries.get(key));
  const work = async (): Promise<void> => {
    await request("POST", `config/${encodeURIComponent(namespace)}/${encodeURIComponent(key)}/erase`);
    toast(`Erased the old values of ${key}.`);
    onClose();
  };
  const whyNot = keyProblem(key) ?? (isSure ? undefined : "Confirm that this cannot be undone.");
  return (
    <Prompt danger title={`Erase the old values of ${name || "a key"}`} action="Erase" {...{ work, whyNot, onClose }}>
      {!name && (
        <Field autofocus label="Key" value={typed} onInput={setTyped} hint="It can be a deleted or renamed key." />
      )}
      <p>
        This removes all earlier values from the history, the audit log and changes, at once. The current value stays.
        Old backups still have them, so change a password that has leaked.
      </p>
      {current && !current.secret && (
        <Notice tone="warning">
          The current value is plain. To erase it too, first replace or delete it, and save.
        </Notice>
      )}
      <Checkbox label="I understand that this cannot be undone" checked={isSure} onInput={setSure} />
    </Prompt>
  );
}
