// Generates the types of the REST API. `node api/generate.mjs URL` writes schema.ts from the document of that node.

import { writeFileSync } from "node:fs";
import openapiTS, { astToString } from "openapi-typescript";

/** @param {string} node The URL of a node. */
export async function generate(node) {
  const { openapi, info, components } = await (await fetch(`${node}/openapi.json`)).json();
  const document = { openapi, info, components: { schemas: components.schemas } };
  const types = astToString(await openapiTS(document, { defaultNonNullable: false }));
  return `// Generated from the OpenAPI document by generate.mjs.\n\n${types}`;
}

if (process.argv[1] === import.meta.filename) {
  writeFileSync(new URL("schema.ts", import.meta.url), await generate(process.argv[2] ?? "http://127.0.0.1:7400"));
}
