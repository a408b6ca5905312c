import type { VNode } from "preact";
import { pathOf, request, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { Field, NamespaceField, useForm } from "../../ui/controls";
import { Prompt } from "../../ui/prompt";
import { toast } from "../../ui/toast";
import { trimmed } from "../../ui/trimmed";
import { parseSize, sizeText } from "./size";

type Quota = Schemas["Quota"];

/** A quota is set from above, so that a team cannot raise its own. */
export function lacksQuota(path: string): string | undefined {
  return lacks("admin", path.split("/").slice(0, -1).join("/"));
}

export function SetQuota({ of, all, onClose }: { of?: Quota; all: Quota[]; onClose: () => void }): VNode {
  const initial = {
    path: of?.path ?? "",
    entries: `${of?.maxEntries ?? ""}`,
    size: of?.maxBytes === undefined ? "" : sizeText(of.maxBytes, true),
  };
  const { values, bind } = useForm(initial);
  const { path, entries, size } = trimmed(values);
  const taken = !of && all.some((quota) => quota.path === path) ? "This namespace has a quota already." : undefined;
  const pathProblem = path ? (namespaceProblem(path) ?? lacksQuota(path) ?? taken) : undefined;
  const entriesProblem = /^\d{0,15}$/.test(entries) ? undefined : "Enter a whole number, with digits only.";
  const sizeProblem = size && isNaN(parseSize(size)) ? "Enter a size like 500 KiB, 50 MiB or 1 GiB." : undefined;
  const save = async (): Promise<void> => {
    const body = { maxEntries: entries ? Number(entries) : undefined, maxBytes: size ? parseSize(size) : undefined };
    await request("PUT", pathOf("quotas", path), { body });
    toast(`Saved the quota of ${path}.`);
    onClose();
  };
  return (
    <Prompt
      title={of ? `Quota of ${path}` : "New quota"}
      action="Save quota"
      work={save}
      onClose={onClose}
      whyNot={pathProblem ?? entriesProblem ?? sizeProblem ?? (entries || size ? undefined : "Set at least one limit.")}
      hasEdits={JSON.stringify(values) !== JSON.stringify(initial)}
    >
      {!of && <NamespaceField label="Namespace" required autofocus problem={pathProblem} {...bind("path")} />}
      <Field
        label="Maximum entries"
        placeholder="Unlimited"
        autofocus={!!of}
        hint={Number(entries || 1) === 0 ? "0 refuses every new entry. Leave it empty for no limit." : undefined}
        problem={entriesProblem}
        {...bind("entries")}
      />
      <Field
        label="Maximum size"
        placeholder="Unlimited"
        hint="Of all values together, like 50 MiB. History does not count."
        problem={sizeProblem}
        {...bind("size")}
      />
    </Prompt>
  );
}

export function DeleteQuota({ path, onClose }: { path: string; onClose: () => void }): VNode {
  const remove = async (): Promise<void> => {
    await request("DELETE", pathOf("quotas", path));
    toast(`Deleted the quota of ${path}.`);
    onClose();
  };
  return (
    <Prompt danger title={`Delete the quota of ${path}?`} action="Delete quota" work={remove} onClose={onClose}>
      <p>The entries remain. Quotas of the namespaces above and below still apply.</p>
    </Prompt>
  );
}
