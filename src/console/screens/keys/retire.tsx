// The two ways to end a secret.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { request, type Schemas } from "../../api/client";
import { me } from "../../api/me";
import { signInAll } from "../../shell/tabs";
import { Field } from "../../ui/controls";
import { Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { Leftovers } from "./leftovers";

type ApiKey = Schemas["ApiKey"];

const GRACE: [string, string][] = [
  ["24h", "For 24 hours"],
  ["1h", "For 1 hour"],
  ["7d", "For 7 days"],
  ["", "Not at all: it has leaked"],
];

/** A key in a configuration file can have the same name. */
export function isOwn({ name, principal, grants }: ApiKey): boolean {
  const own = me.get();
  return JSON.stringify([own.key, own.principal, own.grants]) === JSON.stringify([name, principal, grants]);
}

interface RotateProps {
  of: ApiKey;
  onClose: () => void;
  onRotated: (rotated: Schemas["ApiKeySecret"]) => void;
}

export function RotateKey({ of, onClose, onRotated }: RotateProps): VNode {
  const [keepOld, setKeepOld] = useState("24h");
  const rotate = async (): Promise<void> => {
    const body = { keepOld: keepOld || undefined };
    const rotated = await request<Schemas["ApiKeySecret"]>("POST", `keys/${of.name}/rotate`, { body });
    if (isOwn(of)) signInAll(rotated.secret);
    onRotated(rotated);
  };
  return (
    <Prompt title={`Rotate ${of.name}`} action="Rotate key" work={rotate} onClose={onClose}>
      <p>The key gets a new secret, and keeps its grants.{isOwn(of) && " Your tabs continue with the new secret."}</p>
      <Field label="Accept the old secret" options={GRACE} value={keepOld} onInput={setKeepOld} />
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
