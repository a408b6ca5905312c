/** The live view, and the loop that keeps it up to date. */

import { randomUUID } from "node:crypto";
import { ConfmanError, foreign, guarded, messageOf } from "./errors.js";
import { atExit, isFailure, type LastReport, send } from "./goodbye.js";
import type { Link } from "./link.js";
import { BACKOFF_MAX_MS, jitter, type Read } from "./nodes.js";
import { identityOf } from "./options.js";
import { pathOf, poll, type Query, type Update } from "./protocol.js";
import type { Reader } from "./reader.js";
import { RestartKeys } from "./restart.js";
import { type Fitted, State } from "./state.js";
import type { Immutable, Live, Options, Status } from "./types.js";

/** A node holds a poll for the first time, and counts as frozen after the second. */
const [LONG_POLL_MS, FROZEN_MS] = [5000, 7000];
/** The changes during this pause cause only one more update. */
const UPDATE_PAUSE_MS = 50;
/** A node may hold the first poll for this long, so that the process can start as a canary. */
const FIRST_WAIT_MS = 2000;
/** If the process fails this soon after a goodbye, it has probably closed the view on its way out. */
const CORRECTION_MS = 10_000;

export class View<T> implements Live<T> {
  readonly #reader: Reader<T>;
  readonly #state: State<Immutable<T>>;
  readonly #identity: object;
  readonly #listeners = new Set<() => unknown>();
  /** `start` sets it. */
  #shown!: Fitted<Immutable<T>>;
  #sequence = 0;
  readonly #outcomes = { ok: 0, failed: 0 };
  #isConnected = false;
  #outage: ConfmanError | undefined;
  #cancelAtExit: (() => void) | undefined;
  #closing: Promise<void> | undefined;
  #hasFailed = false;

  constructor(reader: Reader<T>, options: Options<T>) {
    this.#reader = reader;
    this.#state = new State(reader.build, reader.isFlat, new RestartKeys(options.restartKeys));
    this.#identity = { ...identityOf(options), process: randomUUID() };
  }

  async start(): Promise<Live<T>> {
    try {
      this.#receive(await this.#readFirst());
    } catch (error) {
      await this.close({ failed: true });
      throw error;
    }
    this.#cancelAtExit = atExit((failed) => this.#lastReport(failed));
    void this.#run();
    return this;
  }

  get(): Immutable<T> {
    return this.#shown.value;
  }

