import type { VNode } from "preact";
import { ApiError, pathOf, randomId, request } from "../api/client";
import { lacks, me } from "../api/me";
import { namespaceProblem, reloadNamespaces } from "../api/namespaces";
import { Button, Field, useForm } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { Failure, useAction } from "../ui/load";
import { go, link } from "../ui/route";

export function NewNamespace({ onClose }: { onClose: () => void }): VNode {
  const [{ values, bind }, action] = [useForm({ name: "", description: "" }), useAction()];
  const name = values.name.trim();
  const problem = namespaceProblem(name) ?? lacks("writer", name);
  const create = async (): Promise<void> => {
    const body = { description: values.description.trim(), owner: me.get().principal };
    const options = { body, headers: { "If-None-Match": "*" }, idempotencyKey: randomId() };
    await request("PUT", pathOf("namespaces", name), options).catch((error: unknown) => {
      throw error instanceof ApiError && error.status === 412 ? new Error(`${name} exists already.`) : error;
    });
    await reloadNamespaces();
    onClose();
    go(link("entries", { ns: name }));
  };
  return (
    <Dialog
      title="New namespace"
      onClose={onClose}
      onSubmit={() => action.run(create)}
      actions={
        <Button submit kind="primary" whyNot={problem} busy={action.busy}>
          Create
        </Button>
      }
    >
      <Failure error={action.error} />
      <Field label="Name" {...bind("name")} placeholder="shop/prod" problem={name ? problem : undefined} autofocus />
      <Field label="Description" {...bind("description")} />
    </Dialog>
  );
}
