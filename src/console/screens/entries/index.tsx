// The entries of a namespace: edit many, review once.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { lacks, me } from "../../api/me";
import { rulesOf } from "../../api/policies";
import { SaveEdits } from "../../save/dialog";
import type { Edit } from "../../save/edit";
import { Button, Field } from "../../ui/controls";
import { Badge, count, Empty, NamespaceTabs, Notice, Screen } from "../../ui/layout";
import { Failure, Loading, messageOf, useLoad } from "../../ui/load";
import { go, link, linkWith, route, useLeaveGuard } from "../../ui/route";
import { toast } from "../../ui/toast";
import { Conflicts } from "./conflict";
import { isOutdated, type Row, rowsOf, useDrafts } from "./drafts";
import { EntryDialog } from "./entry";
import { ImportButton, type Source, TextEdit } from "./import";
import { useEntries } from "./live";
import { NamespaceDialog, readDetails, Summary } from "./namespace";
import "./style.css";
import { EntryTable } from "./table";

/** The watch reports only entries. Settings and policies are polled. */
const SETTINGS_EVERY_MS = 10_000;

type Open = { entry: Row | undefined } | { text: Source } | { review: Edit[] } | { settings: true };

const noSchemas = (): unknown[] => [];

export function Entries(): VNode {
  const [namespace, { principal }] = [route.use().params.get("ns"), me.use()];
  const whyNot = namespace ? lacks("reader", namespace) : "Choose a namespace in the tree.";
  if (namespace && !whyNot) return <NamespaceEntries key={principal} namespace={namespace} />;
  return (
    <Screen title={namespace || "Entries"}>
      <Empty title={namespace ? "You cannot read this namespace" : "No namespace is selected"}>{whyNot}</Empty>
    </Screen>
  );
}

function NamespaceEntries({ namespace }: { namespace: string }): VNode {
  const { entries, isComplete, error, reload } = useEntries(namespace);
  const drafts = useDrafts(namespace, isComplete ? entries : undefined);
  const details = useLoad((signal) => readDetails(namespace, {}, signal), [namespace], SETTINGS_EVERY_MS);
  const rules = useLoad((signal) => rulesOf(namespace, signal), [namespace], SETTINGS_EVERY_MS).data;
  const [open, setOpen] = useState<Open>();
  const [proposed, setProposed] = useState<string>();
  const filter = route.use().params.get("filter") ?? "";
  const rows = useMemo(() => (entries ? rowsOf(entries, drafts.all) : []), [entries, drafts.all]);
  const edits = rows.flatMap(({ draft }) => draft ?? []);
  useLeaveGuard(drafts.all.size > 0);

  const conflicts = isComplete ? edits.filter(({ key, before }) => isOutdated(before, entries?.get(key))) : [];
  const whyNotWrite = lacks("writer", namespace);
  const whyNot = whyNotWrite ?? (isComplete ? undefined : "The entries are loading.");
  const isFatal = !isComplete || (error instanceof ApiError && error.status === 403);
  const close = (): void => setOpen(undefined);
  const shared = { namespace, drafts, schemasOf: rules?.schemasOf ?? noSchemas, onClose: close };
  const discard = (): void => {
    if (confirm(`Discard ${count(edits.length, "edit")}?`)) drafts.drop(drafts.all.keys());
  };
  const saved = ({ change }: { change?: string }): void => {
    setProposed(change);
    drafts.drop(drafts.all.keys());
    close();
    details.reload();
  };
  const outrun = (): void => {
    close();
    toast("Somebody else was faster. Nothing was saved.");
    reload("linearizable");
  };

  return (
    <Screen
      title={namespace}
      subtitle={<Summary details={details.data} />}
      tabs={<NamespaceTabs namespace={namespace} />}
      actions={
        <>
          <a class="button" href={link("compare", { ns: namespace })}>
            Compare
          </a>
          <Button
            whyNot={whyNotWrite ?? (details.data === undefined ? messageOf(details.error ?? "Loading…") : undefined)}
            busy={details.data === undefined}
            onClick={() => setOpen({ settings: true })}
          >
            Settings
          </Button>
        </>
      }
    >
      <div class="entries-filter row">
        <Field
          compact
          label="Filter"
          type="search"
          placeholder="Filter by key, value or label"
          value={filter}
          onInput={(filter) => go(linkWith({ filter, key: null }), true)}
        />
        <div class="row grow muted" role="status">
          {entries && (isComplete ? count(entries.size, "entry", "entries") : "Loading more…")}
          {isComplete && error !== undefined && (
            <Badge tone="warning" title={messageOf(error)}>
              Not live, reconnecting
            </Badge>
          )}
          {whyNotWrite && <Badge title={whyNotWrite}>Read only</Badge>}
          {rules && rules.approvals > 0 && <Badge tone="accent">Needs {count(rules.approvals, "approval")}</Badge>}
        </div>
        <ImportButton whyNot={whyNot} onImport={(text) => setOpen({ text })} />
        <Button whyNot={whyNot} onClick={() => setOpen({ text: {} })}>
          Edit as text
        </Button>
        <Button icon="add" whyNot={whyNot} onClick={() => setOpen({ entry: undefined })}>
          Add entry
        </Button>
      </div>
      {proposed && (
        <Notice tone="accent">
          {rules?.approvals ? "Your edits wait for a review." : "Your edits are proposed, and not published yet."}{" "}
          <a href={link("changes", { id: proposed })}>Open the change</a>
        </Notice>
      )}
      {isFatal && <Failure error={error} retry={() => reload()} />}
      {entries && !open && conflicts.length > 0 && <Conflicts edits={conflicts} entries={entries} drafts={drafts} />}
      {!entries ? (
        error === undefined && <Loading />
      ) : rows.length === 0 && isComplete ? (
        <Empty title="No entries yet">{whyNotWrite ?? "Add an entry, paste text, or drop a file here."}</Empty>
      ) : (
        <EntryTable {...{ namespace, rows, drafts, isComplete }} onEdit={(entry) => setOpen({ entry })} />
      )}
      {edits.length > 0 && (
        <div class="entries-bar row" role="region" aria-label="Unsaved edits">
          <strong>{count(edits.length, "unsaved edit")}</strong>
          <span class="grow muted">{!drafts.areStored && "A reload would lose secrets and very large edits."}</span>
          <Button onClick={discard}>Discard all</Button>
          <Button
            kind="primary"
            whyNot={whyNot ?? (conflicts.length > 0 ? "Resolve the conflicts first." : undefined)}
            onClick={() => setOpen({ review: edits })}
          >
            Review
          </Button>
        </div>
      )}
      {open && entries && "entry" in open && <EntryDialog {...shared} row={open.entry} entries={entries} />}
      {open && "text" in open && <TextEdit {...shared} {...open.text} rows={rows} />}
      {open && "review" in open && (
        <SaveEdits
          title={`Review the edits of ${namespace}`}
          namespace={namespace}
          edits={open.review}
          onClose={close}
          onSaved={saved}
          onConflict={outrun}
        />
      )}
      {open && "settings" in open && (
        <NamespaceDialog
          namespace={namespace}
          details={details.data ?? null}
          needsApprovals={Boolean(rules?.approvals)}
          onClose={() => {
            close();
            details.reload();
          }}
        />
      )}
    </Screen>
  );
}
