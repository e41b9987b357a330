// Checks the public routes in docs/operating/proxies.md against a node's `/openapi.json`. The Rust tests check that
// document against the route table, and tests/packaging/proxies.py checks the page's proxy configurations.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { fetchDocument } from "./lib/documents.mjs";
import { startNode } from "./lib/node.mjs";

const MANUAL = readFileSync(new URL("../../docs/operating/proxies.md", import.meta.url), "utf8");
const TABLE = (MANUAL.match(/^\| `\/.*/gm) ?? []).join("");
const PUBLIC = [...TABLE.matchAll(/`(\/[^`]*)`/g)].map(([, pattern]) => pattern);
/** Paths that need no API key, but that users' browsers and apps never request. */
const INTERNAL = [
  "/asyncapi.json",
  "/console",
  "/healthz",
  "/metrics",
  "/openapi.json",
  "/readyz",
  "/schemas/engagement.json",
  "/session",
  "/sso",
  "/sso-callback",
];

const matches = (pattern, path) => (pattern.endsWith("*") ? path.startsWith(pattern.slice(0, -1)) : path === pattern);
const isPublic = (path) => PUBLIC.some((pattern) => matches(pattern, path));

let node;
let paths;

before(async () => {
  node = await startNode({ settings: { "cluster.shards": "1" } });
  ({ paths } = await fetchDocument(node, "openapi"));
});

after(() => node?.remove());

function isInternal(path) {
  const needsKey = Object.values(paths[path]).some(({ security }) => security.some((scheme) => scheme.api_key));
  return needsKey || INTERNAL.includes(path);
}

test("every route is public or internal", () => {
  const unclassified = Object.keys(paths).filter((path) => !isPublic(path) && !isInternal(path));
  assert.deepEqual(unclassified, [], `add ${unclassified} to the table in docs/operating/proxies.md, or to INTERNAL`);
});

test("no public route is internal or needs an API key", () => {
  assert.deepEqual(Object.keys(paths).filter(isPublic).filter(isInternal), []);
});

test("every listed route exists", async () => {
  const isDescribed = (pattern) => Object.keys(paths).some((path) => matches(pattern, path));
  // The document does not list encoded links.
  for (const pattern of [...PUBLIC, ...INTERNAL].filter((pattern) => !isDescribed(pattern))) {
    assert.equal((await fetch(node.url + pattern.replace("*", "x"))).status, 200, pattern);
  }
});
