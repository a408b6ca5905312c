// The text of a namespace and the formats of an import, without a cluster or a browser.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";

const entryPoints = [join(import.meta.dirname, "../editor/formats/index.ts")];
const { outputFiles } = await build({ entryPoints, bundle: true, platform: "node", write: false });
const module = {};
new Function("module", "require", outputFiles[0].text)(module, createRequire(import.meta.url));
const { decodeFile, detectFormat, readImport, readNamespace, violationsOf, writeNamespace } = module.exports;

/** Entries from lines like `port number 80`. */
const entriesOf = (...lines) =>
  new Map(lines.map((it) => /^(\S+) (\S+) (.*)/s.exec(it)).map(([, key, type, value]) => [key, { type, value }]));
const shown = ({ changes }) => [...changes].map(([key, it]) => (it ? `${key} ${it.type} ${it.value}` : key));
const said = (remarks) => remarks.map(({ line, message }) => `${line} ${message}`).join("\n");

function generator(seed) {
  const below = (limit) => Math.floor(((seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32) * limit);
  const pick = (items) => items[below(items.length)];
  const some = (most, make) => Array.from({ length: below(most + 1) }, make);
  const numbers = ["0", "-0", "1.10", "12345678901234567890", "1e6", "-1.5E-3", "0.0"];
  const words = [...numbers, ..."true null ~ yes 0644 0x10 .5 --- ... << __proto__ a b é 😀 ${X}".split(" ")];
  const marks = [..."  \n\n\n\t\r:#-'\"\\|>&*!%@`[]{},?\0\x7f\x85\xa0\u2028\ufeff", "\r\n", ": ", " #"];
  const text = () => some(6, () => pick(below(2) ? words : marks)).join("");
  const space = () => pick(["", "", " ", "\n", "\r\n", "\t", "\n\t", "\n\n   ", " \r"]);
  const json = (depth) => {
    const list = (make) => some(3, make).join(",") + space();
    const value = [
      () => pick([...numbers, "null", "true"]),
      () => JSON.stringify(text()),
      () => `[${list(() => json(depth - 1))}]`,
      () => `{${list(() => `${space()}${JSON.stringify(text())}${space()}:${json(depth - 1)}`)}}`,
    ][below(depth > 0 ? 4 : 2)]();
    return space() + value + space();
  };
  const yamls = ["", "# c\n", "a:   1.10 # c\r\nb: [x]\r\n", "  - a\n\n\n", "a: 1\n---\nb: !Ref x\n", "a: |\n  x\n"];
  const values = {
    string: text,
    number: () => pick(numbers),
    boolean: () => pick(["true", "false"]),
    json: () => json(3),
    yaml: () => pick(yamls),
  };
  const keys = [..."__proto__ constructor a a.b true null 1.10 007 - --- ... ~ a: :a @a [0] a,b /a/b".split(" ")];
  const entry = () => {
    const type = pick(["string", "string", ...Object.keys(values)]);
    const content = below(10) ? { type, value: values[type]() } : { type, secret: true };
    return [below(50) ? pick(keys) : "k".repeat(512), { ...content, labels: { a: "b" } }];
  };
  return () => new Map(some(8, entry));
}

test("the text of any namespace reads as that namespace, and an edit changes only its entry", () => {
  for (let seed = 1; seed <= Number(process.env.SEEDS ?? 1000); seed++) {
    const entries = generator(seed)();
    const text = writeNamespace(entries);
    const context = `seed ${seed}: ${JSON.stringify(text)}`;
    const reading = readNamespace(text, entries);
    assert.deepEqual([shown(reading), reading.problems, reading.warnings], [[], [], []], context);
    assert.deepEqual(shown(readNamespace(`${text}\nnew: 1.10\n`, entries)), ["new number 1.10"], context);
    const plain = [...entries].filter(([, { secret }]) => !secret).map(([key]) => key);
    assert.deepEqual(shown(readNamespace("", entries)), plain, context);
  }
});

test("an edited entry keeps its labels, its notation, and its type if the value fits", () => {
  const entries = entriesOf(
    "a string 80",
    "b number 1",
    "c number 1",
    'd json {\n    "x": 1.10\n}',
    "e yaml x: 1 # one\ny: 2\n",
    "f json 1",
    "g boolean true",
  );
  entries.get("a").labels = { team: "shop" };
  const text = writeNamespace(entries)
    .replace('"80"', "0x10")
    .replace("b: 1", "b: 12345678901234567890")
    .replace("c: 1", "c: many")
    .replace("1.10", "1.20")
    .replace("y: 2", "y: 3")
    .replace("f: 1", "f: 2")
    .replace("g: true\n", "");
  const reading = readNamespace(text, entries);
  assert.deepEqual(shown(reading), [
    "a string 0x10",
    "b number 12345678901234567890",
    "c string many",
    'd json {\n    "x": 1.20\n}',
    "e yaml x: 1 # one\ny: 3\n",
    "f json 2",
    "g",
  ]);
  assert.deepEqual(reading.changes.get("a").labels, { team: "shop" });
  assert.equal(said(reading.warnings), "3 c: the type changes from number to string");
});

test("each problem has its line", () => {
  const entries = new Map([["token", { type: "string", secret: true }]]);
  const problems = (text) => said(readNamespace(text, entries).problems);
  assert.match(problems("a: 1\nb: 2\na: 3"), /^3 a: duplicate key, first set on line 1$/);
  assert.match(problems("a.b: 1\na:\n  b: 2"), /^3 a.b: duplicate/);
  assert.match(
    problems("a: 1\nb c: 2\na//b: 1\ntoken: x"),
    /^2 b c: invalid key.*\n3 a..b: invalid key.*\n4 token: .*secret/,
  );
  assert.match(problems("a: 1\nb: c: d\n"), /^2 /);
  assert.match(problems("a: !Ref b\nb: [{x: 1, x: 2}]"), /^1 a: unsupported tag !Ref\n2 b: duplicate/);
  assert.match(problems("- a"), /^1 expected a mapping/);
  assert.match(problems(`a: ${"[".repeat(20_000)}`), /^1 /);
  const schemasOf = () => [{ type: "integer" }];
  assert.match(said(violationsOf(readNamespace('a: 1\nb: "1"', entries), schemasOf)), /^2 b: .*integer[^\n]*$/);
  assert.match(said(readImport('{\n"a": 1\n"b": 2}', "json", entries).problems), /^3 invalid JSON/);
  assert.match(said(readImport("A=1\nB\nC='x", "env", entries).problems), /^2 missing =\n3 missing closing quote$/);
  assert.match(
    said(readImport("a=\\u12\nb=\\ud800", "properties", entries).problems),
    /^1 invalid .u.*\n2 b: invalid .u/,
  );
  assert.match(said(readImport("a: 1\n---\nspring.profiles: x", "yaml", entries).problems), /^3 .*--spring-profile/);
});

test("aliases are limited", () => {
  const levels = Array.from({ length: 12 }, (_, at) => `a${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`)}]`);
  assert.match(said(readImport(`a0: &a0 x\n${levels.join("\n")}`, "yaml", new Map()).problems), /aliases add more/);
  assert.match(said(readImport("a: &a [*a]", "yaml", new Map()).problems), /anchor/);
});

test("an import fits the entries that exist, and says what it retypes", () => {
  const entries = entriesOf('limits json { "b": 1e6, "a": 1 }', "port number 80", "name string 1", "doc yaml a: 1 # c");
  entries.set("token", { type: "string", secret: true });
  const yaml = readImport("limits: {a: 1, b: 1.0e+6}\nname: 2\ndoc: {a: 1}\ntoken: x\nd: no", "yaml", entries);
  assert.deepEqual(shown(yaml), ["name number 2", "token string x", "d string no"]);
  assert.deepEqual(
    [...yaml.changes.values()].map(({ secret }) => secret),
    [undefined, true, undefined],
  );
  assert.match(said(yaml.warnings), /^2 name: the type changes from string to number\n5 d: .*boolean$/);
  assert.deepEqual(shown(readImport("limits:\n  a: 2", "yaml", entries)), ['limits json {"a":2}']);
  const env = readImport("port=1\nport=81", "env", entries, true);
  assert.deepEqual([...env.changes], [["port", { type: "number", value: "81", secret: true }]]);
  assert.match(said(env.warnings), /replaces the value on line 1\n.*old values remain/);
});

test("files are read as people save them", async () => {
  const decode = (bytes, name = "a.env") => decodeFile(new File([bytes], name));
  const wide = Buffer.from("\ufeffA=é\r\n", "utf16le");
  for (const bytes of ["\ufeffA=é\r\n", wide, Buffer.from(wide).swap16()]) {
    assert.equal((await decode(bytes)).text, "A=é\r\n");
  }
  const latin = Buffer.from("a=é", "latin1");
  assert.equal((await decode(latin, "a.properties")).text, "a=é");
  await assert.rejects(decode(latin), /Save it as UTF-8/);
  await assert.rejects(decode(Buffer.from([0x89, 0x50, 0, 1])), /is binary/);
  await assert.rejects(decode(Buffer.alloc((8 << 20) + 1, "a")), /larger than 8 MiB/);
  const texts = ["# c\na: b=c", '// c\n{"a":1}', "export A=b: c", "a.b = c"];
  assert.deepEqual(
    texts.map((text) => detectFormat(text)),
    ["yaml", "json", "env", "properties"],
  );
});
