/** The two ways to read, the poll and the list, and what their responses mean. */

import { ConfmanError } from "./errors.js";
import type { Link, Response } from "./link.js";
import type { Selection } from "./options.js";
import type { Source } from "./types.js";

export type Query = Record<string, string>;

export interface Entry {
  key: string;
  value: string;
  type: string;
  secret?: boolean;
  labels?: Record<string, string>;
  from?: string;
  /** Only in a part of an entry that the merge of layers has made: its place. */
  names?: string[];
}

/** All entries at one revision, or the problem that only a change can end. */
export interface Update {
  entries: Entry[];
  /** The order in which inherited entries win. */
  ancestors?: string[];
  revision: string;
  source: Source;
  tag?: string;
  rollout?: string;
  /** Of an overlay: the same without it, if that is complete. */
  published?: Update;
  problem?: ConfmanError;
}

/** The members of polls, pages and problems. */
type Body = Partial<
  Record<"revision" | "tag" | "rollout" | "publishedTag" | "error" | "type" | "detail", string> &
    Record<"withheld" | "added" | "removed" | "keys" | "ancestors", string[]> &
    Record<"items" | "published", Entry[]> & { pagination: { nextCursor?: string } }
>;

const PROBLEM_BASE = "https://confman/errors/";
/** The format level of version 0.6.0. A cluster below it ignores or refuses parts of a report. */
const LEVEL_MIN = 6;
const TOO_OLD = "the node is too old: upgrade the cluster to 0.6.0 or newer, and finish the upgrade";

export function isNewer(one: Update, other: Update): boolean {
  const rank = ({ revision }: Update): string => revision.replace(/\d+/g, (digits) => digits.padStart(20, "0"));
  return rank(one) > rank(other);
}

/** Returns nothing if nothing has changed. `seen` is the update whose tag the report has. */
export async function poll(
  link: Link,
  selection: Selection,
  query: Query,
  report: object,
  seen?: Update,
): Promise<Update | undefined> {
  const delta = seen?.problem ? "" : "true";
  const response = await link.request(pathOf("instances", selection, { ...query, delta }), report);
  if (response.headers["x-confman-stale-ms"] && query.minVersion) {
    throw new ConfmanError("unavailable", `${link.address}: its data is stale`);
  }
  if (response.status === 204) return undefined;
  const body = bodyOf(response);
  const update = { ...updateOf(link, selection, response, body, "tag" in body), tag: body.tag, rollout: body.rollout };
  const level = Number(response.headers["x-confman-report-level"]) || 0;
  if (response.status === 200 && level < LEVEL_MIN)
    throw new ConfmanError("unsupported", `${link.address}: ${TOO_OLD}`);
  if (seen && body.removed) update.entries = patched([...seen.entries, ...update.entries], body.removed);
  if (body.publishedTag) {
    const entries = patched([...update.entries, ...(body.published ?? [])], body.added ?? []);
    const { ancestors, revision } = update;
    update.published = { entries, ancestors, revision, source: "cluster", tag: body.publishedTag };
  }
  return update;
}

/** The last entry of each key wins. */
function patched(entries: Entry[], removed: string[]): Entry[] {
  const all = new Map(entries.map((entry) => [entry.key, entry]));
  removed.forEach((key) => all.delete(key));
  return [...all.values()].sort((one, other) => Buffer.from(one.key).compare(Buffer.from(other.key)));
}

/** Reads the published entries, and reports nothing. All pages have the revision of the first one. */
export async function readList(link: Link, selection: Selection, query: Query): Promise<Update> {
  for (const entries = []; ;) {
    const response = await link.request(pathOf("config", selection, { ...query, limit: "1000" }));
    const body = bodyOf(response);
    const page = updateOf(link, selection, response, body, true);
    if (body.withheld?.[0]) await requireMasterKey(link, selection, body.withheld[0]);
    entries.push(...page.entries);
    if (page.problem || !body.pagination?.nextCursor) return { ...page, entries };
    query = { cursor: body.pagination.nextCursor };
  }
}

/** Fails if the node cannot decrypt a withheld secret. A list does not say why it withholds one, but a file does. */
async function requireMasterKey(link: Link, selection: Selection, key: string): Promise<void> {
  const response = await link.request(pathOf("config", { ...selection, prefix: key }, { format: "json" }));
  const { type, detail = "" } = bodyOf(response);
  if (type === `${PROBLEM_BASE}secret-unavailable`) throw new ConfmanError("unavailable", `${link.address}: ${detail}`);
}

export function pathOf(route: string, { namespace, prefix, own, resolve }: Selection, query: Query): string {
  const all = { ...query, prefix, effective: !own, resolve, required: true };
  const pairs = Object.entries(all).flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []));
  return `/api/v1/${route}/${namespace.split("/").map(encodeURIComponent).join("/")}/-?${pairs.join("&")}`;
}

function bodyOf({ text }: Response): Body {
  try {
    return Object(JSON.parse(text)) as Body;
  } catch {
    return {};
  }
}

function updateOf(link: Link, selection: Selection, response: Response, body: Body, isAboutEntries: boolean): Update {
  const [{ status, headers }, { items, withheld, type, detail = "" }] = [response, body];
  const revision = body.revision ?? String(headers["x-confman-version"]);
  const update = (problem?: ConfmanError): Update => ({
    entries: items ?? [],
    ancestors: body.ancestors,
    revision,
    source: "cluster",
    problem,
  });
  if (status === 200 && Array.isArray(items) && body.revision) {
    if (!withheld?.length) return update();
    const why = body.error ?? `the secret ${withheld[0]} is withheld: the API key needs the right to read it`;
    return update(new ConfmanError("incomplete", why, withheld[0]));
  }
  if (!type?.startsWith(PROBLEM_BASE)) {
    const why = `${link.address}: status ${status}, not from a Confman node`;
    throw new ConfmanError(status === 401 || status === 403 ? "refused" : "unavailable", why);
  }
  if (isAboutEntries && status === 404) {
    return update(new ConfmanError("not-found", `namespace not found: ${selection.namespace}`));
  }
  if (isAboutEntries && status === 422) return update(new ConfmanError("incomplete", detail, body.keys?.[0]));
  const slug = type.slice(PROBLEM_BASE.length);
  if (status === 404 || slug === "upgrade-in-progress") {
    throw new ConfmanError("unsupported", `${link.address}: ${TOO_OLD}`);
  }
  const why = `${link.address}: ${status} ${slug}: ${detail}`;
  if (status >= 500 || [408, 409, 410, 429].includes(status)) throw new ConfmanError("unavailable", why);
  throw new ConfmanError(status === 413 ? "unsupported" : "refused", why);
}
