// Requests to the REST API of the node that has served the page.

import { Store } from "../ui/store";
import { setClock } from "./clock";
import { expired, signIn } from "./credential";
import type { components } from "./schema";

export type Schemas = components["schemas"];
export type Entry = Schemas["Entry"];
export type Query = Record<string, string | number | boolean | string[] | null | undefined>;

/** The URL of the node, with the prefix of a proxy. It ends with a slash. */
export const base: string = new URL(".", location.href).href;

/** How long a request is repeated while no node can execute it. An election takes a few seconds. */
const RETRY_MS = 15_000;
/** How long one attempt may take. */
const ATTEMPT_MS = 45_000;

export class ApiError extends Error {
  constructor(
    message: string,
    /** 0 if there was no response. */
    readonly status: number,
    readonly problem?: Schemas["Problem"],
  ) {
    super(message);
  }

  /** Like `precondition-failed`. Empty if the response is not from a node. */
  get slug(): string {
    return this.problem?.type.split("/").at(-1) ?? "";
  }

  /** Whether the same request may succeed later. A write may have been executed. */
  get isTemporary(): boolean {
    return [0, 429, 502, 503, 504].includes(this.status) && !PERMANENT.includes(this.slug);
  }
}

const PERMANENT = ["upgrade-in-progress", "secret-unavailable"];

export interface Options {
  query?: Query;
  /** A string is sent as it is, so that JSON keeps its numbers. Anything else is encoded. */
  body?: unknown;
  headers?: Record<string, string>;
  signal?: AbortSignal;
  /** With a key, a write is repeated like a read. Only writes of entries, namespaces and changes accept one. */
  idempotencyKey?: string;
  /** Marks a POST that writes nothing. A dry run needs no mark. */
  isRead?: boolean;
  /** Fails at the first error. */
  once?: boolean;
  /** How long to wait for the headers of the response. */
  headersMs?: number;
}

export interface Reply {
  status: number;
  headers: Headers;
  text: string;
}

/** Makes each read at least as new as the writes of this page, also at another node. */
let written: Record<string, string> = {};

/** Counts the writes of this page. */
export const writes = new Store(0);

function writesNothing(method: string, { isRead, query }: Options): boolean {
  return method === "GET" || Boolean(isRead || query?.dryRun);
}

/** Sends a request to a path below `/api/v1/`. Throws an {@link ApiError}. */
export async function send(method: string, path: string, options: Options = {}): Promise<Reply> {
  const mayRepeat = !options.once && (writesNothing(method, options) || options.idempotencyKey !== undefined);
  const deadline = performance.now() + RETRY_MS;
  for (let pause = 100; ; pause = Math.min(2 * pause, 1000)) {
    try {
      return await attempt(method, path, options);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // A backup was restored.
      const isLost = error.slug === "version-unknown" && Object.keys(written).length > 0;
      if (isLost) written = {};
      if (!isLost && !(mayRepeat && error.isTemporary && performance.now() < deadline)) throw error;
    }
    await sleep(pause);
  }
}

async function attempt(method: string, path: string, options: Options): Promise<Reply> {
  const { body, signal, idempotencyKey } = options;
  const isRead = writesNothing(method, options);
  // Secrets are masked, unless a request asks for them.
  const query =
    method === "GET" && /^(config|diff|watch)\b/.test(path) ? { reveal: false, ...options.query } : options.query;
  const isReplicated = method === "GET" && !/^(me|sign-in|cluster|groups)\b/.test(path);
  const headers: Record<string, string> = { ...(isReplicated && written) };
  const secret = signIn.get()?.secret ?? null;
  if (secret !== null) headers["Authorization"] = `Bearer ${secret}`;
  if (body !== undefined) headers["Content-Type"] = "application/json";
  if (idempotencyKey !== undefined) headers["Idempotency-Key"] = idempotencyKey;
  let reply: Reply;
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(), options.headersMs ?? ATTEMPT_MS);
  try {
    const response = await fetch(`${base}api/v1/${path}${search(query)}`, {
      method,
      headers: { ...headers, ...options.headers },
      body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
      signal: AbortSignal.any([AbortSignal.timeout(ATTEMPT_MS), silence.signal, ...(signal ? [signal] : [])]),
      // Values do not belong in the cache on the disk.
      cache: "no-store",
    }).finally(() => clearTimeout(timer));
    if (path.startsWith("changes")) setClock(response.headers);
    reply = { status: response.status, headers: response.headers, text: await response.text() };
  } catch {
    signal?.throwIfAborted();
    throw unanswered(isRead, 0);
  }
  if (reply.status >= 400) {
    if (reply.status === 401 && secret !== null && secret === signIn.get()?.secret && !options.headers?.Authorization)
      expired.set(true);
    const isProblem = reply.headers.get("Content-Type")?.includes("problem+json");
    const problem = isProblem ? (JSON.parse(reply.text) as Schemas["Problem"]) : undefined;
    // A proxy has given up, or a node has given up on a dry run and describes it as a write.
    const isUnanswered = problem ? isRead && reply.status === 504 : [502, 504].includes(reply.status);
    if (isUnanswered) throw unanswered(isRead, reply.status);
    // `cause` is the detail without its advice about headers, parameters and paths.
    const message = problem?.cause ?? problem?.detail ?? `The server responded with ${reply.status}.`;
    throw new ApiError(message, reply.status, problem);
  }
  if (!isRead) {
    const [session, version] = ["Session", "Version"].map((name) => reply.headers.get(`X-Confman-${name}`));
    if (session) written = { "X-Confman-Session": session };
    else if (version && !("X-Confman-Session" in written)) written = { "X-Confman-Min-Version": version };
    writes.set(writes.get() + 1);
  }
  return reply;
}

function unanswered(isRead: boolean, status: number): ApiError {
  return new ApiError(`The node does not respond.${isRead ? "" : " It may have executed the request."}`, status);
}

/** Like {@link send}, and decodes the response. */
export async function request<T = undefined>(method: string, path: string, options?: Options): Promise<T> {
  const { text } = await send(method, path, options);
  return (text === "" ? undefined : JSON.parse(text)) as T;
}

export function get<T>(path: string, query?: Query, signal?: AbortSignal): Promise<T> {
  return request<T>("GET", path, { query, signal });
}

export interface Page<T> {
  items: T[];
  revision?: string | null;
  pagination?: Schemas["Pagination"];
}

/** Reads all pages of a list. They have one revision. */
export async function getAll<T>(path: string, query?: Query, signal?: AbortSignal): Promise<Page<T>> {
  const items: T[] = [];
  for (let cursor: string | null | undefined; ;) {
    const page: Page<T> = await get(path, { limit: 1000, ...query, cursor }, signal);
    items.push(...page.items);
    cursor = page.pagination?.nextCursor;
    if (!cursor) return { items, revision: page.revision };
  }
}

/** The path of a namespace, or of its entry, in a collection like `config`. Proxies accept this form. */
export function pathOf(collection: string, namespace: string, key?: string): string {
  const encoded = (name: string): string => name.split("/").map(encodeURIComponent).join("/");
  return `${collection}/${encoded(namespace)}/-${key === undefined ? "" : `/${encoded(key)}`}`;
}

/** Like `?a=1&b=2`, without the parameters that are null or empty. */
export function search(query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values ?? ""].flat().flatMap((value) => (value === "" ? [] : [`${name}=${encodeURIComponent(value)}`])),
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&").replaceAll("%2F", "/")}`;
}

/** 128 random bits. `crypto.randomUUID` would need HTTPS. */
export function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
