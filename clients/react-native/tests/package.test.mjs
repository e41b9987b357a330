// The tarball as an app gets it: its files, its types, and the example app compiled by Metro and Hermes.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { before, test } from "node:test";
import { fileURLToPath } from "node:url";

const require = createRequire(import.meta.url);
const root = fileURLToPath(new URL("..", import.meta.url));
/** The app finds React Native and the peer dependencies in this package's node_modules, two levels up. */
const app = `${root}build/app`;
const installed = `${app}/node_modules/@engage/react-native`;

before(() => {
  rmSync(app, { recursive: true, force: true });
  cpSync(`${root}example`, app, { recursive: true });
  writeFileSync(`${app}/package.json`, '{ "private": true }');
  writeFileSync(`${app}/babel.config.js`, 'module.exports = { presets: ["module:@react-native/babel-preset"] };');
  const npm = (cwd, ...args) => execFileSync("npm", args, { cwd, encoding: "utf8", stdio: "pipe" }).trim();
  const tarball = npm(root, "pack", "--ignore-scripts", "--pack-destination", app);
  npm(app, "install", "--offline", "--legacy-peer-deps", "--no-audit", "--no-fund", `./${tarball}`);
});

test("the tarball has its licence, and its README links only to itself", () => {
  assert.match(readFileSync(`${installed}/LICENSE`, "utf8"), /Apache License/);
  const links = [...readFileSync(`${installed}/README.md`, "utf8").matchAll(/\]\(([^)#]+)/g)].map(([, path]) => path);
  assert.ok(links.length > 0);
  assert.deepEqual(links.filter((path) => path.startsWith("..") || !existsSync(`${installed}/${path}`)), []);
});

test("the example and the documented code have correct types, without the DOM's", () => {
  mkdirSync(`${app}/documented`);
  const text = ["README.md", "../../docs/guides/mobile.md"].map((path) => readFileSync(root + path, "utf8")).join("\n");
  const examples = [...text.matchAll(/```tsx\n([\s\S]*?)```/g)].map(([, code]) => code);
  assert.ok(examples.length >= 2);
  for (const [index, code] of examples.entries()) writeFileSync(`${app}/documented/${index}.tsx`, code);
  const compilerOptions = { strict: true, noEmit: true, skipLibCheck: true, jsx: "react-jsx", lib: ["ES2022"], types: [], module: "esnext", moduleResolution: "bundler", customConditions: ["react-native"] };
  writeFileSync(`${app}/tsconfig.json`, JSON.stringify({ compilerOptions, include: ["App.tsx", "documented"] }));
  assert.equal(spawnSync(process.execPath, [`${root}node_modules/typescript/bin/tsc`, "-p", app], { encoding: "utf8" }).stdout, "");
});

test("the mock has every export, and the documented test passes without native modules", () => {
  const [, documented] = /```jsx\n([\s\S]*?)```/.exec(readFileSync(`${root}../../docs/guides/testing.md`, "utf8"));
  writeFileSync(`${app}/documented.test.js`, documented);
  writeFileSync(`${app}/jest.config.json`, JSON.stringify({ preset: "@react-native/jest-preset", testTimeout: 600_000 }));
  const jest = spawnSync(process.execPath, [require.resolve("jest/bin/jest"), "--no-watchman"], { cwd: app, encoding: "utf8" });
  assert.equal(jest.status, 0, jest.stderr);

  const [, exported] = /__export\(index_exports, \{([^}]+)/.exec(readFileSync(`${installed}/dist/index.js`, "utf8"));
  assert.deepEqual(Object.keys(require(`${installed}/mock`)).sort(), ["engage", ...exported.match(/\w+(?=:)/g)].sort());
});

for (const platform of ["android", "ios"]) {
  test(`Metro and Hermes compile the example for ${platform}`, async () => {
    const { getDefaultConfig, mergeConfig } = require("@react-native/metro-config");
    const config = mergeConfig(getDefaultConfig(app), { watchFolders: [app, `${root}node_modules`], reporter: { update() {} }, resolver: { useWatchman: false } });
    const bundle = `${app}/${platform}.js`;
    await require("metro").runBuild(config, { entry: "index.js", platform, dev: false, minify: false, out: bundle });
    const code = readFileSync(bundle, "utf8");
    assert.ok(code.includes("engage.v1.json") && code.includes("engageRenderer"), "the bundle has the core and the renderer");
    const host = { linux: "linux64-bin", darwin: "osx-bin" }[process.platform];
    const hermesc = `${dirname(require.resolve("hermes-compiler/package.json"))}/hermesc/${host}/hermesc`;
    execFileSync(hermesc, ["-w", "-emit-binary", "-out", `${app}/${platform}.hbc`, bundle]);
    assert.ok(statSync(`${app}/${platform}.hbc`).size > 0);
  });
}
