// What only Node has. `scripts/sdk test language` provides the cluster and the variables.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { inspect } from "node:util";
import { fixed, live, load } from "confman";
import { z } from "zod";

const { NAMESPACE = "", SECRET = "", PROGRAM = "" } = process.env;

/** @param {string} json */
async function roundTrip(json) {
  execFileSync(PROGRAM, ["set", `${NAMESPACE}/numbers`, "all", json, "--type", "json"]);
  return (await load(`${NAMESPACE}/numbers`)).all;
}

test("require and import give the same functions", () => {
  assert.equal(createRequire(import.meta.url)("confman").live, live);
});

test("a snapshot is frozen, and hides secrets", async () => {
  const { parse } = z.object({ db: z.object({ password: z.string(), tokens: z.array(z.unknown()) }) });
  const view = await live(NAMESPACE, { parse });
  const { db } = view.get();
  // @ts-expect-error The type is read-only too.
  assert.throws(() => (db.password = ""), TypeError);
  assert.ok(Object.isFrozen(db.tokens[0]));
  assert.equal(db.password, SECRET);
  view.reject(`cannot sign in with ${SECRET}`);
  const all = [view, view.status(), view.get(), db.tokens, await load(NAMESPACE)];
  assert.ok(!inspect(all, { depth: null, showHidden: true }).includes(SECRET));
  await view.close();
});

test("no number is rounded", async () => {
  const json = "[9007199254740991, 9007199254740992, 0.10, -0.0, 1E+21, 25e-9]";
  assert.deepEqual(await roundTrip(json), [2 ** 53 - 1, 2n ** 53n, 0.1, -0, 1e21, 25e-9]);
  for (const number of ["0.12345678901234567890", "9007199254740993.0", "1e-400"]) {
    await assert.rejects(roundTrip(number), { kind: "misfit", key: "all" });
  }
});

test("an error of zod names the key", async () => {
  const { parse } = z.object({ db: z.object({ tokens: z.array(z.number()) }) });
  await assert.rejects(load(NAMESPACE, { parse }), { kind: "misfit", key: "db.tokens" });
});

test("mistaken options fail the start", async () => {
  await assert.rejects(live(NAMESPACE, { parse: z.number().parseAsync }), { kind: "invalid" });
  // @ts-expect-error It is `timeoutMs`.
  await assert.rejects(live(NAMESPACE, { timeout: 1 }), /unknown option timeout/);
});

test("a fixed view runs parse and the callbacks", async () => {
  const { parse } = z.object({ pool: z.record(z.string(), z.number()) });
  const view = fixed({ pool: { size: 1 }, "pool.idle": 0 }, { parse });
  /** @type {unknown[]} */
  const seen = [];
  view.onChange(({ pool }) => seen.push(pool));
  view.set("pool.size", 2);
  view.set("pool.size", 2);
  assert.throws(() => view.set("pool.idle", "many"), { kind: "misfit", key: "pool.idle" });
  assert.deepEqual(seen, [view.get().pool]);
  view.onChange(() => Promise.reject(new RangeError()));
  await assert.rejects(view.set({ "pool.size": 3 }), RangeError);
  assert.deepEqual(seen, [{ size: 2, idle: 0 }, { size: 3 }]);
  view.record(false);
  view.reject("too large");
  assert.deepEqual([view.outcomes, view.status().current], [{ ok: 0, failed: 1 }, false]);
});

test("a hidden error keeps its type and frames", async () => {
  class PoolError extends Error {}
  function connect() {
    throw new PoolError(`no pool\n    at ${SECRET}:1:1`);
  }
  const text = await load(NAMESPACE, { parse: connect }).then(String, inspect);
  assert.match(text, /PoolError.*\n +at connect .*checks.mjs/);
  assert.ok(!text.includes(SECRET));
});

test("the cache is on the disk before it gets its name", async ({ mock }) => {
  const sync = mock.method(fs, "fsyncSync", () => fs.existsSync("synced"));
  // On a busy machine, a start can get stale data, which is not kept.
  for (let n = 0; n < 20 && !fs.existsSync("synced"); n++)
    await load(NAMESPACE, { cache: "synced", cacheSecrets: true });
  assert.deepEqual([sync.mock.calls[0]?.result, fs.existsSync("synced")], [false, true]);
});
