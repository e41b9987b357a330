// Generates web/generated/api.d.ts from the OpenAPI document of the node at ENGAGE_URL. With --check, fails instead
// if that file is out of date.

import { readFile, writeFile } from "node:fs/promises";
import openapiTS, { astToString } from "openapi-typescript";

const file = new URL("../../generated/api.d.ts", import.meta.url);
const document = new URL(`${process.env.ENGAGE_URL ?? "http://127.0.0.1:7400"}/openapi.json`);
const ast = await openapiTS(document, { defaultNonNullable: false, emptyObjectsUnknown: true });
// Without comments, the file does not change when a description is reworded.
const types = astToString(ast, { formatOptions: { removeComments: true } });

if (!process.argv.includes("--check")) {
  await writeFile(file, types);
} else if (types !== (await readFile(file, "utf8"))) {
  console.error("web/generated/api.d.ts is out of date; hint: start a node and run `npm run api-types` in web/console");
  process.exitCode = 1;
}
