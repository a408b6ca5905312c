import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { ApiError, request } from "../api/client";
import { setCredential } from "../api/credential";
import { Button, Field } from "../ui/controls";
import { Failure, useAction, useLoad } from "../ui/load";
import { beginSignIn, forgetRenewal, identityProvider } from "./provider";

/** The fields of a form that signs in. */
export function SignIn({ error }: { error?: unknown }): VNode {
  const [key, setKey] = useState("");
  const [action, { data: provider }] = [useAction(), useLoad(identityProvider, [])];
  const withKey = async (): Promise<void> => {
    const secret = key.trim();
    if (!/^[!-~]+$/.test(secret)) throw new Error("An API key has only visible ASCII characters.");
    await request("GET", "me", { headers: { Authorization: `Bearer ${secret}` } }).catch((error: unknown) => {
      throw error instanceof ApiError && error.status === 401 ? new Error("Invalid API key.") : error;
    });
    forgetRenewal();
    setCredential(secret);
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
        hint="This tab keeps it until you close it."
      />
      <Button kind={provider ? undefined : "primary"} busy={action.busy} onClick={() => action.run(withKey)}>
        Sign in
      </Button>
    </div>
  );
}

function isField({ target }: Event): boolean {
  return target instanceof HTMLInputElement;
}
