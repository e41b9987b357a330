/**
 * Builds the npm package's modules: one unminified file per entry and module format, each with a source map.
 */
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));

/** Frameworks that render on a server leave the React entries to the browser. */
const USE_CLIENT = '"use client";';

const ENTRIES = [
  { name: "index", source: "index.ts" },
  { name: "visitors", source: "visitors.ts" },
  { name: "react", source: "react.ts", banner: USE_CLIENT },
  { name: "hooks", source: "hooks.ts", banner: USE_CLIENT },
  { name: "testing", source: "testing.ts" },
  { name: "ui", source: "ui/index.ts" },
  { name: "engage-picker", source: "picker/index.ts" },
];

/**
 * Keeps imports of other entries external, so that an app has one client, and loads the views and the picker on demand.
 * @param {string} extension
 * @returns {import("esbuild").Plugin}
 */
const externalEntries = (extension) => ({
  name: "external-entries",
  setup({ onResolve }) {
    /** @param {string} name */
    const external = (name) => ({ path: `./${name}.${extension}`, external: true });
    onResolve({ filter: /^\.\.?\/index\.ts$/ }, () => external("index"));
    onResolve({ filter: /^\.\.\/picker\/index\.ts$/ }, () => external("engage-picker"));
    onResolve({ filter: /^@engage\/client\/ui$/ }, () => external("ui"));
  },
});

/**
 * @param {{ name: string, source: string, banner?: string }} entry
 * @param {"esm" | "cjs"} format
 */
function buildModule({ name, source, banner = "" }, format) {
  const extension = format === "esm" ? "js" : "cjs";
  return build({
    absWorkingDir: root,
    entryPoints: [`src/${source}`],
    outfile: `dist/${name}.${extension}`,
    bundle: true,
    format,
    // The modules also pass through older bundlers.
    target: "es2020",
    charset: "utf8",
    sourcemap: true,
    banner: { js: banner },
    external: ["react"],
    define: format === "cjs" ? { "import.meta.url": "undefined" } : {},
    supported: { "dynamic-import": format === "esm" },
    plugins: [externalEntries(extension)],
    logLevel: "warning",
  });
}

/** Writes the modules to dist/. */
export async function buildModules() {
  await Promise.all(ENTRIES.flatMap((entry) => [buildModule(entry, "esm"), buildModule(entry, "cjs")]));
}
