// The entries of a namespace: edit many, preview once.

import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { ApiError } from "../../api/client";
import { peersOf } from "../../api/environments";
import { lacks, me } from "../../api/me";
import { namespaces } from "../../api/namespaces";
import { rulesOf } from "../../api/policies";
import type { Saved } from "../../save/dialog";
import { editsIn, readChange } from "../../save/revise";
import { Below } from "../../ui/below";
import { Button, Field } from "../../ui/controls";
import { Badge, count, Empty, NamespaceTabs, Notice, Screen } from "../../ui/layout";
import { Failure, Loaded, Loading, messageOf, useLoad } from "../../ui/load";
import { Menu } from "../../ui/menu";
import { Person } from "../../ui/person";
import { go, link, linkWith, route } from "../../ui/route";
import { Activity } from "../activity";
import { type Change, lacksFor } from "../changes/steps";
import { DeleteNamespace } from "./delete";
import { draftsOf, rowsOf } from "./drafts";
import { EntryDialog } from "./entry";
import { Erase } from "./erase";
import { Export } from "./export";
import { ImportButton, type Source, TextEdit } from "./import";
import { useEntries } from "./live";
import { NamespaceDialog, readDetails, Summary } from "./namespace";
import { Rename } from "./rename";
import { version } from "./storage";
import "./style.css";
import { EntryTable, type RowDialog } from "./table";
import { Unsaved } from "./unsaved";

/** The watch reports only entries. Settings and policies are polled. */
const SETTINGS_EVERY_MS = 10_000;

type Open = RowDialog | { text: Source } | { settings: true } | { export: true } | { delete: true };

const noSchemas = (): unknown[] => [];

export function Entries(): VNode {
  const [namespace, { principal }] = [route.use().params.get("ns"), me.use()];
  const whyNot = namespace ? lacks("reader", namespace) : "Choose a namespace in the tree.";
  const id = route.get().params.get("change");
  if (namespace && !whyNot && id) return <ChangeEntries key={id} namespace={namespace} id={id} />;
  if (namespace && !whyNot) return <NamespaceEntries key={principal} namespace={namespace} />;
  return (
    <Screen title={namespace || "Entries"}>
      <Empty title={namespace ? "You cannot read this namespace" : "No namespace is selected"}>
        {whyNot}
        {namespace && <Below namespace={namespace} />}
      </Empty>
    </Screen>
  );
}

/** The table shows the conflicts of its own namespace. */
function whyNotRevise(change: Change, namespace: string): string | undefined {
  if (change.state !== "draft" && change.state !== "scheduled") return `It is ${change.state}.`;
  const stale = change.diff.filter((it) => it.stale);
  const isStaleElsewhere = change.stale && (stale.length === 0 || stale.some((it) => it.namespace !== namespace));
  return lacksFor("writer", change) ?? (isStaleElsewhere ? "It is stale. Rebase it first." : undefined);
}

/** The entries as a change would leave them. */
function ChangeEntries({ namespace, id }: { namespace: string; id: string }): VNode {
  const load = useLoad((signal) => readChange(id, signal), []);
  const whyNot = load.data && whyNotRevise(load.data, namespace);
  if (load.data && !whyNot)
    return <NamespaceEntries namespace={namespace} change={load.data} reloadChange={load.reload} />;
  return (
    <Screen title={namespace}>
      <Loaded of={load}>
        {() => (
          <Empty title="You cannot edit this change">
            {whyNot} <a href={link("changes", { id })}>Back to the change</a>
          </Empty>
        )}
      </Loaded>
    </Screen>
  );
}

interface Props {
  namespace: string;
  change?: Change;
  reloadChange?: () => void;
}

