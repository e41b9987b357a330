// A tour follows what the user can see: targets that are covered, clipped, off screen, duplicated, scaled or replaced.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

let browser, site, tab;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  tab = await browser.newPage();
  await tab.setViewportSize({ width: 1200, height: 800 });
});

afterEach(() => assert.deepEqual(tab.faults?.splice(0), []));

after(() => Promise.all([browser?.close(), site?.close()]));

const BASE = `body{margin:0} main{position:relative;height:3000px} .t{width:120px;height:40px} .bar{background:#123;z-index:5}
  #real{position:absolute;top:400px;left:300px}`;
const REAL = '<button class="t" id="real">Export</button>';
const MAIN = `<main>${REAL}</main>`;
const COPY = '<nav><button class="t">Export</button></nav>';
const HEADER = "header{position:sticky;top:0;height:90px}";
const BOX = "#box{width:600px;height:300px;overflow:auto} main{width:3000px}";

/** Each case has one right target, `#real`. `scroll` is the initial scroll position of `#box`, or else of the page. */
const CASES = {
  "under a sticky header": { html: `<header class="bar"></header>${MAIN}`, css: HEADER, scroll: [0, 470] },
  "partly under a sticky header": { html: `<header class="bar"></header>${MAIN}`, css: HEADER, scroll: [0, 420] },
  "under two stacked bars": {
    html: `<header class="bar"></header><nav class="bar"></nav>${MAIN}`,
    css: `${HEADER} nav{position:sticky;top:90px;height:90px}`,
    scroll: [0, 560],
  },
  "under a footer that covers the middle of the screen": {
    html: `${MAIN}<footer class="bar"></footer>`,
    css: "footer{position:fixed;inset:40% 0 0} #real{top:1500px}",
  },
  "under a header, and disabled for the pointer": {
    html: `<header class="bar"></header>${MAIN}`,
    css: `${HEADER} #real{pointer-events:none}`,
    scroll: [0, 470],
  },
  "under a transparent layer": { html: `${MAIN}<div></div>`, css: "div{position:fixed;inset:0}" },
  "under a sticky column of a scroll container": {
    html: `<div id="box"><main><nav class="bar"></nav>${REAL}</main></div>`,
    css: `${BOX} nav{position:sticky;left:0;width:200px;height:100%}`,
    scroll: [280, 300],
  },
  "far down and right in nested scroll containers": {
    html: `<div id="gap"></div><div id="box">${MAIN}</div>`,
    css: `${BOX} #gap{height:2000px} #real{top:2000px;left:2000px}`,
  },
  "above and left of the viewport": { html: MAIN, css: "main{width:4000px}", scroll: [2000, 2000] },
  "left of a right-to-left page": { html: MAIN, css: "body{direction:rtl} main{width:4000px}" },
  "that escapes a clipping ancestor": { html: `<div>${REAL}</div>`, css: "div{height:0;overflow:hidden} #real{position:fixed}" },
  "after a copy in a closed drawer": { html: COPY + MAIN, css: "nav{position:fixed;transform:translateX(-100%)}" },
  "after a copy beyond the hidden overflow": {
    html: COPY + MAIN,
    css: "body{overflow-x:hidden} nav{position:absolute;left:100%} #real{top:1500px}",
  },
  "after a collapsed copy": { html: COPY + MAIN, css: "nav{height:0;overflow:hidden} #real{top:1500px}" },
  "after a transparent copy": { html: COPY + MAIN, css: "nav{opacity:0} #real{top:1500px}" },
  "after a copy in closed details": { html: `<details>${COPY}</details>${MAIN}` },
  "after a covered copy": {
    html: `${COPY}<header class="bar"></header>${MAIN}`,
    css: "nav,header{position:fixed;inset:0 0 auto;height:90px} #real{top:1500px}",
  },
  "in a scaled container": { html: MAIN, css: "main{transform:scale(.6);transform-origin:0 0}" },
  "on a page that is zoomed in": { html: `<header class="bar"></header>${MAIN}`, css: `${HEADER} html{zoom:1.5}`, scroll: [0, 700] },
  "on a page that is zoomed out": { html: MAIN, css: "html{zoom:.7}" },
};

for (const [name, page] of Object.entries(CASES)) {
  test(`a stop highlights a target ${name}`, async () => {
    await open(page);
    await highlighted();
  });
}

test("a target that is taller than the viewport starts below the header", async () => {
  await open({ html: `<header class="bar"></header>${MAIN}`, css: `${HEADER} #real{top:1000px;height:1200px}` });
  const { target } = await until("the card appears", measure);
  assert.ok(target.top >= 90 && target.top < 200, `${target.top}`);
});

test("a stop waits under an overlay, and does not count as shown", async () => {
  await open({ html: `${MAIN}<div class="bar"></div>`, css: "div{position:fixed;inset:0}" });
  await until("the stop frees the screen", async () => (await tab.locator("engage-view .card").count()) === 0);
  assert.deepEqual(await said(tab), []);
  await tab.evaluate(() => document.querySelector("div").remove());
  await highlighted();
  await until("the tour counts as shown", async () => (await said(tab)).length === 1);
});

