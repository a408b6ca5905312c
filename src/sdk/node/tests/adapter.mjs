// The adapter for the contract: see src/docs/sdk-contract.md.

import { createInterface } from "node:readline";
import { inspect } from "node:util";
import { ConfmanError, live, load } from "confman";

/** @param {unknown} value */
const json = (value) =>
  JSON.stringify(value, (_, it) => (typeof it === "bigint" ? `bigint:${it}` : it)).replace(/"bigint:(-?\d+)"/g, "$1");
/** @param {ConfmanError} error */
const shown = (error) => ({ kind: error.kind, message: inspect(error) });

/** @param {{ pool?: { size: number } }} values */
function parse(values) {
  if (values.pool && values.pool.size < 1) throw new Error(`refused by parse: ${json(values)}`);
  return values;
}

/** @param {unknown} value */
function fail(value) {
  throw new Error(json(value));
}

/** @param {number} seconds */
function skip(seconds) {
  const now = performance.now.bind(performance);
  performance.now = () => now() + seconds * 1000;
}

async function serve() {
  const { namespace, throws, load: isOnce, ...options } = JSON.parse(process.argv[2] ?? "");
  if (isOnce) return console.log(json({ value: await load(namespace, { ...options, parse }) }));
  /** @type {[unknown[], unknown[]]} */
  const [changes, errors] = [[], []];
  const view = await live(namespace, { ...options, parse, onError: (error) => errors.push(shown(error)) });
  if (throws) view.onChange(fail);
  if (throws) view.onChange(async (value) => fail(value));
  view.onChange((value) => changes.push(value));
  const show = () => {
    const { current, needsRestart = [] } = view.status();
    console.log(json({ value: view.get(), current, needsRestart, changes, errors }));
  };
  show();
  for await (const line of createInterface(process.stdin)) {
    const command = JSON.parse(line);
    if (command.do === "reject") view.reject(command.reason);
    if (command.do === "record") for (let n = 0; n < command.ok + command.failed; n++) view.record(n < command.ok);
    if (command.do === "skip") skip(command.seconds);
    if (command.do === "crash") fail("crash");
    if (command.do === "close") return view.close();
    if (command.do === "return") return;
    show();
  }
}

await serve().catch((error) => {
  if (!(error instanceof ConfmanError)) throw error;
  console.log(json({ error: shown(error) }));
});
process.stdin.destroy();
