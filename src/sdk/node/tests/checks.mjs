// What only Node has. `scripts/sdk test language` provides the cluster and the variables.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { test } from "node:test";
import { inspect } from "node:util";
import { live, load } from "confman";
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
