import { readFileSync } from "node:fs";

const browsers = JSON.parse(readFileSync(new URL("../browsers.json", import.meta.url), "utf8"));

/** The supported browsers as esbuild targets, such as `chrome105`. */
export const TARGETS = Object.entries(browsers).map(([name, version]) => `${name}${version}`);