  onChange(callback: (value: Immutable<T>) => unknown): () => void {
    let last = this.get();
    // An earlier callback may have rejected the value.
    const listener = (): unknown => last !== this.get() && callback((last = this.get()));
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  status(): Status {
    const [{ source, revision, rollout }, error] = [this.#shown.update, this.#outage ?? this.#state.error];
    const status = { current: this.#isConnected && !this.#closing && !error, source, revision, rollout, error };
    const { needsRestart } = this.#state;
    return needsRestart.length ? { ...status, current: false, needsRestart } : status;
  }

  record(ok: boolean): void {
    if (ok) this.#outcomes.ok++;
    else this.#outcomes.failed++;
  }

  reject(reason: string, value = this.get()): void {
    const { rollout } = this.#shown.update;
    if (this.#closing || value !== this.get() || !this.#state.reject(messageOf(reason))) return;
    this.#show();
    this.#reader.nodes.wake();
    if (rollout && this.#state.error) this.#reader.warn(this.#state.error);
  }

  close({ failed }: { failed?: boolean } = {}): Promise<void> {
    return (this.#closing ??= this.#leave(failed));
  }

  #readFirst(): Promise<Update> {
    if (this.#state.restartKeys.isEmpty) return this.#reader.first(this.#read, 1 / 5);
    // No update corrects these values, so they are worth a longer wait.
    const wait = `${Math.floor(Math.min(FIRST_WAIT_MS, this.#reader.timeoutMs / 5))}ms`;
    return this.#reader.first((link, query) => this.#poll(link, { ...query, wait }), 1);
  }

  async #leave(failed?: boolean): Promise<void> {
    this.#listeners.clear();
    this.#reader.nodes.close();
    const report = this.#lastReport(failed ?? isFailure(process.exitCode));
    if (report) await send(report);
    // Only now, since the application may exit without awaiting this.
    this.#cancelAtExit?.();
    if (failed !== undefined || this.#hasFailed) return;
    // A `finally` block cannot see the error that is on its way up.
    const cancel = atExit((failed) => (failed ? this.#lastReport(failed) : undefined));
    setTimeout(cancel, CORRECTION_MS).unref();
  }

  async #run(): Promise<void> {
    const { nodes, timeoutMs } = this.#reader;
    await nodes.pause(UPDATE_PAUSE_MS);
    while (!nodes.isClosed) {
      let pauseMs = UPDATE_PAUSE_MS;
      try {
        const stays = this.#isConnected && !nodes.turnHome();
        if (!stays) nodes.connection.renew();
        const update = await (stays ? nodes.ask(this.#wait, FROZEN_MS) : nodes.search(this.#read, timeoutMs));
        if (update && !nodes.isClosed) this.#receive(update);
      } catch (error) {
        if (nodes.isClosed) return;
        // The failure of one node is not worth a warning.
        pauseMs = this.#isConnected ? nodes.backoffMs() : this.#searchFailed(error);
        this.#isConnected = false;
      }
      await nodes.pause(pauseMs);
    }
  }

  /** Warns once of an error that lasts. Returns the pause before the next search. */
  #searchFailed(cause: unknown): number {
    const before = this.#outage;
    this.#outage = cause instanceof ConfmanError ? cause : foreign("unavailable", "cannot read", cause, true);
    if (before?.kind !== this.#outage.kind) this.#reader.warn(this.#outage);
    return this.#outage.kind === "unavailable" ? this.#reader.nodes.backoffMs() : jitter(BACKOFF_MAX_MS);
  }

  readonly #read: Read = (link, query) => this.#poll(link, query);

  readonly #wait = (link: Link): Promise<Update | undefined> => {
    const { seen } = this.#state;
    const query = { wait: `${LONG_POLL_MS}ms`, minVersion: seen.revision };
    return this.#poll(link, query, seen);
  };

  #poll(link: Link, query: Query, seen?: Update): Promise<Update | undefined> {
    return poll(link, this.#reader.selection, query, { ...this.#report(), seen: seen?.tag }, seen);
  }

  #report(): object {
    const { ok, failed } = this.#outcomes;
    const outcomes = ok + failed > 0 ? { ok, failed } : undefined;
    return { ...this.#identity, sequence: ++this.#sequence, ...this.#state.report(), outcomes };
  }

  #lastReport(failed: boolean): LastReport | undefined {
    const [{ nodes, selection }, seen] = [this.#reader, this.#state.seen.tag];
    if (!seen) return undefined;
    this.#hasFailed ||= failed;
    const body = { ...this.#report(), seen, [this.#hasFailed ? "crashed" : "leaving"]: true };
    return { connection: nodes.connection, addresses: nodes.order, path: pathOf("instances", selection, {}), body };
  }

  #receive(update: Update): void {
    const { usable: before, seen } = this.#state;
    this.#state.receive(update);
    const { usable, held, error } = this.#state;
    if (error && !held) throw error;
    [this.#isConnected, this.#outage] = [update.source === "cluster", undefined];
    this.#show();
    if (usable && usable !== before) this.#reader.keep(usable.update);
    if (error && update.tag !== seen.tag) this.#reader.warn(error);
  }

  #show(): void {
    this.#shown = this.#state.held ?? this.#shown;
    const fail = (error: unknown): void =>
      this.#reader.warn(foreign("callback", "a callback failed", error, this.#state.hasSeenSecrets));
    // A callback that calls `reject` must end before it runs again.
    queueMicrotask(() => this.#listeners.forEach((listener) => guarded(listener, fail)));
  }
}
