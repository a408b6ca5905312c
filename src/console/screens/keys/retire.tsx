// The two ways to end a secret.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { request, type Schemas } from "../../api/client";
import { me } from "../../api/me";
import { hasExpired } from "../../rights/badges";
import { signInAll } from "../../shell/tabs";
import { Field } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { GRACE, GRACE_OPTIONS } from "../admin/grace";
import { Leftovers } from "./leftovers";

type ApiKey = Schemas["ApiKey"];

const OPTIONS = [...GRACE_OPTIONS, ["", "Not at all: it has leaked"] as const];

function oldSecretText(keepOld: string, { expiresAt }: ApiKey): string {
  if (!keepOld) return "The old secret no longer works.";
  const limit = expiresAt ? ", unless the key expires first" : "";
  return `The old secret still works for ${GRACE.get(keepOld)}${limit}. To end it sooner, rotate again with "Not at all".`;
}

/** A key in a configuration file can have the same name. */
export function isOwn({ name, principal, grants }: ApiKey): boolean {
  const own = me.get();
  return JSON.stringify([own.key, own.principal, own.grants]) === JSON.stringify([name, principal, grants]);
}

interface RotateProps {
  of: ApiKey;
  onClose: () => void;
  /** `note` says what has become of the old secret. */
  onRotated: (rotated: Schemas["ApiKeySecret"], note: string) => void;
}

export function RotateKey({ of, onClose, onRotated }: RotateProps): VNode {
  const [keepOld, setKeepOld] = useState("24h");
  const rotate = async (): Promise<void> => {
    const body = { keepOld: keepOld || undefined };
    const rotated = await request<Schemas["ApiKeySecret"]>("POST", `keys/${of.name}/rotate`, { body });
    if (isOwn(of)) signInAll(rotated.secret);
    onRotated(rotated, oldSecretText(keepOld, of));
  };
  const whyNot = hasExpired(of.expiresAt)
    ? "This key has expired, so a new secret would not work. Create a new key."
    : undefined;
  return (
    <Prompt title={`Rotate ${of.name}`} action="Rotate key" work={rotate} onClose={onClose} whyNot={whyNot}>
      {whyNot && <Notice tone="danger">{whyNot}</Notice>}
      <p>
        The key gets a new secret, and keeps its grants and its expiry.
        {isOwn(of) && " Your tabs continue with the new secret."}
      </p>
      <Field label="Accept the old secret" options={OPTIONS} value={keepOld} onInput={setKeepOld} />
    </Prompt>
  );
}

export function RevokeKey({ of, onClose }: { of: ApiKey; onClose: () => void }): VNode {
  const revoke = async (): Promise<void> => {
    await request("DELETE", `keys/${of.name}`);
    toast(`Revoked ${of.name}.`);
    onClose();
  };
  return (
    <Prompt danger title={`Revoke ${of.name}?`} action="Revoke key" work={revoke} onClose={onClose}>
      <p>All nodes refuse this key at once. This cannot be undone.</p>
      {isOwn(of) && <Notice tone="danger">You have signed in with this key.</Notice>}
      <Leftovers of={of} />
    </Prompt>
  );
}
