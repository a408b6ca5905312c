// Merges and strays, without a browser.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";

const contents = `export * from "./merge"; export * from "./strays";`;
const stdin = { contents, resolveDir: join(import.meta.dirname, "../save") };
const [{ text }] = (await build({ stdin, bundle: true, format: "esm", write: false })).outputFiles;
const { merge, straysIn } = await import(`data:text/javascript,${encodeURIComponent(text)}`);

test("a merge is the same from both sides", () => {
  const content = (letters) => ({ type: "string", value: [...letters].join("\n") });
  // The base, two edits, and their merge. Each letter is a line.
  const clean = [
    "abc Xbc aYc XYc",
    "abc bc abcd bcd",
    "abc aXbc aYc aXYc",
    "abc XYc aYZ XYZ",
    "abc ac ab a",
    "a X a X",
  ];
  for (const line of [...clean, "abc aXc aYc", "abc ac aYc", "ab abX abY", "abcd ad abXcd", "ab aXb aXY"]) {
    const [base, one, other, expected] = line.split(" ").map(content);
    for (const { result, isClean } of [merge(base, one, other), merge(base, other, one)])
      assert.equal(isClean ? result.value : undefined, expected?.value, line);
  }
  const labelled = (labels) => ({ ...content("a"), labels });
  assert.deepEqual(merge(...[{ a: "1" }, { b: "2" }, { a: "1", c: "3" }].map(labelled)).result.labels, {
    b: "2",
    c: "3",
  });
  assert.equal(merge(...[{ a: "1" }, {}, { a: "2" }].map(labelled)).isClean, false);
});

test("strays are found, and ordinary text has none", () => {
  const cleaned = (value, old) => straysIn({ type: "string", value }, old)?.cleaned;
  for (const value of ["a b\r\n", "\ta b ", "\ufeffa\u00a0b", "a\u200d b\r", "a\u202e b\0"])
    assert.equal(cleaned(value), "a b");
  assert.equal(cleaned("\na\r\nb\r\n\r\n"), "a\nb\n");
  for (const value of ["", "a\n\tb\n", "👩\u200d💻 ❤️", "می\u200cروم"]) assert.equal(cleaned(value), undefined);
  assert.equal(cleaned("$ ", "> "), undefined);
});
