import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, request } from "../api/client";
import { Button, Field } from "../ui/controls";
import { Failure, useAction, useLoad } from "../ui/load";
import { beginSignIn, identityProvider } from "./provider";
import { signInAll } from "./tabs";

/** The fields of a form that signs in. */
export function SignIn({ error }: { error?: unknown }): VNode {
  const [key, setKey] = useState("");
  const [action, { data: provider }] = [useAction(), useLoad(identityProvider, [])];
  const withKey = async (): Promise<void> => {
    const secret = keyIn(key);
    if (!secret) throw new Error("Enter an API key.");
    if (!/^[!-~]+$/.test(secret)) throw new Error("An API key has only visible ASCII characters.");
    await request("GET", "me", { headers: { Authorization: `Bearer ${secret}` } }).catch((error: unknown) => {
      throw error instanceof ApiError && error.status === 401 ? new Error("Invalid API key.") : error;
    });
    signInAll(secret);
  };
  return (
    <div class="stack" onKeyDown={(event) => event.key === "Enter" && isField(event) && action.run(withKey)}>
      <Failure error={action.error ?? error} />
      {provider && (
        <Button kind="primary" busy={action.busy} onClick={() => action.run(() => beginSignIn(provider))}>
          Sign in with {new URL(provider.issuer).hostname}
        </Button>
      )}
      <Field
        label="API key"
        type="password"
        value={key}
        onInput={setKey}
        autofocus
        hint="Your tabs share it until you sign out, or close them all."
      />
      <Button kind={provider ? undefined : "primary"} busy={action.busy} onClick={() => action.run(withKey)}>
        Sign in
      </Button>
    </div>
  );
}

/** A key is often copied together with its header, its variable or its link. */
function keyIn(pasted: string): string {
  const wrapped = /^(?:(?:Authorization: *)?Bearer +|X-API-Key: *|(?:export +)?CONFMAN_KEY=)(["']?)(.+)\1$/i;
  const text = pasted.trim();
  return wrapped.exec(text)?.[2] ?? /^https?:.*#key=([^&]+)/.exec(text)?.[1] ?? text;
}

function isField({ target }: Event): boolean {
  return target instanceof HTMLInputElement;
}
