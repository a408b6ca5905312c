/** Decides which values a process runs, and what it reports. It does no I/O. */

import { ConfmanError } from "./errors.js";
import { merged } from "./layers.js";
import type { Entry, Update } from "./protocol.js";
import { RestartKeys } from "./restart.js";
import { JOINED } from "./values.js";

const ERROR_CHARS_MAX = 512;
const RESTART_KEYS_MAX = 20;

export interface Fitted<T> {
  update: Update;
  /** Those that make the value. */
  entries: Entry[];
  value: T;
}

type Rejection = Pick<Update, "tag" | "rollout"> & { key?: string; error: string };

export class State<T> {
  seen: Update = { entries: [], revision: "", source: "cluster" };
  held: Fitted<T> | undefined;
  /** The last published entries that have fitted. */
  usable: Fitted<T> | undefined;
  /** Why the last update is rejected. */
  error: ConfmanError | undefined;
  hasSeenSecrets = false;
  needsRestart: readonly string[] = [];
  #heldSince = 0;
  /** Why the application rejects the value that it holds. */
  #complaint: string | undefined;
  #rejectedPublished: Rejection | undefined;
  /** It is repeated after the abort, so that people can see it. */
  #rejectedOverlay: Rejection | undefined;

  constructor(
    readonly build: (entries: Entry[]) => T,
    readonly isFlat: boolean,
    readonly restartKeys = new RestartKeys(),
  ) {}

  receive(update: Update): void {
    const isUnwanted = update.rollout && update.rollout === this.#rejectedOverlay?.rollout;
    [this.seen, this.#rejectedPublished] = [update, undefined];
    if (!isUnwanted) this.error = undefined;
    const published = update.rollout ? update.published : update;
    this.usable = (published && this.#fit(published)) ?? this.usable;
    this.#hold((update.rollout && !isUnwanted && this.#fit(update)) || this.usable);
    if (this.#complaint !== undefined) this.#applyComplaint(this.#complaint);
  }

  /** Returns whether that is news. */
  reject(reason: string): boolean {
    if (!this.held || this.#complaint !== undefined) return false;
    const secrets = this.held.update.entries.flatMap((entry) => (entry.secret && entry.value.trim()) || []);
    secrets.sort((one, other) => other.length - one.length);
    this.#complaint = secrets.reduce((text, secret) => text.replaceAll(secret, "(secret)"), reason);
    this.#applyComplaint(this.#complaint);
    return true;
  }

  report(): { applied?: object; rejected?: object; needsRestart?: string[] } {
    const { tag, revision, rollout } = this.held?.update ?? {};
    const forMs = this.#complaint === undefined ? Math.floor(performance.now() - this.#heldSince) : 0;
    const rejected = this.#rejectedPublished ?? this.#rejectedOverlay;
    const needsRestart = this.needsRestart.length ? this.needsRestart.slice(0, RESTART_KEYS_MAX) : undefined;
    const applied = tag && { applied: { tag, revision, rollout, forMs }, needsRestart };
    return { ...applied, ...(rejected?.tag && { rejected }) };
  }

  #applyComplaint(reason: string): void {
    // The rejection of newer entries must not give way to that of older ones.
    if (this.held?.update !== this.seen) return;
    this.#reject(new ConfmanError("misfit", `the application rejects the values: ${reason}`), reason);
    this.#hold(this.usable);
  }

  #fit(update: Update): Fitted<T> | undefined {
    this.hasSeenSecrets ||= update.entries.some((entry) => entry.secret);
    try {
      if (update.problem) throw update.problem;
      const entries = merged(update, this.isFlat);
      const known = [this.held, this.usable].find((it) => it && !changedKeys(it.entries, entries).length);
      return { update, entries, value: known ? known.value : this.build(entries) };
    } catch (error) {
      if (!(error instanceof ConfmanError)) throw error;
      // The text of a misfit can quote a draft, which not every reader of the namespace may see.
      if (update === this.seen) this.#reject(error, update.problem?.message ?? "invalid value");
      return undefined;
    }
  }

  #hold(fitted: Fitted<T> | undefined): void {
    if (!fitted) return;
    const [before, after] = [this.held?.update, fitted.update];
    // An overlay stays the same one while other entries change.
    const isOther = (before?.rollout ?? before?.tag) !== (after.rollout ?? after.tag);
    if (isOther || this.needsRestart.length) this.#heldSince = performance.now();
    this.needsRestart = this.restartKeys.changed(after.entries);
    if (this.#complaint !== undefined && this.held && changedKeys(this.held.entries, fitted.entries).length) {
      this.#complaint = undefined;
    }
    this.held = fitted;
  }

  #reject(error: ConfmanError, text: string): void {
    const { tag, rollout, problem } = this.seen;
    const changed = this.usable && !problem ? changedKeys(this.usable.update.entries, this.seen.entries) : [];
    if (changed.length === 1) error.key ??= changed[0];
    const rejection = { tag, rollout, key: error.key, error: text.slice(0, ERROR_CHARS_MAX).toWellFormed() };
    this.error = rollout ? ofCanary(error, rollout, error.key ? [error.key] : changed) : error;
    if (rollout) this.#rejectedOverlay = rejection;
    else this.#rejectedPublished = rejection;
  }
}

function ofCanary({ kind, message, key, cause }: ConfmanError, rollout: string, keys: string[]): ConfmanError {
  const names = keys.join(", ").slice(0, ERROR_CHARS_MAX) || "the values";
  const explained = new ConfmanError(kind, `this canary rejects ${names} of rollout ${rollout}: ${message}`, key);
  return Object.assign(explained, cause === undefined ? {} : { cause });
}

/** Compares all that a value depends on. */
function changedKeys(before: Entry[], after: Entry[]): string[] {
  const placeOf = ({ key, names }: Entry): string => names?.join("\0") ?? key;
  const rest = new Map(before.map((entry) => [placeOf(entry), entry]));
  const changed = after.filter((entry) => {
    const { value, type, secret, labels } = entry;
    const old = rest.get(placeOf(entry));
    rest.delete(placeOf(entry));
    return (
      old?.value !== value || old.type !== type || old.secret !== secret || old.labels?.[JOINED] !== labels?.[JOINED]
    );
  });
  return [...changed, ...rest.values()].map((entry) => entry.key);
}
