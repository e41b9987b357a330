/**
 * Builds dist/ if it is missing or stale. Runs before `npm pack` and `npm publish`, and when the package is installed
 * from the git repository, which npm prepares twice.
 */
import { execSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";

const cwd = fileURLToPath(new URL("..", import.meta.url));
const timeOf = (path) => statSync(`${cwd}/${path}`, { throwIfNoEntry: false })?.mtimeMs ?? 0;

// The build writes this file last.
const built = timeOf("dist/engage-ui.js");
if (!built || readdirSync(`${cwd}/src`, { recursive: true }).some((name) => timeOf(`src/${name}`) > built)) {
  // An app that is installed for production needs the tools of the build all the same.
  // `npm pack` passes `--dry-run` on to this script, and its stdout is reserved for the tarball's name.
  execSync("npm ci --include=dev --dry-run=false --no-audit --no-fund && npm run build -- --dist", { cwd, stdio: ["ignore", 2, 2] });
}
