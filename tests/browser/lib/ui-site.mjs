// A product's page for the tests of the ready-made views: strict about scripts and styles, with the kit beside it, and a client that only notes what the views say.

import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import { complaints } from "./browser.mjs";
import { token } from "./tokens.mjs";

const KIT = fileURLToPath(new URL("../../../web/generated/engage-ui.js", import.meta.url));
const PICKER = new URL("../../../web/generated/engage-picker.js", import.meta.url);
const STAND_IN = fileURLToPath(new URL("ui-client.js", import.meta.url));

/** What a strict page allows; `nodes`: where it may connect to beside. */
const policy = (nodes) => `default-src 'self'; connect-src 'self' ${nodes.join(" ")}; require-trusted-types-for 'script'; trusted-types 'none'`;

/**
 * Starts it. `nodes`: origins that its pages may connect to. `/engage-token?user=…` gives a token.
 */
export async function startPages({ nodes = [] } = {}) {
  /** By its name `{html, css, script, lang, dir, tag, policy}`: its content, styles and module, at every path below; another tag than that of the stand-in, and another policy. */
  const sites = new Map();
  const server = createServer(async (request, response) => {
    const url = new URL(request.url, "http://site");
    // Browsers keep a `no-store` page out of the back/forward cache.
    const { policy: own, isCacheable } = sites.get(url.pathname.split("/")[1]) ?? {};
    const send = (type, body, status = 200) => response.writeHead(status, { "content-type": `${type}; charset=utf-8`, "cache-control": isCacheable ? "no-cache" : "no-store", "content-security-policy": own ?? policy(nodes) }).end(body);
    if (url.pathname === "/engage-ui.js") return send("text/javascript", await readFile(KIT));
    if (url.pathname === "/engage-picker.js") return send("text/javascript", await readFile(PICKER));
    if (url.pathname === "/stand-in.js") return send("text/javascript", await readFile(STAND_IN));
    if (url.pathname === "/engage-token") return send("text/plain", token(url.searchParams.get("user")));
    if (url.pathname === "/favicon.ico") return send("image/svg+xml", "<svg xmlns='http://www.w3.org/2000/svg'/>");
    const [, name, file] = url.pathname.split("/");
    const site = sites.get(name);
    if (!site) return send("text/plain", "not found", 404);
    if (file === "page.css") return send("text/css", site.css ?? "");
    if (file === "page.js") return send("text/javascript", site.script ?? "");
    return send("text/html", document(name, site));
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const origin = `http://127.0.0.1:${server.address().port}`;
  let count = 0;
  return {
    origin,
    /** The address of a page of its own. */
    add(site = {}) {
      const name = `page${++count}`;
      sites.set(name, site);
      return `${origin}/${name}`;
    },
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function document(name, { html = "<main><h1>A product</h1><p>Its own words.</p></main>", lang = "en", dir = "ltr", tag }) {
  const scripts = tag ?? `<script type="module" src="/stand-in.js"></script>`;
  return `<!doctype html><html lang="${lang}" dir="${dir}"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><title>A product</title>
<link rel="stylesheet" href="/${name}/page.css"><script type="module" src="/${name}/page.js"></script>${scripts}</head><body>${html}</body></html>`;
}

/** Opens such a page, or takes one there, whose faults are in `page.faults`. `window.client` is a client that notes in `said`, and `offer()` gives it something to show. */
export async function openPage(from, address) {
  const page = from.newPage ? await from.newPage() : from;
  page.faults ??= complaints(page);
  await page.goto(address);
  await page.waitForFunction(() => window.isReady);
  return page;
}

/** What the views have said of what they show. */
export const said = (page) => page.evaluate(() => window.said);
