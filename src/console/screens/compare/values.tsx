// The entries of one key: in a cell, and in full.

import type { VNode } from "preact";
import type { Entry } from "../../api/client";
import { TextDiff } from "../../save/diff";
import { labelsText } from "../../save/edit";
import { Dialog } from "../../ui/dialog";
import { Icon } from "../../ui/icon";
import { Age, Badge } from "../../ui/layout";
import { link } from "../../ui/route";
import { difference, type Row } from "./rows";

/** More than a cell can show. */
const CELL_CHARS_MAX = 200;

function Secret(): VNode {
  return (
    <span class="muted">
      <Icon name="lock" /> secret
    </span>
  );
}

export function Cell({ entry, reference }: { entry?: Entry; reference?: Entry }): VNode {
  if (!entry) return <em class="problem">missing</em>;
  const differs = difference(reference, entry);
  return (
    <div class="compare-cell">
      {differs && (
        <Badge tone="warning" title={`Differs in its ${differs}`}>
          {differs === "value" ? "≠" : `≠ ${differs}`}
        </Badge>
      )}
      {entry.secret ? (
        <Secret />
      ) : entry.value ? (
        <code class="clip">{entry.value.slice(0, CELL_CHARS_MAX)}</code>
      ) : (
        <em class="muted">empty</em>
      )}
      {entry.from && <Badge title={`Inherited from ${entry.from}`}>inherited</Badge>}
    </div>
  );
}

export function Values({ row, names, onClose }: { row: Row; names: string[]; onClose: () => void }): VNode {
  const { key, entries, reference } = row;
  return (
    <Dialog wide title={key} onClose={onClose}>
      {names.map((ns, at) => {
        const entry = entries[at];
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
                  {entry.updatedBy}, <Age time={entry.updatedAt} />
                </span>
              )}
            </div>
            {entry?.value ? (
              <pre class="text">{entry.value}</pre>
            ) : (
              <Cell entry={entry && { ...entry, from: undefined }} />
            )}
            {difference(reference, entry) === "value" && entry?.value?.includes("\n") && (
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
