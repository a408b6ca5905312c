/** A view without a cluster. */

import { entriesOf } from "./documents.js";
import { type ConfmanError, messageOf } from "./errors.js";
import type { Entry } from "./protocol.js";
import { type Fitted, State } from "./state.js";
import type { Fixed, Immutable, Options, Source, Status } from "./types.js";
import { build, namesOf } from "./values.js";

export class FixedView<T> implements Fixed<T> {
  readonly outcomes = { ok: 0, failed: 0 };
  readonly #source: Source;
  readonly #isFlat: boolean;
  readonly #state: State<Immutable<T>>;
  readonly #listeners = new Set<() => unknown>();
  #held: Fitted<Immutable<T>>;
  #isClosed = false;

  constructor(entries: Entry[], source: Source, { flat = false, parse }: Options<T>) {
    this.#source = source;
    this.#isFlat = flat;
    this.#state = new State((entries) => build(entries, { flat, parse }), Boolean(flat));
    this.#held = this.#fit(entries);
  }

  set(what: string | object, value?: unknown): Promise<void> {
    if (typeof what === "string") {
      const others = this.#held.update.entries.filter((entry) => !this.#overlaps(entry, what));
      this.#held = this.#fit([...others, ...entriesOf({ [what]: value }, this.#isFlat)]);
    } else {
      this.#held = this.#fit(entriesOf(what, this.#isFlat));
    }
    return Promise.all(Array.from(this.#listeners, async (listener) => await listener())).then(() => {});
  }

  get(): Immutable<T> {
    return this.#held.value;
  }

  onChange(callback: (value: Immutable<T>) => unknown): () => void {
    let last = this.get();
    const listener = (): unknown => last !== this.get() && callback((last = this.get()));
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  status(): Status {
    const { error } = this.#state;
    return { current: !this.#isClosed && !error, source: this.#source, revision: "", rollout: undefined, error };
  }

  record(ok: boolean): void {
    this.outcomes[ok ? "ok" : "failed"]++;
  }

  reject(reason: string, value?: Immutable<T>): void {
    if (!this.#isClosed && (value === undefined || value === this.get())) this.#state.reject(messageOf(reason));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#listeners.clear();
    return Promise.resolve();
  }

  #fit(entries: Entry[]): Fitted<Immutable<T>> {
    const update = { entries, revision: "", source: this.#source };
    this.#state.receive(update);
    const { held, error } = this.#state;
    if (held?.update !== update) throw error as ConfmanError;
    return held;
  }

  /** Whether one of the two keys is the other, or is nested in it. */
  #overlaps(entry: Entry, key: string): boolean {
    if (this.#isFlat) return entry.key === key;
    const names = namesOf({ key });
    return namesOf(entry).every((name, depth) => name === (names[depth] ?? name));
  }
}
