// The console as it lies in the tree, on a node that is made up: how it looks needs no real one.

import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { cluster, figures } from "./console-samples.mjs";
import { startSite } from "./site.mjs";

const HTTP = new URL("../../../web/", import.meta.url);

/**
 * Starts it. `answers`: by path what the node answers, as JSON, or a function of the request that gives `[status, JSON]`. All else is answered 404.
 */
export async function startConsole(answers) {
  const all = { "/v1/key": { name: "admin", role: "admin" }, "/v1/cluster": cluster(), "/v1/cluster/figures": figures(100), "/v1/campaigns": { campaigns: [] }, ...answers };
  const json = (answer) => (request) => {
    const [status, body] = typeof answer === "function" ? answer(request) : [200, answer];
    return { status, type: status < 400 ? "application/json" : "application/problem+json", body: JSON.stringify(body) };
  };
  const file = (path, type) => async () => ({ type, body: await readFile(new URL(path, HTTP), "utf8") });
  const pages = {
    "/console": file("console/index.html", "text/html; charset=utf-8"),
    "/engage-ui.js": file("generated/engage-ui.js", "text/javascript"),
    ...Object.fromEntries(Object.entries(all).map(([path, answer]) => [path, json(answer)])),
  };
  return startSite({ pages, folders: { "/console/": fileURLToPath(new URL("console", HTTP)) } });
}
