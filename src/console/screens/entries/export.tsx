// Downloads the saved entries of a namespace as a file.

import type { VNode } from "preact";
import { type Entry, pathOf, send } from "../../api/client";
import { readSecret, whyNotReveal } from "../../api/secrets";
import { own } from "../../save/edit";
import { keysText } from "../../save/notes";
import { Checkbox, Field, useForm } from "../../ui/controls";
import { count, Notice } from "../../ui/layout";
import { Prompt } from "../../ui/prompt";
import type { EntryMap } from "./live";
import { writeNamespace } from "./text/source";

/** The title and extension of each. The node writes all but the first two, and cannot leave secrets out. */
const FORMATS = {
  entries: ["Confman export, with types and labels", "ndjson"],
  pulled: ["YAML with types and labels, for Git", "yaml"],
  yaml: ["YAML", "yaml"],
  json: ["JSON", "json"],
  toml: ["TOML", "toml"],
  dotenv: [".env", "env"],
  env: ["Shell variables", "sh"],
  properties: [".properties", "properties"],
} as const;
type Format = keyof typeof FORMATS;
type Option = "effective" | "nested" | "reveal";

/** As `confman export` prints them. */
async function linesOf(entries: Entry[]): Promise<string> {
  let text = "";
  for (const entry of entries) {
    const { namespace, key, type, labels, secret } = entry;
    text += `${JSON.stringify({ namespace, key, type, value: entry.value ?? (await readSecret(entry)), labels, secret })}\n`;
  }
  return text;
}

function download(name: string, text: string): void {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}

export function Export({
  namespace,
  entries,
  onClose,
}: {
  namespace: string;
  entries: EntryMap;
  onClose: () => void;
}): VNode {
  const { values, set } = useForm<{ format: Format } & Partial<Record<Option, boolean>>>({
    format: "entries",
    nested: false,
    reveal: false,
  });
  // A program needs all that an application gets. The files of Confman have what the namespace stores.
  const { format, effective = format !== "entries" && format !== "pulled" } = values;
  const all = [...entries.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  const chosen = effective ? all : all.filter(own);
  const secrets = chosen.filter(({ secret }) => secret);
  const noRight = secrets.map(whyNotReveal).find(Boolean);
  const mayReveal = secrets.length > 0 && !noRight && format !== "pulled";
  const reveal = mayReveal && values.reveal === true;
  const included = chosen.filter(({ secret }) => reveal || !secret);
  const mayNest = format === "yaml" || format === "json";
  const isComplete = included.length === chosen.length || format === "entries" || format === "pulled";
  const whyNot = isComplete
    ? undefined
    : `To leave secrets out, choose a format with types and labels, or run: confman export ${namespace} --format ${format} --no-secrets`;
  const textOf = async (): Promise<string> => {
    if (format === "entries") return linesOf(included);
    if (format === "pulled") return writeNamespace(new Map(included.map((entry) => [entry.key, entry]))).text;
    const query = { format, effective, reveal, nested: (mayNest && values.nested) || undefined };
    return (await send("GET", pathOf("config", namespace), { query })).text;
  };
  const work = async (): Promise<void> => {
    download(`${namespace.replaceAll("/", "-")}.${FORMATS[format][1]}`, await textOf());
    onClose();
  };
  const option = (label: string, name: Option): VNode => (
    <Checkbox
      label={label}
      checked={{ ...values, effective }[name] ?? false}
      onInput={(checked) => set({ [name]: checked })}
    />
  );
  return (
    <Prompt writes={false} title={`Export ${namespace}`} action="Download" {...{ work, whyNot, onClose }}>
      <Field
        autofocus
        label="Format"
        options={Object.entries(FORMATS).map(([name, [title]]) => [name, title])}
        value={format}
        onInput={(format) => set({ format: format as Format, effective: format !== "entries" && format !== "pulled" })}
        hint={`The file has ${count(included.length, "saved entry", "saved entries")}.`}
        problem={whyNot}
      />
      {mayNest && option("Nest the keys at their dots", "nested")}
      {!all.every(own) && option("Include inherited entries", "effective")}
      {mayReveal && option("Include secrets", "reveal")}
      {secrets.length > 0 && isComplete && (
        <Notice tone={reveal ? "warning" : undefined}>
          {reveal ? "The file has these secrets as plain text" : "These secrets are left out"}:{" "}
          {keysText(secrets.map(({ key }) => key))}. {noRight}
        </Notice>
      )}
    </Prompt>
  );
}
