// Builds the files that the binary contains. `node build.mjs` writes them to bundle/, and `--check` compares them.

import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { build } from "esbuild";

const folder = import.meta.dirname;

/** @param {import("esbuild").BuildOptions} options */
function compile(options) {
  return build({
    ...options,
    absWorkingDir: folder,
    bundle: true,
    minify: true,
    format: "esm",
    target: "es2023",
    legalComments: "none",
    outdir: "bundle",
    write: false,
    metafile: true,
  });
}

/** @returns {Promise<Map<string, string>>} The content of each file, by its name. */
export async function bundle() {
  const results = await Promise.all([
    // Preact and the stores must exist only once, so both entry points import them from shared.js.
    compile({
      entryPoints: { app: "main.tsx", admin: "screens/admin/index.ts" },
      splitting: true,
      chunkNames: "shared",
    }),
    compile({ entryPoints: { editor: "editor/index.ts", manual: "manual/main.tsx" } }),
  ]);
  const outputs = results.flatMap(({ outputFiles }) => outputFiles);
  const files = new Map(outputs.map((file) => [basename(file.path), file.text]));
  // app.css contains these styles too.
  files.delete("admin.css");
  const inputs = results.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const packages = inputs.map((path) => /^node_modules\/((@[^/]+\/)?[^/]+)/.exec(path)?.[1]);
  const names = [...new Set(packages)].filter((name) => name !== undefined).sort();
  return files.set("licences.txt", names.map(licence).join("\n\n"));
}

/** @param {string} name */
function licence(name) {
  const path = join(folder, "node_modules", name);
  const { version, license, author } = JSON.parse(readFileSync(join(path, "package.json"), "utf8"));
  const file = readdirSync(path).find((file) => /^licen[cs]e/i.test(file));
  const text = file ? readFileSync(join(path, file), "utf8") : `By ${author.name ?? author}`;
  return `${name} ${version} (${license})\n\n${text.replaceAll("\r", "").trim()}\n`;
}

if (process.argv[1] === import.meta.filename) {
  for (const [name, text] of await bundle()) {
    const path = join(folder, "bundle", name);
    if (process.argv[2] !== "--check") writeFileSync(path, text);
    else if (readFileSync(path, "utf8") !== text) throw new Error(`${name} is outdated: run scripts/console build`);
  }
}
