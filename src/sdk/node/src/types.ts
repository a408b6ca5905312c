/** The public types. */

import type { ConfmanError } from "./errors.js";

/** An integer that a number cannot hold safely is a bigint. */
export type Value = string | number | bigint | boolean | null | readonly Value[] | Snapshot;
export type Snapshot = { readonly [name: string]: Value };

/** Plain objects and arrays are frozen. Instances of classes stay as they are. */
export type Immutable<T> = T extends readonly unknown[]
  ? FrozenList<T>
  : T extends Record<string, unknown>
    ? Frozen<T>
    : IsPlain<T> extends true
      ? Frozen<T>
      : T;
type Callable = ((...values: never[]) => unknown) | (abstract new (...values: never[]) => unknown);
/** A tuple keeps its shape. */
type FrozenList<T extends readonly unknown[]> =
  T[number][] extends Required<T> ? readonly Immutable<T[number]>[] : Frozen<T>;
/** Types do not tell an interface from a class. One without methods and private members counts as plain. */
type IsPlain<T> = true extends { [K in keyof T]: IsMethod<T[K]> }[keyof T]
  ? false
  : Pick<T, keyof T> extends T
    ? T extends object
      ? true
      : false
    : false;
type IsMethod<T> = unknown extends T ? false : T extends Callable ? true : false;
type Frozen<T> = { readonly [K in keyof T]: Immutable<T[K]> };

/** The connection defaults to that of the `confman` commands. */
export interface Options<T = Snapshot> {
  /** Turns the values into your type. If it throws after the start, the last good value stays. */
  parse?: (values: Record<string, unknown>) => T;
  /** Selects the keys with this prefix, which remains a part of them. */
  prefix?: string;
  /** Leaves out inherited entries. */
  own?: boolean;
  /** Resolves references to other entries. */
  resolve?: boolean;
  /** Keeps `pool.size` as one name. */
  flat?: boolean;
  /** The keys that the application reads only at its start, like `db.*`. A rollout of one waits for restarts. */
  restartKeys?: readonly string[];
  /** The file to start from while the cluster is away. */
  cache?: string;
  /** Lets the cache keep secrets, in plain text. */
  cacheSecrets?: boolean;
  /** Gets the errors that are not thrown. The default is `console.warn`. */
  onError?: (error: ConfmanError) => unknown;
  /** How long a start may take. */
  timeoutMs?: number;
  instance?: string;
  labels?: Readonly<Record<string, string>>;
  address?: string | readonly string[];
  dev?: string;
  profile?: string;
  key?: string;
  keyFile?: string;
  ca?: string;
  clientCert?: string;
  clientKey?: string;
}

export type Source = "cluster" | "stale-node" | "cache" | "file" | "fixed";

export interface Status {
  /** Whether the value follows its source. */
  readonly current: boolean;
  readonly source: Source;
  readonly revision: string;
  /** Set while the value is that of a canary. */
  readonly rollout: string | undefined;
  /** What keeps the value from being current. */
  readonly error: ConfmanError | undefined;
  /** Set while some `restartKeys` have other values than at the start. The value is then not current. */
  readonly needsRestart?: readonly string[];
}

/** The last good value of a namespace. It does not keep the process alive. */
export interface Live<T = Snapshot> {
  /** The current value, which shows one revision. */
  get(): Immutable<T>;
  /** Calls `callback` with the newest value after a change. It may be async. Returns a function that ends this. */
  onChange(callback: (value: Immutable<T>) => unknown): () => void;
  /** Where the value is from, and whether it is up to date. */
  status(): Status;
  /** Counts one request or job, without I/O. A rollout is aborted if its canaries fail clearly more of them. */
  record(ok: boolean): void;
  /**
   * Reports that the application cannot work with the current value. All readers can see `reason`.
   *
   * A rollout is aborted, and the view returns to the published value. A published value stays. With `value`, nothing
   * happens unless that is still the current one.
   */
  reject(reason: string, value?: Immutable<T>): void;
  /**
   * Stops the updates, and says goodbye, or reports a crash if `failed`. By default it reports a crash if
   * `process.exitCode` is that of a failure, and if the process fails right afterwards.
   */
  close(options?: { failed?: boolean }): Promise<void>;
}

/** A view whose value only `set` changes. */
export interface Fixed<T = Snapshot> extends Live<T> {
  /**
   * Replaces all values, and runs `parse` and the callbacks at once. It throws if the values do not fit. The promise
   * waits for the callbacks, and fails with their error.
   */
  set(values: object): Promise<void>;
  /** The same for the value of one key. */
  set(key: string, value: unknown): Promise<void>;
  /** What `record` has counted. */
  readonly outcomes: { readonly ok: number; readonly failed: number };
}
