// Fails if the committed bundle differs from a fresh build.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { build } from "vite";

/** @param {string} folder */
function readFiles(folder) {
  return new Map(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name))]));
}

const outDir = mkdtempSync(join(tmpdir(), "engage-console-"));
try {
  await build({ logLevel: "warn", build: { outDir } });
  if (!isDeepStrictEqual(readFiles(outDir), readFiles("../generated/console"))) {
    console.error("web/generated/console is out of date; hint: run `npm run build` in web/console");
    process.exitCode = 1;
  }
} finally {
  rmSync(outDir, { recursive: true });
}
