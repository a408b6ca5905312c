/** Chooses a current node, and stays with it until it fails. A random home node spreads the processes. */

import { randomInt } from "node:crypto";
import type { Connection } from "./connection.js";
import { ConfmanError } from "./errors.js";
import { Link } from "./link.js";
import { isNewer, type Query, type Update } from "./protocol.js";

/** If a node has not responded after this time, the next one is asked too. */
const HEDGE_MS = 750;
/** How long a node may wait for a majority. It covers an election. */
const CONFIRM_MS = 2500;
const BACKOFF_MIN_MS = 200;
export const BACKOFF_MAX_MS = 5000;
/** A process that is at another node tries its home node again after this time. */
const [RETURN_MIN_MS, RETURN_MAX_MS] = [120_000, 240_000];

export type Read = (link: Link, query: Query) => Promise<Update | undefined>;
type Work = (link: Link) => Promise<Update | undefined>;
type Result = Update | ConfmanError | undefined;

export const jitter = (maxMs: number): number => maxMs * (0.25 + 0.75 * Math.random());

export class Nodes {
  /** The chosen node is the first. */
  order: string[] = [];
  isClosed = false;
  readonly #links = new Map<string, Link>();
  #inbox: { link: Link; result: Result }[] = [];
  #wake: (() => void) | undefined;
  #backoffMs = BACKOFF_MIN_MS;
  readonly #home: string;
  #returnAt = 0;

  constructor(readonly connection: Connection) {
    for (const address of connection.addresses) this.order.splice(randomInt(this.order.length + 1), 0, address);
    this.#home = this.order[0] ?? "";
  }

  /** Reads from a node that a majority confirms. Unless it `insists`, it ends when each node has failed once. */
  async search(read: Read, limitMs: number, { isStart = false, insists = true } = {}): Promise<Update> {
    this.#dropLinks();
    const [hedgeMs, began] = [Math.min(HEDGE_MS, limitMs / 2 / this.order.length), performance.now()];
    const due = new Map(this.order.map((address, n) => [address, began + n * hedgeMs]));
    const results = new Map<string, Result>();
    let deadline = began + limitMs;
    while (!this.isClosed && performance.now() < deadline) {
      for (const [address, at] of due) {
        if (at > performance.now()) continue;
        due.delete(address);
        this.#begin(address, (link) => confirmed(read, link, limitMs, isStart), isStart);
      }
      if (!this.#inbox.length) await this.pause(Math.min(deadline, ...due.values()) - performance.now());
      const { link, result } = this.#inbox.shift() ?? {};
      if (!link) continue;
      this.#links.delete(link.address);
      if (isUpdate(result) && result.source === "cluster") {
        this.#dropLinks();
        this.#links.set(link.address, link);
        this.#prefer(link.address);
        this.#backoffMs = BACKOFF_MIN_MS;
        this.#returnAt = performance.now() + randomInt(RETURN_MIN_MS, RETURN_MAX_MS);
        return result;
      }
      link.close();
      results.set(link.address, result);
      const [now, untried] = [performance.now(), [...due.keys()].find((address) => !results.has(address))];
      if (untried) due.set(untried, now);
      if (isUpdate(result) || isRefusal(result)) {
        // Another node may know better.
        [deadline, insists] = [Math.min(deadline, now + CONFIRM_MS), false];
      } else {
        due.set(link.address, now + Math.min(link.retryAfterMs, BACKOFF_MAX_MS) + this.backoffMs());
      }
      if (!insists && results.size === this.order.length) break;
    }
    this.#dropLinks();
    return best(this.order.map((it) => results.get(it) ?? new ConfmanError("unavailable", `${it}: no response`)));
  }

  /** Asks the chosen node. Returns nothing after `wake`. */
  async ask(work: Work, limitMs: number): Promise<Update | undefined> {
    const [chosen = "", ...others] = this.order;
    this.#begin(chosen, work);
    const isWoken = await this.pause(limitMs);
    const { link, result } = this.#inbox.shift() ?? {};
    if (link && !(result instanceof ConfmanError)) return result;
    this.#dropLinks();
    if (!link && isWoken) return undefined;
    this.order = [...others, chosen];
    throw new ConfmanError("unavailable", "the node has failed");
  }

  /** Returns whether a search is due, which then asks the home node first, and the chosen node second. */
  turnHome(): boolean {
    if (performance.now() < this.#returnAt) return false;
    this.#returnAt = performance.now() + randomInt(RETURN_MIN_MS, RETURN_MAX_MS);
    // The address may be that of a load balancer, which spreads only new connections.
    this.#dropLinks();
    const isAway = this.order[0] !== this.#home;
    this.#prefer(this.#home);
    return isAway;
  }

  /** A random pause. Its limit doubles with each round over the nodes. */
  backoffMs(): number {
    this.#backoffMs = Math.min(BACKOFF_MAX_MS, this.#backoffMs * 2 ** (1 / this.order.length));
    return jitter(this.#backoffMs);
  }

  /** Returns whether it was woken. */
  pause(ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      // If the application has blocked the event loop, a response may be waiting. The second timer lets it in.
      let timer = setTimeout(() => (timer = setTimeout(resolve, 1, false).unref()), Math.max(0, Math.ceil(ms))).unref();
      this.#wake = () => {
        clearTimeout(timer);
        resolve(true);
      };
    });
  }

  wake(): void {
    this.#wake?.();
  }

  close(): void {
    this.isClosed = true;
    this.#dropLinks();
    this.wake();
  }

  #prefer(address: string): void {
    this.order = [...new Set([address, ...this.order])];
  }

  #begin(address: string, work: Work, isStart = false): void {
    const link = this.#links.get(address) ?? new Link(this.connection, address, !isStart);
    this.#links.set(address, link);
    const done = (result: Result): void => {
      if (this.#links.get(address) !== link) return;
      this.#inbox.push({ link, result });
      this.wake();
    };
    work(link).then(done, (error) => {
      done(error instanceof ConfmanError ? error : new ConfmanError("unavailable", `${address}: invalid response`));
    });
  }

  #dropLinks(): void {
    this.#links.forEach((link) => link.close());
    this.#links.clear();
    this.#inbox = [];
  }
}

async function confirmed(read: Read, link: Link, limitMs: number, takesStale: boolean): Promise<Update | undefined> {
  try {
    const timeout = `${Math.ceil(Math.min(CONFIRM_MS, limitMs / 3))}ms`;
    return await read(link, { consistency: "linearizable", timeout });
  } catch (error) {
    if (!takesStale || link.status !== 503) throw error;
  }
  const stale = await read(link, {});
  // A stale node may have missed an abort.
  const update = stale?.rollout ? stale.published : stale;
  if (update && update.problem?.kind !== "not-found") return { ...update, source: "stale-node" };
  throw new ConfmanError("unavailable", `${link.address}: it is stale, and lacks the entries`);
}

const isUpdate = (result: Result): result is Update => result !== undefined && "entries" in result;
const isRefusal = (result: Result): boolean => result instanceof ConfmanError && result.kind !== "unavailable";

/** The outcome of a search that has found no current node. */
function best(results: Result[]): Update {
  const [errors, stale] = [results.filter((result) => result instanceof ConfmanError), results.filter(isUpdate)];
  const refusal = errors.find(isRefusal);
  if (refusal) throw refusal;
  if (stale.length) return stale.reduce((one, other) => (isNewer(other, one) ? other : one));
  throw new ConfmanError("unavailable", `the cluster is unavailable: ${errors.map((it) => it.message).join("; ")}`);
}