test("the ring never frames the header when the user scrolls the target under it", async () => {
  await open({ html: `<header class="bar"></header>${MAIN}`, css: HEADER });
  await highlighted();
  await tab.evaluate(() => scrollTo(0, 420));
  await until("the ring shrinks to the visible half", async () => {
    const { ring } = await measure();
    return ring.top === 84 && ring.height === 32;
  });
  await tab.evaluate(() => scrollTo(0, 470));
  await until("the ring is gone", async () => (await measure()).ring.bottom < 0);
  assert.equal(await tab.evaluate(() => scrollY), 470);
});

test("a stop moves to the other copy when the layout changes", async () => {
  await open({ html: COPY + MAIN, css: ".wide nav,body:not(.wide) #real{display:none}" });
  await until("the card appears", measure);
  await tab.evaluate(() => document.body.classList.add("wide"));
  await highlighted();
});

for (const gapFrames of [0, 2]) {
  test(`the card keeps its place and the focus when the target is replaced after ${gapFrames} frames`, async () => {
    await open({ html: MAIN });
    await highlighted();
    const states = await tab.evaluate(async (gapFrames) => {
      // The grace period must not run out on an overloaded machine.
      const now = performance.now();
      performance.now = () => now;
      const card = [...document.querySelectorAll("engage-view")].map((host) => host.shadowRoot.querySelector(".card")).find(Boolean);
      const states = new Set();
      const watch = async (frames) => {
        for (let count = 0; count < frames; count++) {
          await new Promise(requestAnimationFrame);
          states.add(`${card.offsetLeft} ${card.offsetTop} ${getComputedStyle(card).visibility} ${card.matches(":focus-within")}`);
        }
      };
      const main = document.querySelector("main");
      const copy = main.firstChild.cloneNode(true);
      await watch(1);
      main.replaceChildren();
      await watch(gapFrames);
      main.append(copy);
      await watch(20);
      return [...states];
    }, gapFrames);
    assert.equal(states.length, 1, `${states}`);
    assert.match(states[0], /visible true$/);
  });
}

test("a replaced target keeps the focus and still advances the tour, which then waits for a removed target", async () => {
  await open({ html: MAIN, stop: { advance: "click" } });
  await highlighted();
  await tab.evaluate(async () => {
    await new Promise(requestAnimationFrame);
    const target = document.querySelector("#real");
    target.replaceWith(target.cloneNode(true));
  });
  await until("the new target has the focus", () => tab.evaluate(() => document.activeElement.id === "real"));
  await tab.locator("#real").click();
  await tab.getByRole("heading", { name: "Second" }).waitFor();
  await tab.evaluate(() => document.querySelector("#real").remove());
  await until("the stop frees the screen", async () => (await tab.locator("engage-view .card").count()) === 0);
});

test("an invalid selector is logged", async () => {
  await open({ html: MAIN, stop: { target: "#[" } });
  await until("the error is logged", () => tab.faults.length);
  assert.match(tab.faults.splice(0).join(), /#\[ is not a valid CSS selector/);
});

async function open({ html, css = "", scroll = [0, 0], stop }) {
  await openPage(tab, site.add({ html, css: BASE + css }));
  const stops = [
    { target: ".t", title: "First", ...stop },
    { target: ".t", title: "Second" },
  ];
  await tab.evaluate(
    ([scroll, stops]) => {
      (document.querySelector("#box") ?? window).scrollTo(...scroll);
      kit.show(client);
      offer({ kind: "tour", stops });
    },
    [scroll, stops],
  );
}

/** Returns the boxes of the card, the ring and `#real`, or null while the card is hidden. */
function measure() {
  return tab.evaluate(() => {
    const root = [...document.querySelectorAll("engage-view")].map((host) => host.shadowRoot).find((one) => one.querySelector(".card"));
    if (!root || getComputedStyle(root.querySelector(".card")).visibility !== "visible") return null;
    const parts = [root.querySelector(".card"), root.querySelector(".ring"), document.querySelector("#real")];
    const [card, ring, target] = parts.map((part) => part.getBoundingClientRect().toJSON());
    const corners = [
      [target.left + 2, target.top + 2],
      [target.right - 2, target.bottom - 2],
    ];
    const isClear = (point) => {
      const stack = document.elementsFromPoint(...point);
      return stack.length > 0 && !stack.some((one) => one.matches(".bar"));
    };
    return { card, ring, target, isClear: corners.every(isClear) };
  });
}

/** Waits until the ring frames all of `#real`, no bar covers it, and the card is next to it and on screen. */
async function highlighted() {
  let boxes;
  await until(
    () => `#real is highlighted: ${JSON.stringify(boxes)}`,
    async () => {
      boxes = await measure();
      if (!boxes) return false;
      const { card, ring, target, isClear } = boxes;
      const isFramed = ["left", "top", "right", "bottom"].every((side) => Math.abs(Math.abs(ring[side] - target[side]) - 6) < 1.5);
      const gap = Math.max(card.top - target.bottom, target.top - card.bottom, card.left - target.right, target.left - card.right);
      const isOnScreen = card.left >= 0 && card.top >= 0 && card.right <= 1200 && card.bottom <= 800;
      return isClear && isFramed && gap > 6 && gap < 20 && isOnScreen;
    },
  );
}
