/**
 * Imports follow the table of layers in src/README.md.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import { test } from "node:test";

const read = (path: string): string => readFileSync(`src/${path}`, "utf8");

const LAYERS = [...read("README.md").matchAll(/^\| `(.+)\/` \|/gm)].map(([, folder]) => folder as string);

/** For each entry that a folder may import, the lowest such folder. */
const ENTRIES: Record<string, string> = {
  "types.ts": "platform",
  "platform-types.ts": "platform",
  "index.ts": "users",
  "visitors.ts": "bindings",
  "hooks.ts": "bindings",
};

test("a folder imports only from the layers before it", () => {
  const files = readdirSync("src", { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".ts"));
  const inFolders = files.filter((file) => dirname(file) !== ".");
  assert.deepEqual([...new Set(inFolders.map(dirname))].sort(), [...LAYERS].sort());
  const wrong: string[] = [];
  for (const file of inFolders) {
    for (const [, path] of read(file).matchAll(/(?:from |import\()"(\.[^"]+)"/g)) {
      const imported = join(dirname(file), path as string);
      const layer = LAYERS.indexOf(ENTRIES[imported] ?? dirname(imported));
      if (layer < 0 || layer > LAYERS.indexOf(dirname(file))) wrong.push(`${file} imports ${imported}`);
    }
  }
  assert.deepEqual(wrong, []);
});
