/**
 * Builds the package into dist/, and regenerates the committed bundles. With `--dist`, it writes only dist/.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildBundles } from "./bundles.mjs";
import { buildModules } from "./modules.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));

/** Writes the type declarations of the entries and their imports, for both module formats. */
function buildDeclarations() {
  const tsc = `${root}node_modules/typescript/bin/tsc`;
  // `npm run check` checks the types.
  const emit = ["--noCheck", "--noEmit", "false", "--emitDeclarationOnly", "--rootDir", "src", "--outDir", "dist/all"];
  execFileSync(process.execPath, [tsc, "-p", ".", ...emit], { cwd: root, stdio: "inherit" });
  writeFileSync(`${root}dist/ui.d.ts`, 'export * from "./ui/index.js";\n');
  writeFileSync(`${root}dist/ui.d.cts`, 'export * from "./ui/index.cjs";\n');
  const wanted = ["index", "react", "testing", "visitors", "ui/index"];
  for (const name of wanted) {
    const text = readFileSync(`${root}dist/all/${name}.d.ts`, "utf8");
    mkdirSync(dirname(`${root}dist/${name}`), { recursive: true });
    for (const [, path] of text.matchAll(/from "(\.[^"]+)\.(?:ts|js)"/g)) {
      const next = join(dirname(name), path);
      if (!wanted.includes(next)) wanted.push(next);
    }
    /** @param {string} extension */
    const withImports = (extension) => text.replace(/(from "\.[^"]+)\.(ts|js)"/g, `$1${extension}"`);
    writeFileSync(`${root}dist/${name}.d.ts`, withImports(".js"));
    writeFileSync(`${root}dist/${name}.d.cts`, withImports(".cjs"));
  }
  rmSync(`${root}dist/all`, { recursive: true });
}

rmSync(`${root}dist`, { recursive: true, force: true });
copyFileSync(`${root}../../LICENSE`, `${root}LICENSE`);
await buildModules();
buildDeclarations();

const bundles = await buildBundles();
if (!process.argv.includes("--dist")) {
  for (const [path, text] of Object.entries(bundles)) writeFileSync(`${root}../../${path}`, text);
}
writeFileSync(`${root}dist/engage-webview.html`, bundles["clients/webview/engage-webview.html"]);
// prepare.mjs takes this file as the sign of a complete build, so it comes last.
writeFileSync(`${root}dist/engage-ui.js`, bundles["web/generated/engage-ui.js"]);
