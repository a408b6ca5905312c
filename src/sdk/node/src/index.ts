/**
 * Live, typed configuration from a Confman cluster. In Node, one CommonJS build serves both `import` and `require`.
 * Bundlers get a second build of ES modules, because a bundle in that format has no `require`.
 */

import { entriesOf, readFile } from "./documents.js";
import { FixedView } from "./fixed.js";
import { checkNames, selectionOf, variable } from "./options.js";
import { Reader } from "./reader.js";
import type { Fixed, Immutable, Live, Options, Snapshot } from "./types.js";
import { View } from "./view.js";

export { ConfmanError, type ErrorKind } from "./errors.js";
export type { Fixed, Immutable, Live, Options, Snapshot, Source, Status, Value } from "./types.js";

/** Reads a namespace with what it inherits, and follows its changes. Fails with a `ConfmanError`. */
export async function live<T = Snapshot>(namespace: string, options: Options<T> = {}): Promise<Live<T>> {
  return fromFile(namespace, options) ?? new View<T>(new Reader(namespace, options), options).start();
}

/** Reads the published values once. The process does not become an instance. Fails with a `ConfmanError`. */
export async function load<T = Snapshot>(namespace: string, options: Options<T> = {}): Promise<Immutable<T>> {
  const offline = fromFile(namespace, options);
  return offline ? offline.get() : new Reader(namespace, options).load();
}

/** A view without a cluster, for tests. `values` are JSON values, nested or with keys like `pool.size`. */
export function fixed<T = Snapshot>(values: object, options: Pick<Options<T>, "parse" | "flat"> = {}): Fixed<T> {
  checkNames(options);
  return new FixedView<T>(entriesOf(values, options.flat), "fixed", options);
}

/** The view of `CONFMAN_FILE`, if that is set. */
function fromFile<T>(namespace: string, options: Options<T>): Live<T> | undefined {
  const file = variable("FILE");
  if (!file) return undefined;
  checkNames(options);
  return new FixedView<T>(readFile(file, selectionOf(namespace, options), options.flat), "file", options);
}
