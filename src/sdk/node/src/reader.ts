/** What `load` and `live` share: the first entries, and the cache. */

import { Cache, type Cached } from "./cache.js";
import { absolute, Connection } from "./connection.js";
import { ConfmanError, framesOf, guarded } from "./errors.js";
import { merged } from "./layers.js";
import { Nodes, type Read } from "./nodes.js";
import { checkNames, type Selection, selectionOf, timeoutOf } from "./options.js";
import { type Entry, isNewer, readList, type Update } from "./protocol.js";
import type { Immutable, Options } from "./types.js";
import { build } from "./values.js";

export class Reader<T> {
  readonly selection: Selection;
  readonly nodes: Nodes;
  readonly timeoutMs: number;
  readonly #options: Options<T>;
  readonly #cache: Cache | undefined;
  #cacheWarning: string | undefined;

  constructor(namespace: string, options: Options<T>) {
    checkNames(options);
    this.#options = { ...options };
    this.selection = selectionOf(namespace, options);
    this.nodes = new Nodes(new Connection(options));
    this.timeoutMs = timeoutOf(options);
    const file = absolute(options.cache);
    if (file)
      this.#cache = new Cache(file, this.nodes.connection.addresses, this.selection, Boolean(options.cacheSecrets));
  }

  readonly build = (entries: Entry[]): Immutable<T> => build(entries, this.#options);

  get isFlat(): boolean {
    return Boolean(this.#options.flat);
  }

  async load(): Promise<Immutable<T>> {
    // Nothing corrects this value later, so a slow cluster gets more time than with `live`.
    const update = await this.first((link, query) => readList(link, this.selection, query), 1 / 2);
    this.nodes.close();
    if (update.problem) throw update.problem;
    const value = this.build(merged(update, this.isFlat));
    this.keep(update);
    return value;
  }

  /**
   * The entries of a current node, or else the newer of a stale node's and the cache's. With a usable cache, the nodes
   * get only this `share` of the timeout.
   */
  async first(read: Read, share: number): Promise<Update> {
    const cached = this.#cache?.read();
    const hasCache = typeof cached === "object";
    // No socket and no other timer keeps the process alive.
    const keepAlive = setInterval(() => {}, this.timeoutMs);
    try {
      const limitMs = this.timeoutMs * (hasCache ? share : 1);
      const update = await this.nodes.search(read, limitMs, { isStart: true, insists: !hasCache });
      if (update.source === "cluster") return update;
      const why = "no current node responds";
      // A cache of version 0.3.0 has no revision.
      if (hasCache && (!cached.revision || isNewer(cached, update))) return this.#fromCache(cached, why);
      this.warn(new ConfmanError("unavailable", `${why}: starting with data that may be stale`));
      return update;
    } catch (error) {
      if (!cached || !(error instanceof ConfmanError) || error.kind !== "unavailable") throw error;
      if (hasCache) return this.#fromCache(cached, error.message);
      throw new ConfmanError("unavailable", `${error.message}\nthe cache cannot be used: ${cached}`);
    } finally {
      clearInterval(keepAlive);
    }
  }

  /** Writes published entries that have proved usable to the cache. */
  keep(update: Update): void {
    if (update.source !== "cluster") return;
    const warning = this.#cache?.write(update);
    if (warning && warning.message !== this.#cacheWarning) this.warn(warning);
    this.#cacheWarning = warning?.message;
  }

  warn(error: ConfmanError): void {
    const frames = error.kind === "callback" ? framesOf(error.cause) : "";
    const log = (): void => console.warn(`confman: ${this.selection.namespace}: ${error.message}${frames}`);
    guarded(() => (this.#options.onError ?? log)(error), log);
  }

  #fromCache(cached: Cached, why: string): Update {
    const seconds = Math.max(0, Math.floor((Date.now() - cached.writtenAt) / 1000));
    this.warn(new ConfmanError("unavailable", `starting from the cache, which is ${seconds} s old: ${why}`));
    return cached;
  }
}
