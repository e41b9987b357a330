// Tours on a product's page that changes under them: targets that come late, move, scroll, lie in dialogs and components, and pages that change without a load.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { examples } from "./lib/ui-manual.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const DESK = { width: 1280, height: 720 };

/** One tab for all tests: each begins with a page of its own in it. */
let browser, site, tab;

before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  tab = await browser.newPage();
});

afterEach(() => {
  assert.deepEqual(tab.faults?.splice(0), []);
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

const CSS = "main{height:3000px;position:relative;transform:translateZ(0)} button{position:absolute} #export{top:1500px;left:200px;width:120px;height:40px} #menu{top:120px;left:20px}";
const HTML = `<main><h1>Reports</h1><button id="export">Export</button><button id="menu">Menu</button></main>`;
const TOUR = {
  kind: "tour",
  title: "What is new",
  if_missing: "wait",
  stops: [
    { target: "#export", title: "Export", text: "All rows as CSV." },
    { target: "#late", where: "/team/*", title: "Your team" },
    { title: "That's it" },
  ],
};

test("a tour goes from stop to stop by keyboard, also to one that comes late on another page, and moves with it", async () => {
  const page = await open({ payload: TOUR });
  const tour = page.getByRole("dialog");
  await tour.getByRole("heading", { name: "Export" }).waitFor();
  await beside(page, "#export");
  assert.equal(await focused(page), "Export");
  assert.deepEqual(await barriers(page), []);
  await until("Tab leads to Next", async () => (await page.keyboard.press("Tab"), (await focused(page)) === "Next"));
  await page.keyboard.press("Enter");
  assert.deepEqual(await said(page), [["it", "shown"], ["it", "step", 1]]);
  assert.equal(await tour.count(), 0, "it waits, and leaves the screen free");
  await page.evaluate(() => offer({ kind: "toast", title: "Meanwhile" }, { id: "toast" }));
  await page.getByRole("region", { name: "Meanwhile" }).getByRole("button").click();

  await page.evaluate(() => {
    history.pushState({}, "", "/team/ann");
    document.querySelector("#export").remove();
  });
  // Nothing is there yet: the app is still loading it.
  await page.evaluate(() => {
    const late = Object.assign(document.createElement("button"), { id: "late", textContent: "Invite" });
    late.style.cssText = "top:2000px;left:400px";
    document.querySelector("main").append(late);
  });
  await tour.getByRole("heading", { name: "Your team" }).waitFor();
  await beside(page, "#late");
  await page.evaluate(() => (document.querySelector("#late").style.left = "20px"));
  await beside(page, "#late");
  await page.evaluate(() => scrollBy(0, 60));
  await beside(page, "#late");
  await page.evaluate(() => history.pushState({}, "", "/home"));
  await until("it doesn't belong here", async () => (await tour.count()) === 0);
  await page.evaluate(() => history.back());
  await tour.getByRole("button", { name: "Next" }).click();
  await tour.getByRole("button", { name: "Done" }).click();
  assert.deepEqual((await said(page)).filter(([id]) => id === "it").slice(1), [["it", "step", 1], ["it", "step", 2], ["it", "complete"]]);
  assert.equal(await page.locator("engage-view .layer").count(), 0);
});

test("what it is about stays usable, and a click on it goes on where that is asked for", async () => {
  const payload = { kind: "tour", stops: [{ target: "#menu", title: "Open the menu", advance: "click" }, { target: "#menu", title: "Well done" }] };
  const page = await open({ payload });
  await page.getByRole("heading", { name: "Open the menu" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Next" }).count(), 0);
  await until("it has the focus", () => page.evaluate(() => document.activeElement.id === "menu"));
  await page.evaluate(() => document.querySelector("#menu").addEventListener("click", () => (window.wasClicked = true)));
  await page.locator("#menu").click();
  await page.getByRole("heading", { name: "Well done" }).waitFor();
  assert.equal(await page.evaluate(() => window.wasClicked), true);
  assert.deepEqual((await said(page)).at(-1), ["it", "step", 1]);
  await page.getByRole("button", { name: "Back" }).click();
  await page.locator("#menu").click();
  await page.getByRole("button", { name: "Done" }).click();
  assert.deepEqual(await said(page), [["it", "shown"], ["it", "step", 1], ["it", "complete"]], "steps never go back");
});

test("a stop finds its place in a dialog of the app and inside a component, and takes no focus from who is writing", async () => {
  const html = `<main><h1>Reports</h1><input id="field" aria-label="Field"><dialog id="own" aria-label="Own"><product-part></product-part></dialog></main>`;
  const page = await open({ html, css: "" });
  await page.evaluate(() => {
    const button = Object.assign(document.createElement("button"), { className: "deep", textContent: "Deep" });
    document.querySelector("product-part").attachShadow({ mode: "open" }).append(button);
    document.querySelector("#field").focus();
    offer({ kind: "tour", if_missing: "wait", stops: [{ target: "#field", title: "Write here" }, { target: ".deep", title: "Inside" }, { title: "Outside" }] });
  });
  await page.getByRole("heading", { name: "Write here" }).waitFor();
  await page.keyboard.type("still me");
  assert.equal(await page.locator("#field").inputValue(), "still me");
  await page.getByRole("button", { name: "Next" }).click();
  assert.equal(await page.getByRole("heading", { name: "Inside" }).count(), 0);
  await page.evaluate(() => document.querySelector("#own").showModal());
  await page.getByRole("heading", { name: "Inside" }).waitFor();
  await page.getByRole("button", { name: "Next" }).click();
  assert.equal(await page.getByRole("heading", { name: "Outside" }).count(), 0, "behind the dialog it could not be used");
  await page.evaluate(() => document.querySelector("#own").close());
  await page.getByRole("heading", { name: "Outside" }).waitFor();
  await page.locator("engage-view .layer:not(.arriving)").waitFor();
  await page.keyboard.press("Escape");
  assert.deepEqual((await said(page)).at(-1), ["it", "dismiss"]);
});

test("who is writing goes on writing, also where a click is asked for, and hears what the stop says", async () => {
  const page = await open({ html: '<main><h1>Reports</h1><input id="field" aria-label="Field"><button id="menu">Menu</button></main>' });
  await page.locator("#field").focus();
  const stops = [{ target: "#menu", title: "Open the menu", text: "It has the rest.", advance: "click" }, { target: "#field", title: "Write here" }];
  await page.evaluate((stops) => offer({ kind: "tour", stops }), stops);
  const hears = (words) => page.getByRole("status").getByText(words).waitFor({ state: "attached" });
  await hears("Open the menu. It has the rest.");
  await page.keyboard.type("still me");
  assert.equal(await page.locator("#field").inputValue(), "still me");
  await page.evaluate(() => document.querySelector("#menu").click());
  await hears("Write here");
  await page.keyboard.type("!");
  assert.equal(await page.locator("#field").inputValue(), "still me!");
});

test("the tour of the manual comes to its end on the page to which it leads, and leads back only where there is something", async () => {
  const { payload } = examples.find(({ payload }) => payload.kind === "tour");
  const page = await open({ html: `${HTML}<button id="team">Team</button>` });
  await routeLinks(page);
  await page.evaluate((payload) => (history.pushState({}, "", "/reports/sales"), offer(payload)), payload);
  const [first, second, last] = payload.stops.map(({ title }) => page.getByRole("heading", { name: title }));
  await first.waitFor();
  await page.getByRole("button", { name: "Next" }).click();
  await second.waitFor();
  assert.equal(await page.evaluate(() => location.pathname), "/team");
  assert.equal(await page.getByRole("button", { name: "Back" }).count(), 0, "the first one is on another page");
  await page.getByRole("button", { name: "Next" }).click();
  await last.waitFor();
  await page.getByRole("button", { name: "Back" }).click();
  await second.waitFor();
  await page.getByRole("button", { name: "Next" }).click();
  await page.evaluate(() => history.pushState({}, "", "/reports"));
  await until("the stop before is elsewhere", async () => (await page.getByRole("button", { name: "Back" }).count()) === 0);
  await page.getByRole("button", { name: "Done" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete", { $stops: ["seen", "seen", "seen"] }]);
});

test("optional stops without a target are skipped, and Next opens a stop's href only from another page", async () => {
  const page = await open({ html: HTML });
  await routeLinks(page);
  const absent = { target: "#absent", title: "Absent", optional: true };
  const team = (title, href) => ({ title, href, where: "/team/*" });
  await page.evaluate((stops) => offer({ kind: "tour", stops }), [absent, { title: "One" }, absent, team("Two", "/team/7"), team("Three", "/team/8"), absent]);
  await page.getByRole("heading", { name: "One" }).waitFor();
  assert.deepEqual(await said(page), [["it", "shown"]]);
  for (const name of ["Two", "Three"]) {
    await page.getByRole("button", { name: "Next" }).click();
    await page.getByRole("heading", { name }).waitFor();
    assert.equal(await page.evaluate(() => location.pathname), "/team/7");
  }
  await page.getByRole("button", { name: "Next" }).click();
  await until("the tour is completed", async () => (await said(page)).at(-1)[1] === "complete");
});

test("a tour goes on inside a modal dialog of a library, where its buttons can be used", async () => {
  const page = await open({});
  await page.evaluate(() => {
    const dialog = Object.assign(document.createElement("div"), { role: "dialog", ariaModal: "true", ariaLabel: "Own" });
    dialog.style.cssText = "position:fixed;inset:0";
    dialog.append(Object.assign(document.createElement("button"), { id: "inside", textContent: "Inside" }));
    document.body.append(dialog);
    offer({ kind: "tour", stops: [{ target: "#inside", title: "In the dialog" }] });
  });
  await page.getByRole("heading", { name: "In the dialog" }).waitFor();
  assert.equal(await page.locator("[aria-modal] engage-view .card").count(), 1);
  await page.getByRole("button", { name: "Done" }).click();
  assert.deepEqual((await said(page)).at(-1), ["it", "complete"]);
});

test("without the Popover API, a tour stays usable inside a transformed dialog", async () => {
  const page = await open({});
  for (const height of [300, 120]) {
    await page.evaluate((height) => {
      for (const name of ["popover", "showPopover"]) delete HTMLElement.prototype[name];
      const { setAttribute } = Element.prototype;
      Element.prototype.setAttribute = function (name, value) {
        if (name !== "popover") setAttribute.call(this, name, value);
      };
      document.querySelector("dialog")?.remove();
      const dialog = document.body.appendChild(document.createElement("dialog"));
      dialog.style.cssText = `top:50%;left:50%;margin:0;width:480px;height:${height}px;transform:translate(-50%,-50%)`;
      dialog.appendChild(Object.assign(document.createElement("button"), { id: "save", textContent: "Save" })).style.bottom = "8px";
      dialog.showModal();
      offer({ kind: "tour", stops: [{ target: "#save", title: "Keep it" }] }, { id: `${height}` });
    }, height);
    await page.getByRole("heading", { name: "Keep it" }).waitFor();
    const [dialog, card] = [await page.locator("dialog").boundingBox(), await page.locator(".card").boundingBox()];
    assert.ok(card.y >= dialog.y && card.y + card.height <= dialog.y + dialog.height, JSON.stringify({ dialog, card }));
    await page.getByRole("button", { name: "Done" }).click();
    assert.deepEqual((await said(page)).at(-1), [`${height}`, "complete"]);
  }
});

test("a tour goes on inside a dialog that doesn't say that it is modal, and closes by a click outside of it", async () => {
  const page = await open({});
  // As Radix has it.
  await page.evaluate(() => {
    const dialog = Object.assign(document.createElement("div"), { role: "alertdialog", ariaLabel: "Own" });
    dialog.style.cssText = "position:fixed;top:50%;left:50%;width:300px;height:200px;transform:translate(-50%,-50%);pointer-events:auto";
    dialog.append(Object.assign(document.createElement("button"), { id: "inside", textContent: "Inside" }));
    document.body.append(dialog);
    document.body.style.pointerEvents = "none";
    addEventListener("pointerdown", ({ target }) => dialog.contains(target) || dialog.remove());
    offer({ kind: "tour", stops: [{ target: "#inside", title: "First" }, { target: "#inside", title: "Second" }] });
  });
  await page.getByRole("heading", { name: "First" }).waitFor();
  await beside(page, "#inside");
  await page.getByRole("button", { name: "Next" }).click();
  await page.getByRole("heading", { name: "Second" }).waitFor();
  await page.getByRole("button", { name: "Done" }).click();
  assert.equal(await page.locator("#inside").count(), 1);
});

for (const name of ["dialog", "div"]) {
  test(`a tour goes on inside a modal ${name} of a component, beside what the page has put into that`, async () => {
    const page = await open({ html: '<main><h1>Reports</h1><product-part><button id="inside">Inside</button></product-part></main>', css: "" });
    await page.evaluate((name) => {
      const dialog = Object.assign(document.createElement(name), { id: "own", role: "dialog", ariaModal: "true", ariaLabel: "Own" });
      dialog.append(document.createElement("slot"));
      if (name === "div") dialog.style.cssText = "position:fixed;inset:0;background:#fff";
      document.querySelector("product-part").attachShadow({ mode: "open" }).append(dialog);
      dialog.showModal?.();
      offer({ kind: "tour", stops: [{ target: "#inside", title: "In the dialog" }, { title: "Outside" }] });
    }, name);
    await page.getByRole("heading", { name: "In the dialog" }).waitFor();
    assert.equal(await page.locator("#own > engage-view .card").count(), 1);
    await page.getByRole("button", { name: "Next" }).click();
    assert.equal(await page.getByRole("heading", { name: "Outside" }).count(), 0, "behind the dialog it could not be used");
    await page.evaluate(() => document.querySelector("product-part").shadowRoot.querySelector("#own").remove());
    await page.getByRole("heading", { name: "Outside" }).waitFor();
  });
}

test("a target that is scrolled out of sight inside a box of the page is brought into it", async () => {
  const css = "#box{position:relative;height:150px;overflow:auto} #deep{position:absolute;top:400px;left:200px}";
  const html = '<main><h1>Reports</h1><div id="box"><button id="deep">Deep</button></div></main>';
  const page = await open({ html, css, payload: { kind: "tour", stops: [{ target: "#deep", title: "Down here" }] } });
  await page.getByRole("heading", { name: "Down here" }).waitFor();
  await until("it can be seen", () =>
    page.evaluate(() => {
      const { left, top, width, height } = document.querySelector("#deep").getBoundingClientRect();
      return document.elementFromPoint(left + width / 2, top + height / 2)?.id === "deep";
    }),
  );
  await beside(page, "#deep");
});

test("a target that a box of the page cuts off is brought into it whole", async () => {
  const css = "#box{position:relative;height:150px;overflow:auto} #deep{position:absolute;top:130px;height:60px} #end{height:900px}";
  const html = '<main><div id="box"><button id="deep">Deep</button><div id="end"></div></div></main>';
  const page = await open({ html, css, payload: { kind: "tour", stops: [{ target: "#deep", title: "Down here" }] } });
  await page.getByRole("heading", { name: "Down here" }).waitFor();
  const isWhole = () => document.querySelector("#deep").getBoundingClientRect().bottom <= document.querySelector("#box").getBoundingClientRect().bottom + 1;
  await until("it is seen whole", () => page.evaluate(isWhole));
});

test("a stop in a header that stays on the screen moves no page", async () => {
  const css = "html{scroll-padding-top:80px} body{height:4000px} header{position:sticky;top:0}";
  const html = '<header><button id="one">One</button> <button id="two">Two</button></header>';
  const stops = [{ target: "#one", title: "The first" }, { target: "#two", title: "The second" }];
  const page = await open({ html, css, payload: { kind: "tour", stops }, reducedMotion: "reduce" });
  await page.getByRole("heading", { name: "The first" }).waitFor();
  await page.evaluate(() => scrollTo(0, 1000));
  await page.getByRole("button", { name: "Next" }).click();
  await page.getByRole("heading", { name: "The second" }).waitFor();
  assert.equal(await page.evaluate(() => scrollY), 1000);
});

test("a tour goes on where another device left it; a selector that is none harms nothing", async () => {
  const page = await open({ payload: TOUR, nextStep: 3 });
  await page.getByRole("heading", { name: "That's it" }).waitFor();
  await page.evaluate(() => (deliveries.it.withdraw("moved"), offer({ kind: "tour", stops: [{ target: "#[", title: "x" }] }, { id: "odd" }), offer({ kind: "modal", title: "Next" }, { id: "next" })));
  await page.getByRole("dialog", { name: "Next" }).waitFor();
  assert.match(page.faults.splice(0).join(), /not a valid CSS selector/);
});

for (const [size, viewport] of Object.entries({ phone: { width: 360, height: 640 }, desk: { width: 1440, height: 900 } })) {
  test(`a card stands beside its target, wherever that is: ${size}`, async () => {
    const page = await open({ payload: { kind: "tour", stops: [{ target: "#menu", title: "Menu", text: "Everything else is in here." }] }, viewport, reducedMotion: "reduce" });
    const spots = [["0px", "0px"], ["0px", `${viewport.width - 80}px`], [`${viewport.height - 40}px`, "0px"], [`${viewport.height / 2}px`, `${viewport.width / 2}px`]];
    for (const [top, left] of spots) {
      await page.evaluate(([top, left]) => Object.assign(document.querySelector("#menu").style, { top, left }), [top, left]);
      await beside(page, "#menu", viewport);
    }
  });
}

/** A page on which the views are shown, and which is offered a payload. */
async function open({ payload, html = HTML, css = CSS, viewport = DESK, reducedMotion = "no-preference", ...offered }) {
  await tab.setViewportSize(viewport);
  await tab.emulateMedia({ reducedMotion });
  const page = await openPage(tab, site.add({ html, css }));
  await page.evaluate(([payload, offered]) => {
    kit.show(client);
    if (payload) offer(payload, offered);
  }, [payload, offered]);
  return page;
}

/** Waits until the card can be seen, whole, beside an element and not over it, and the frame is around that. */
async function beside(page, selector, { width, height } = page.viewportSize()) {
  const look = () =>
    page.evaluate((selector) => {
      const host = [...document.querySelectorAll("engage-view")].find((one) => one.shadowRoot.querySelector(".card"));
      const [card, ring, target] = [host?.shadowRoot.querySelector(".card"), host?.shadowRoot.querySelector(".ring"), document.querySelector(selector)];
      if (!card || getComputedStyle(card).visibility !== "visible") return null;
      return [card, ring, target].map((one) => one.getBoundingClientRect().toJSON());
    }, selector);
  let sight;
  await until(
    () => `the card is beside ${selector}: ${JSON.stringify(sight)}`,
    async () => {
      sight = await look();
      if (!sight) return false;
      const [card, ring, target] = sight;
      const isApart = card.top >= target.bottom || card.bottom <= target.top || card.left >= target.right || card.right <= target.left;
      const isWhole = card.top >= 0 && card.left >= 0 && card.bottom <= height && card.right <= width;
      return isApart && isWhole && Math.abs(ring.left - target.left + 6) < 1 && Math.abs(ring.top - target.top + 6) < 1;
    },
  );
}

/** Follows links without a page load, as a client-side router does. */
function routeLinks(page) {
  return page.evaluate(() =>
    document.addEventListener("click", (event) => {
      if (!event.target.href) return;
      event.preventDefault();
      history.pushState({}, "", event.target.href);
    }),
  );
}

/** What has the focus, by its name. */
function focused(page) {
  return page.evaluate(() => {
    let element = document.activeElement;
    while (element.shadowRoot?.activeElement) element = element.shadowRoot.activeElement;
    return element.getAttribute("aria-label") ?? element.textContent;
  });
}