function NamespaceEntries({ namespace, change, reloadChange }: Props): VNode {
  const { entries, isComplete, error, reload } = useEntries(namespace);
  const drafts = useMemo(
    () => draftsOf(namespace, change && { id: change.id, edits: editsIn(change, namespace) }),
    [change, version.use()],
  );
  const peers = useMemo(() => peersOf(namespace), [namespaces.use()]);
  const details = useLoad((signal) => readDetails(namespace, {}, signal), [namespace], SETTINGS_EVERY_MS);
  const rules = useLoad((signal) => rulesOf(namespace, signal), [namespace], SETTINGS_EVERY_MS).data;
  const [open, setOpen] = useState<Open>();
  const [proposed, setProposed] = useState<string>();
  const filter = route.use().params.get("filter") ?? "";
  const rows = useMemo(() => (entries ? rowsOf(entries, drafts.all) : []), [entries, drafts.all]);

  const whyNotWrite = lacks("writer", namespace);
  const isLoading = isComplete ? undefined : "The entries are loading.";
  const whyNot = whyNotWrite ?? isLoading;
  const comment = change?.comments.at(-1);
  const isFatal = !isComplete || (error instanceof ApiError && error.status === 403);
  // A request can end after its dialog was closed, and must not close the next one.
  const close = (): void => setOpen((current) => (current === open ? undefined : current));
  const closeAndReload = (): void => {
    close();
    details.reload();
  };
  const schemasOf = rules?.schemasOf ?? noSchemas;
  const shared = { namespace, drafts, schemasOf, onClose: close };
  const saved = (result: Saved): void => {
    if (change || result.isStarted) return go(link("changes", { id: result.change }));
    setProposed(result.change);
    details.reload();
  };
  const outrun = (): void => {
    reloadChange?.();
    reload("linearizable");
  };

  return (
    <Screen
      title={namespace}
      subtitle={<Summary details={details.data} />}
      tabs={<NamespaceTabs namespace={namespace} />}
      actions={
        <>
          <a class="button" href={link("compare", { ns: peers })}>
            Compare
          </a>
          <Button
            whyNot={whyNotWrite ?? (details.data === undefined ? messageOf(details.error ?? "Loading…") : undefined)}
            busy={details.data === undefined}
            onClick={() => setOpen({ settings: true })}
          >
            Settings
          </Button>
          <Menu
            label="More for this namespace"
            items={[
              { title: "Export…", whyNot: isLoading, onClick: () => setOpen({ export: true }) },
              { title: "Erase old values…", whyNot: lacks("admin", namespace), onClick: () => setOpen({ erase: "" }) },
              {
                title: "Delete namespace…",
                whyNot: whyNot ?? (details.data === null ? "The namespace does not exist." : undefined),
                onClick: () => setOpen({ delete: true }),
              },
            ]}
          />
        </>
      }
    >
      {change && (
        <Notice tone="accent">
          <div class="save-say">
            You are editing the change <strong>{change.reason}</strong>. Its rows are marked.
            {comment && (
              <div class="entries-comment">
                <Person principal={comment.author} />: {comment.text}
              </div>
            )}
          </div>
          <a href={link("changes", { id: change.id })}>Back to the change</a>
        </Notice>
      )}
      {!change && <Activity namespace={namespace} />}
      <div class="entries-filter row">
        <Field
          compact
          label="Filter"
          shortcut="F"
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
          {rules?.requiresStages && <Badge tone="accent">Needs stages</Badge>}
        </div>
        <ImportButton whyNot={whyNot} onImport={(text) => setOpen({ text })} />
        <Button whyNot={whyNot} onClick={() => setOpen({ text: {} })}>
          Edit as text
        </Button>
        <Button icon="add" shortcut="A" whyNot={whyNot} onClick={() => setOpen({ entry: {} })}>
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
      {!entries ? (
        error === undefined && <Loading />
      ) : rows.length === 0 && isComplete ? (
        <Empty title="No entries yet">
          {whyNotWrite ?? "Add an entry, paste text, or drop a file here."}
          <Below namespace={namespace} />
        </Empty>
      ) : (
        <EntryTable {...{ namespace, entries, rows, drafts, schemasOf, isComplete }} onOpen={setOpen} />
      )}
      {entries && isComplete && (
        <Unsaved
          {...{ namespace, entries, drafts, rules, change }}
          isCovered={open !== undefined}
          onSaved={saved}
          reload={outrun}
        />
      )}
      {open && entries && (
        <>
          {"entry" in open && (
            <EntryDialog
              {...shared}
              {...open.entry}
              entries={entries}
              onAdded={(key) => go(linkWith({ key, filter: null }), true)}
            />
          )}
          {"rename" in open && <Rename {...shared} row={open.rename} entries={entries} />}
          {"erase" in open && <Erase {...shared} name={open.erase} entries={entries} />}
          {"text" in open && <TextEdit {...shared} {...open.text} rows={rows} />}
          {"export" in open && <Export {...shared} entries={entries} />}
          {"delete" in open && details.data && (
            <DeleteNamespace
              {...shared}
              details={details.data}
              entries={entries}
              needsChange={Boolean(rules?.approvals || rules?.requiresStages)}
              onClose={closeAndReload}
            />
          )}
        </>
      )}
      {open && "settings" in open && (
        <NamespaceDialog
          namespace={namespace}
          details={details.data ?? null}
          needsChange={Boolean(rules?.approvals || rules?.requiresStages)}
          onClose={closeAndReload}
        />
      )}
    </Screen>
  );
}
