/**
 * Type-checks the package and builds dist/. The JavaScript core and the WebView renderer are bundled, so the tarball
 * needs no other Engage package. The output is CommonJS, which apps can load in Jest without transforming it.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
rmSync("dist", { recursive: true, force: true });
copyFileSync("../../LICENSE", "LICENSE");

await build({
  entryPoints: ["src/index.ts", "src/mock.ts"],
  outdir: "dist",
  bundle: true,
  format: "cjs",
  target: "es2020",
  external: Object.keys(JSON.parse(readFileSync("package.json", "utf8")).peerDependencies),
  loader: { ".html": "text" },
  // `paths` in tsconfig.json points at type declarations, which must not be bundled.
  tsconfigRaw: { compilerOptions: { jsx: "react-jsx" } },
  logLevel: "warning",
});

const emit = ["--noEmit", "false", "--emitDeclarationOnly", "--rootDir", "..", "--outDir", "dist/types"];
// `npm pack` reserves stdout for the tarball's name.
execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", ...emit], { stdio: ["ignore", 2, 2] });
for (const tool of ["scripts", "jest.config.d.ts"]) rmSync(`dist/types/react-native/${tool}`, { recursive: true });
for (const name of readdirSync("dist/types", { recursive: true, encoding: "utf8" })) {
  if (!name.endsWith(".d.ts")) continue;
  const path = `dist/types/${name}`;
  writeFileSync(path, readFileSync(path, "utf8").replace(/(from "\.[^"]+)\.tsx?"/g, '$1.js"'));
}
