/**
 * Builds the element picker, which the views load on demand.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));

/** @param {"esm" | "cjs"} format */
export async function pickerScript(format) {
  const license = readFileSync(`${root}node_modules/@medv/finder/LICENSE`, "utf8");
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: ["src/picker/index.ts"],
    bundle: true,
    minify: true,
    format,
    target: "es2020",
    banner: { js: `/*! Includes @medv/finder.\n\n${license}*/` },
    write: false,
  });
  return outputFiles[0].text;
}

/**
 * Keeps the picker out of the views' bundle.
 * @param {string} format
 * @returns {import("esbuild").Plugin}
 */
export const externalPicker = (format) => ({
  name: "picker",
  setup({ onResolve }) {
    const path = `./engage-picker.${format === "cjs" ? "cjs" : "js"}`;
    onResolve({ filter: /\/picker\/index\.ts$/ }, () => ({ path, external: true }));
  },
});
