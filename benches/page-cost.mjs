// Measures the main-thread CPU time that the script tag costs a page, for the checkout's bundle and for 0.8.0.
//
//   ENGAGE_BIN=target/dist/engage node benches/page-cost.mjs [PATTERN]
//
// PATTERN selects rows by "page: view". The benchmark needs Chromium and the packages of tests/browser.
// Each page is opened in several tabs: one with an idle tag, and one per view and bundle. These tabs are sampled over
// the same intervals, and a result is the median difference from the idle tab.

import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { openBrowser } from "../tests/browser/lib/browser.mjs";
import { startNode } from "../tests/browser/lib/node.mjs";
import { startPages } from "../tests/browser/lib/ui-site.mjs";

const WARM_UP_MS = 2000;
const SAMPLES = 7;
/** Each sample must include the views' check for new shadow roots, which runs every ten seconds. */
const SAMPLE_MS = 10_000;

const CURRENT = readFileSync(new URL("../web/generated/engage-ui.js", import.meta.url));
const RELEASED = gunzipSync(readFileSync(new URL("../tests/browser/released/a4dfb19-engage-ui.js.gz", import.meta.url)));
const BUNDLES = [CURRENT, RELEASED];

const SURVEY = { kind: "survey", questions: [{ id: "why", type: "text", title: "What is missing?" }] };
const VIEWS = {
  "Waiting survey": { ...SURVEY, where: "/settings" },
  "Open survey": SURVEY,
  "Open checklist": { kind: "engage.checklist", title: "Get started", items: [{ id: "invite", text: "Invite", href: "/team" }] },
  "Tour without its target": { kind: "tour", stops: [{ target: ".missing", title: "Export" }] },
  "Open tour": { kind: "tour", stops: [{ target: "#export", title: "Export" }] },
  "Open banner with `push`": { kind: "banner", title: "Maintenance", push: true },
};

const ROW = "<tr><td>1</td><td><a href=/r>Row</a></td><td><span>a</span></td><td><b>b</b></td><td>c</td></tr>";
// The ticker is hidden, because the cost of its layout would drown out the tag's.
const HTML = `<button id="export">Export</button><table>${ROW.repeat(2000)}</table>
  <div id="ticker" hidden></div><dialog></dialog><div role="dialog" aria-modal="true" hidden></div>`;

/** @param {number} count */
const mutateEveryFrame = (count) => `
  const cells = Array.from({ length: ${count} }, () => ticker.appendChild(document.createElement("i")));
  const texts = cells.map(() => new Text("1"));
  requestAnimationFrame(function change() {
    texts.forEach((text, at) => (text.parentNode ? text.remove() : cells[at].append(text)));
    requestAnimationFrame(change);
  });`;
const ATTACH_ROOTS = `for (const host of document.querySelectorAll("span")) host.attachShadow({ mode: "open" }).append(document.createElement("slot"));`;

/** @typedef {keyof typeof VIEWS} ViewName */
/** @type {{ name: string, script: string, views: ViewName[] }[]} */
const PAGES = [
  { name: "Untouched", script: "", views: /** @type {ViewName[]} */ (Object.keys(VIEWS)) },
  { name: "One mutation per frame", script: mutateEveryFrame(1), views: ["Open survey"] },
  { name: "2,000 mutations per frame", script: mutateEveryFrame(2000), views: ["Open survey"] },
  { name: "2,000 shadow roots, one mutation per frame", script: ATTACH_ROOTS + mutateEveryFrame(1), views: ["Open survey"] },
];

/** @param {number[]} values */
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

const pattern = new RegExp(process.argv[2] ?? "", "i");
const browser = await openBrowser();
const site = await startPages();
const node = await startNode({ settings: { "http.allowed_origins": site.origin } });

/**
 * Opens a tab for a new user, and waits for the view.
 * @param {Buffer} bundle
 * @param {string} script
 * @param {ViewName} [view]
 */
async function openTab(bundle, script, view) {
  const user = crypto.randomUUID();
  if (view) await node.api.publish(user, { id: "view", payload: VIEWS[view], settle_on: "completed" });
  const page = await browser.newPage();
  await page.route("**/engage-ui.js", (route) => route.fulfill({ body: bundle, contentType: "text/javascript" }));
  await page.addInitScript(`addEventListener("engage", ({ detail }) => { window.engage = detail; });`);
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token-url="/engage-token?user=${user}"></script>`;
  await page.goto(site.add({ html: HTML, script, tag, policy: "" }));
  await page.waitForFunction(`window.engage?.state.name === "open" && engage.deliveries.length === ${view ? 1 : 0}`);
  if (view?.startsWith("Open")) await page.locator("engage-view .panel").waitFor();
  const session = await page.context().newCDPSession(page);
  // Otherwise the garbage from loading the page is collected during a sample.
  await session.send("HeapProfiler.collectGarbage");
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const read = async () => {
    const { metrics } = await session.send("Performance.getMetrics");
    return Object.fromEntries(metrics.map(({ name, value }) => [name, value]));
  };
  return {
    close: () => page.close(),
    /** Returns milliseconds of CPU time per second. */
    async sample() {
      const before = await read();
      await sleep(SAMPLE_MS);
      const after = await read();
      return (1000 * (after.TaskDuration - before.TaskDuration)) / (after.Timestamp - before.Timestamp);
    },
  };
}

try {
  console.error(`Chromium ${browser.version()}, milliseconds of CPU time per second`);
  console.log("| Page | View | Page with an idle tag | Added by the view | Added with 0.8.0 |\n|---|---|---|---|---|");
  for (const { name, script, views } of PAGES) {
    const selected = views.filter((view) => pattern.test(`${name}: ${view}`));
    if (!selected.length) continue;
    const tabs = [await openTab(CURRENT, script)];
    for (const view of selected) tabs.push(...(await Promise.all(BUNDLES.map((bundle) => openTab(bundle, script, view)))));
    await sleep(WARM_UP_MS);
    /** @type {number[][]} */
    const samples = [];
    while (samples.length < SAMPLES) {
      const [idle, ...others] = await Promise.all(tabs.map((tab) => tab.sample()));
      samples.push([idle, ...others.map((cost) => cost - idle)]);
    }
    const [idle, ...added] = tabs.map((_, tab) => median(samples.map((sample) => sample[tab])).toFixed(1));
    for (const view of selected) console.log(`| ${[name, view, idle, ...added.splice(0, BUNDLES.length)].join(" | ")} |`);
    await Promise.all(tabs.map((tab) => tab.close()));
  }
} finally {
  await Promise.all([browser.close(), site.close(), node.remove()]);
}
