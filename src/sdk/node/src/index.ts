/** Live, typed configuration from a Confman cluster. One CommonJS build serves both `import` and `require`. */

import { Reader } from "./reader.js";
import type { Immutable, Live, Options, Snapshot } from "./types.js";
import { View } from "./view.js";

export { ConfmanError, type ErrorKind } from "./errors.js";
export type { Immutable, Live, Options, Snapshot, Source, Status, Value } from "./types.js";

/** Reads a namespace with what it inherits, and follows its changes. Fails with a `ConfmanError`. */
export async function live<T = Snapshot>(namespace: string, options: Options<T> = {}): Promise<Live<T>> {
  return new View<T>(new Reader(namespace, options), options).start();
}

/** Reads the published values once. The process does not become an instance. Fails with a `ConfmanError`. */
export async function load<T = Snapshot>(namespace: string, options: Options<T> = {}): Promise<Immutable<T>> {
  return new Reader(namespace, options).load();
}
