// The payloads that the manual of the views shows. As a program it takes the manual's pictures of them:  node lib/ui-manual.mjs  (in tests/browser)

import { readFileSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { openBrowser } from "./browser.mjs";
import { openPage, startPages } from "./ui-site.mjs";

const GUIDES = fileURLToPath(new URL("../../../docs/guides/", import.meta.url));

/** Each example of a payload, with its picture: `[{picture, payload}]`. */
export const examples = [...readFileSync(`${GUIDES}payloads.md`, "utf8").matchAll(/!\[[^\]]*\]\((.*?)\)\n\n```json\n([^]*?)```/g)].map(([, picture, json]) => ({ picture, payload: JSON.parse(json) }));

const CSS = `
body { margin: 0; font: 15px/1.5 Inter, "Liberation Sans", sans-serif; color: #2a2f3a; background: #f6f7fa }
header { display: flex; gap: 24px; padding: 16px 32px; background: #fff; border-bottom: 1px solid #e4e7ee; color: #667 } header b { color: #111 }
main { padding: 24px 32px } h1 { font-size: 22px; margin: 0 0 16px } button { font: inherit; padding: 7px 14px; border: 1px solid #cdd2dd; border-radius: 7px; background: #fff }
table { width: 100%; border-collapse: collapse; background: #fff; margin-top: 16px } td { padding: 9px 14px; border: 1px solid #e4e7ee; color: #556 }
:root { --engage-font: Inter, "Liberation Sans", sans-serif }`;

const ROWS = ["North 1,204 +4 %", "East 981 +12 %", "South 1,530 +2 %", "West 877 +9 %", "Online 3,412 +21 %", "Partners 640 +1 %"].map((row) => `<tr>${row.replace(/(\S+) (\S+) (.+)/, "<td>$1<td>$2<td>$3")}`);
const HTML = `<header><b>Acme</b><span>Reports</span><span>Team</span></header><main><h1>Sales by region</h1><button>Filter</button> <button id="export">Export</button><table>${ROWS.join("")}</table></main>`;

async function takePictures() {
  const [browser, site] = await Promise.all([openBrowser(), startPages()]);
  const context = await browser.newContext({ viewport: { width: 800, height: 420 }, deviceScaleFactor: 1.5, reducedMotion: "reduce" });
  for (const { picture, payload } of examples) {
    const page = await openPage(context, site.add({ html: HTML, css: CSS }));
    await page.evaluate((payload) => {
      kit.show(client, { path: () => "/reports" });
      offer(payload);
    }, payload);
    await page.getByRole("heading", { level: 2 }).waitFor();
    await page.screenshot({ path: `${GUIDES}${picture}`, ...(payload.kind === "banner" && { clip: { x: 0, y: 0, width: 800, height: 160 } }) });
    console.log(`${picture}: ${statSync(`${GUIDES}${picture}`).size} bytes`);
  }
  await Promise.all([browser.close(), site.close()]);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await takePictures();
