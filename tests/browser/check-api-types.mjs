// Fails if the console's API types differ from the OpenAPI document of the binary under test.

import { spawnSync } from "node:child_process";
import { startNode } from "./lib/node.mjs";

const node = await startNode();
const { status } = spawnSync(process.execPath, ["scripts/api-types.mjs", "--check"], {
  cwd: new URL("../../web/console", import.meta.url),
  env: { ...process.env, ENGAGE_URL: node.url },
  stdio: "inherit",
});
await node.remove();
process.exitCode = status ?? 1;
