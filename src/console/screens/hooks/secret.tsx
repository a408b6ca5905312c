// The secret that signs the messages of a hook.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { request } from "../../api/client";
import { Field } from "../../ui/controls";
import { Prompt, SecretOnce } from "../../ui/prompt";
import { type Hook, hookPath } from "./state";

const GRACE: [string, string][] = [
  ["24h", "For 24 hours"],
  ["1h", "For 1 hour"],
  ["7d", "For 7 days"],
];

interface Props {
  name: string;
  onClose: () => void;
}

export function SigningSecret({ name, secret, onClose }: Props & { secret: string }): VNode {
  const hint = "The receiver verifies the signature of each message with it, as Standard Webhooks describes.";
  return <SecretOnce title={`Signing secret of ${name}`} {...{ secret, hint, onClose }} />;
}

export function RotateSecret({ name, onClose }: Props): VNode {
  const [keepOld, setKeepOld] = useState("24h");
  const [secret, setSecret] = useState<string>();
  const rotate = async (): Promise<void> => {
    const hook = await request<Hook>("POST", `${hookPath(name)}/rotate`, { body: { keepOld } });
    setSecret(hook.secret);
  };
  if (secret) return <SigningSecret {...{ name, secret, onClose }} />;
  return (
    <Prompt title={`Rotate the secret of ${name}`} action="Rotate secret" work={rotate} onClose={onClose}>
      <p>The hook gets a new signing secret. Give it to the receiver before the old one ends.</p>
      <Field label="Also sign with the old secret" options={GRACE} value={keepOld} onInput={setKeepOld} />
    </Prompt>
  );
}
