// The secret that signs the messages of a hook.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { request } from "../../api/client";
import { Field } from "../../ui/controls";
import { Prompt, SecretOnce } from "../../ui/prompt";
import { GRACE, GRACE_OPTIONS } from "../admin/grace";
import { type Hook, hookPath } from "./state";

interface Props {
  name: string;
  onClose: () => void;
}

export function SigningSecret({ name, secret, note, onClose }: Props & { secret: string; note?: string }): VNode {
  const hint = "The receiver verifies the signature of each message with it, as Standard Webhooks describes.";
  return <SecretOnce title={`Signing secret of ${name}`} {...{ secret, hint, note, onClose }} />;
}

export function RotateSecret({ name, onClose }: Props): VNode {
  const [keepOld, setKeepOld] = useState("24h");
  const [secret, setSecret] = useState<string>();
  const rotate = async (): Promise<void> => {
    const hook = await request<Hook>("POST", `${hookPath(name)}/rotate`, { body: { keepOld } });
    setSecret(hook.secret);
  };
  const note = `Messages also carry a signature of the old secret for ${GRACE.get(keepOld)}.`;
  if (secret) return <SigningSecret {...{ name, secret, note, onClose }} />;
  return (
    <Prompt title={`Rotate the secret of ${name}`} action="Rotate secret" work={rotate} onClose={onClose}>
      <p>The hook gets a new signing secret. Give it to the receiver before the old one ends.</p>
      <Field label="Also sign with the old secret" options={GRACE_OPTIONS} value={keepOld} onInput={setKeepOld} />
    </Prompt>
  );
}
