// Dialogs that send one request, or show a secret.

import type { ComponentChildren, VNode } from "preact";
import { Button } from "./controls";
import { Dialog } from "./dialog";
import { Code, Notice } from "./layout";
import { Failure, useAction } from "./load";
import { useLeaveGuard } from "./route";

interface Props {
  title: string;
  /** The text of the main button. */
  action: string;
  /** Sends the request, and closes the dialog. An error is shown in it. */
  work: () => Promise<void>;
  onClose: () => void;
  children: ComponentChildren;
  whyNot?: string;
  danger?: boolean;
  /** False if the work changes nothing in the cluster. Enter then starts it. */
  writes?: boolean;
  hasEdits?: boolean;
  wide?: boolean;
}

/** A form or a confirmation. */
export function Prompt({ action, work, onClose, children, whyNot, danger, writes, ...dialog }: Props): VNode {
  const { run, busy, error } = useAction();
  const actions = (
    <Button submit kind={danger ? "danger" : "primary"} {...{ writes, busy, whyNot }}>
      {action}
    </Button>
  );
  return (
    <Dialog {...dialog} actions={actions} onClose={onClose} onSubmit={() => run(work)}>
      {children}
      {error !== undefined && (
        <div ref={reveal}>
          <Failure error={error} />
        </div>
      )}
    </Dialog>
  );
}

/** A `ref` for a message at the end of a long form. */
export function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "nearest" });
}

interface SecretProps {
  title: string;
  secret: string;
  hint: string;
  /** What has become of the secret that it replaces. */
  note?: string;
  onClose: () => void;
}

/** Only its button closes it, because the secret cannot be shown again. */
export function SecretOnce(props: SecretProps): VNode {
  useLeaveGuard(true);
  const done = (
    <Button submit kind="primary">
      Done
    </Button>
  );
  return (
    <Dialog title={props.title} actions={done} onSubmit={props.onClose}>
      <Notice tone="warning">Copy the secret now. It cannot be shown again.</Notice>
      <Code text={props.secret} />
      {props.note && <p>{props.note}</p>}
      <p class="muted">{props.hint}</p>
    </Dialog>
  );
}
