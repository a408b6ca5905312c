// One environment in the matrix: its heading, and its entry of a key.

import type { VNode } from "preact";
import { lacks } from "../../api/me";
import type { Rules } from "../../api/policies";
import { Button } from "../../ui/controls";
import { Badge, count } from "../../ui/layout";
import { link } from "../../ui/route";
import { toast } from "../../ui/toast";
import { isCommand, typedBy } from "../../ui/typing";
import { type Drafts, rowOf, stateOf } from "../entries/drafts";
import type { Opening } from "../entries/entry";
import type { EntryMap } from "../entries/live";
import { ValueCell } from "../entries/value";
import { difference, type Row } from "./rows";
import { Secret } from "./values";

export interface Environment {
  namespace: string;
  entries: EntryMap;
  drafts: Drafts;
  rules: Rules;
  /** Whether others in the matrix inherit from it. */
  isParent?: boolean;
}

interface HeadingProps extends Environment {
  /** All namespaces of the matrix. */
  names: string[];
  onAdd: () => void;
}

/** Leaves out the first segments that all names share, because a narrow column would show only those. */
function shortName(namespace: string, names: string[]): string {
  const segments = namespace.split("/");
  const start = segments.findIndex((segment, at) => names.some((name) => name.split("/")[at] !== segment));
  return segments.slice(Math.max(0, start)).join("/");
}

export function Heading({ namespace, names, rules: { approvals }, onAdd }: HeadingProps): VNode {
  const whyNot = lacks("writer", namespace);
  return (
    <div class="compare-cell">
      <a class="clip" title={namespace} href={link("entries", { ns: namespace })}>
        {shortName(namespace, names)}
      </a>
      {approvals > 0 && (
        <Badge tone="accent" title={`Edits need ${count(approvals, "approval")}`}>
          reviewed
        </Badge>
      )}
      <Button
        kind="quiet"
        icon={whyNot ? "lock" : "add"}
        label={`Add an entry to ${namespace}`}
        whyNot={whyNot}
        onClick={onAdd}
      />
    </div>
  );
}

interface Props {
  of: Environment;
  environments: Environment[];
  row: Row;
  isEditing: boolean;
  onEditing: (isEditing: boolean) => void;
  onOpen: (opening: Opening) => void;
}

export function Cell({ of, environments, row: { key, entries, reference }, ...editing }: Props): VNode {
  const { namespace, drafts } = of;
  const [row, whyNot] = [rowOf(key, of.entries.get(key), drafts.all.get(key)), lacks("writer", namespace)];
  if (!row) {
    // A key that is a secret in one environment is one in all, even before it is saved.
    const others = environments.map((it) => it.drafts.all.get(key)?.after ?? it.entries.get(key));
    const start = { key, type: others.find(Boolean)?.type, secret: others.some((it) => it?.secret) || undefined };
    const add = (value?: string): void => (whyNot ? toast(whyNot) : editing.onOpen({ start: { ...start, value } }));
    const type = (event: KeyboardEvent): void => {
      const typed = event.key === "F2" ? "" : typedBy(event);
      if (typed === undefined || typed === " ") return;
      event.preventDefault();
      add(typed);
    };
    return (
      <button
        type="button"
        class="entries-value"
        title={whyNot ?? `Add ${key} to ${namespace}`}
        onClick={() => add()}
        onKeyDown={type}
      >
        {of.isParent ? <em class="muted">not set</em> : <em class="problem">missing</em>}
      </button>
    );
  }
  const { entry, draft } = row;
  const isSaved = !draft && !editing.isEditing;
  const differs = isSaved && difference(reference, entry);
  const press = (event: KeyboardEvent): void => {
    if (editing.isEditing || whyNot) return;
    if (isCommand(event) && event.key.toLowerCase() === "z") {
      // The browser would undo the typing in the filter.
      event.preventDefault();
      drafts.drop([key]);
    }
    if (event.key === "Delete" && !draft && !entry?.from) drafts.put([{ key, before: entry }]);
  };
  return (
    <div class={`compare-cell ${stateOf(row) ?? ""}`} onKeyDown={press}>
      {differs && (
        <Badge tone="warning" title={`Differs in its ${differs}`}>
          {differs === "value" ? "≠" : `≠ ${differs}`}
        </Badge>
      )}
      <div class="grow">
        <ValueCell
          {...{ namespace, row, drafts }}
          {...editing}
          entries={of.entries}
          mask={<Secret />}
          schemas={of.rules.schemasOf(key)}
          others={entries.map((it) => it?.value)}
        />
      </div>
      {isSaved && entry?.from && (
        <small class="muted" title={`Inherited from ${entry.from}`}>
          inherited
        </small>
      )}
      {draft && (
        <Button
          kind="quiet"
          icon="undo"
          label={`Undo the edit of ${key} in ${namespace}`}
          onClick={() => drafts.drop([key])}
        />
      )}
    </div>
  );
}
