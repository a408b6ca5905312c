// Shows the console once the cluster knows who has signed in.

import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { ApiError, get, type Schemas } from "../api/client";
import { expired, signIn } from "../api/credential";
import { me } from "../api/me";
import { namespaces } from "../api/namespaces";
import { forgetUnstored } from "../screens/entries/storage";
import { Dialog } from "../ui/dialog";
import { Loading, useLoad } from "../ui/load";
import { mayLeave } from "../ui/route";
import { Toast } from "../ui/toast";
import { Frame, Logo } from "./frame";
import { SignIn } from "./sign-in";
import { signOutAll } from "./tabs";

/** `error` is why a sign-in at the identity provider has failed. */
export function App({ error }: { error?: unknown }): VNode {
  const [secret, isExpired] = [signIn.use()?.secret ?? null, expired.use()];
  const caller = useLoad(async (signal) => (secret === null ? null : get<Schemas["Me"]>("me", {}, signal)), [secret]);
  const [principal, setPrincipal] = useState<string>();
  useLayoutEffect(() => {
    if (!caller.data) return;
    if (caller.data.principal !== principal) {
      namespaces.set(undefined);
      forgetUnstored();
    }
    me.set(caller.data);
    setPrincipal(caller.data.principal);
  }, [caller.data]);
  const isRefused = caller.error instanceof ApiError && caller.error.status === 401;
  const failure = isRefused ? new Error("The API key or token is invalid, or has expired.") : caller.error;
  return (
    <>
      {principal !== undefined ? (
        <Frame key={principal} onSignOut={() => mayLeave() && signOutAll()} />
      ) : secret !== null && !caller.error ? (
        <Loading />
      ) : (
        <main class="sign-in card stack">
          <h1>
            <Logo />
          </h1>
          <SignIn error={error ?? failure} />
        </main>
      )}
      {principal !== undefined && isExpired && (
        <Dialog title="Sign in again">
          <p class="sign-in-again">
            Your API key or token has expired, or was revoked. Your unsaved edits of entries are kept. Secrets, very
            large edits and open forms are kept only with an API key of <code>{principal}</code>.
          </p>
          <SignIn />
        </Dialog>
      )}
      <Toast />
    </>
  );
}
