// The entries of one key in full.

import type { VNode } from "preact";
import { hasReferences } from "../../api/references";
import { TextDiff } from "../../save/diff";
import { labelsText } from "../../save/edit";
import { Dialog } from "../../ui/dialog";
import { Icon } from "../../ui/icon";
import { Age, Badge, count } from "../../ui/layout";
import { FILE_LINES_MIN, lineCount } from "../../ui/lines";
import { Person } from "../../ui/person";
import { link } from "../../ui/route";
import type { EntryMap } from "../entries/live";
import { Resolved } from "../entries/resolved";
import { difference, type Row } from "./rows";

export function Secret(): VNode {
  return (
    <span class="muted">
      <Icon name="lock" /> secret
    </span>
  );
}

/** A file is folded, so that its differences are in view. */
function Text({ value }: { value: string }): VNode {
  const lines = lineCount(value);
  const text = <pre class="text">{value}</pre>;
  if (lines < FILE_LINES_MIN) return text;
  return (
    <details>
      <summary>{count(lines, "line")}</summary>
      {text}
    </details>
  );
}

interface Props {
  row: Row;
  names: string[];
  /** The entries of each name. */
  lists: EntryMap[];
  onClose: () => void;
}

export function Values({ row, names, lists, onClose }: Props): VNode {
  const { key, entries, reference } = row;
  return (
    <Dialog wide title={key} onClose={onClose}>
      {names.map((ns, at) => {
        const entry = entries[at];
        const list = lists[at];
        return (
          <section class="card stack" aria-label={ns}>
            <div class="row">
              <h3>
                <a href={link("entries", { ns, key })}>{ns}</a>
              </h3>
              {entry && <Badge>{entry.type}</Badge>}
              {entry?.from && <Badge>inherited from {entry.from}</Badge>}
              <span class="muted grow">{labelsText(entry)}</span>
              {entry && (
                <span class="muted">
                  <Person principal={entry.updatedBy} />, <Age time={entry.updatedAt} />
                </span>
              )}
            </div>
            {entry?.value ? (
              <Text value={entry.value} />
            ) : entry?.secret ? (
              <Secret />
            ) : (
              <em class={entry ? "muted" : "problem"}>{entry ? "empty" : "missing"}</em>
            )}
            {entry && list && hasReferences(entry) && <Resolved isFull entry={entry} entries={list} />}
            {difference(reference, entry) === "value" && entry?.value && /\n|.{40}/.test(entry.value) && (
              <>
                <p class="muted">Compared with {names[entries.indexOf(reference)]}:</p>
                <TextDiff before={reference?.value ?? ""} after={entry.value} />
              </>
            )}
          </section>
        );
      })}
    </Dialog>
  );
}
