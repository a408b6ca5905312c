import type { VNode } from "preact";
import { pathOf, request, type Schemas } from "../../api/client";
import { lacks } from "../../api/me";
import { namespaceProblem } from "../../api/namespaces";
import { useAbsenceWarning } from "../../ui/absent";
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

function isExceeded({ entries, maxEntries = Infinity, bytes, maxBytes = Infinity }: Quota): boolean {
  return entries > maxEntries || bytes > maxBytes;
}

function higherUse(use: string): string {
  return `The current use is higher: ${use}. Writes that need more will be refused.`;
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
  const absence = useAbsenceWarning(path);
  const maxEntries = entries ? Number(entries) : undefined;
  const maxBytes = size ? parseSize(size) : undefined;
  const save = async (): Promise<void> => {
    // The node tells the use of a namespace only once it has a quota.
    const saved = await request<Quota>("PUT", pathOf("quotas", path), { body: { maxEntries, maxBytes } });
    toast(`Saved the quota of ${path}.${isExceeded(saved) ? " It is exceeded already." : ""}`);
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
      {!of && (
        <NamespaceField
          label="Namespace"
          required
          autofocus
          warning={absence}
          problem={pathProblem}
          {...bind("path")}
        />
      )}
      <Field
        label="Maximum entries"
        placeholder="Unlimited"
        autofocus={!!of}
        hint={Number(entries || 1) === 0 ? "0 refuses every new entry. Leave it empty for no limit." : undefined}
        warning={of && of.entries > (maxEntries ?? Infinity) ? higherUse(of.entries.toLocaleString("en")) : undefined}
        problem={entriesProblem}
        {...bind("entries")}
      />
      <Field
        label="Maximum size"
        placeholder="Unlimited"
        hint="Of all values together, like 50 MiB. History does not count."
        warning={of && of.bytes > (maxBytes ?? Infinity) ? higherUse(sizeText(of.bytes)) : undefined}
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
