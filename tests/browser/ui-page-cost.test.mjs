// Views search an unchanged page only once, and still notice every overlay of the app.

import assert from "node:assert/strict";
import { test } from "node:test";
import { heading, sees, setUpViews } from "./lib/ui-live.mjs";

const TITLE = "What is missing?";
const SURVEY = { kind: "survey", questions: [{ id: "why", type: "text", title: TITLE }] };
const CHECKLIST = { kind: "engage.checklist", title: TITLE, items: [{ id: "invite", text: "Invite", href: "/team" }] };
const HTML = `<div id="early"></div><div id="late"></div><app-part></app-part><p id="plain">Text</p>
  <div id="closed" aria-modal="true" hidden></div><form id="popup" popover><input></form>`;

const live = setUpViews();

async function open(payload, options) {
  const page = await live.open({ html: HTML, ...options });
  await page.evaluate(() => {
    window.recheck = () => dispatchEvent(new PopStateEvent("popstate"));
    window.add = (parent, name) => parent.appendChild(document.createElement(name));
    window.attach = (host) => host.attachShadow({ mode: "open" });
    window.cover = (element) => Object.assign(element, { ariaModal: "true", style: "position: fixed; inset: 0" });
    window.dialog = add(attach(add(attach(early), "div")), "dialog");
  });
  await live.publish(payload);
  await page.waitForFunction(() => engage.deliveries.length === 1);
  return page;
}

/** Counts the document's queries and hit tests during ten checks. The page changes before the first `changes`. */
const countSearches = (page, changes = 0) =>
  page.evaluate((changes) => {
    const counts = { walks: 0, others: 0 };
    recheck();
    for (const name of ["createTreeWalker", "querySelectorAll", "elementsFromPoint"]) {
      document[name] = (...args) => {
        counts[args[0] === document || args[0] === "*" ? "walks" : "others"]++;
        return Document.prototype[name].apply(document, args);
      };
    }
    for (let check = 0; check < 10; check++) {
      if (check < changes) add(plain, "b");
      plain.className = `state-${check}`;
      recheck();
    }
    return { ...counts };
  }, changes);

test("a survey that waits for another page never searches this one", async () => {
  const page = await open({ ...SURVEY, where: "/settings" });
  assert.deepEqual(await countSearches(page, 10), { walks: 0, others: 0 });
});

for (const [name, payload] of Object.entries({ survey: SURVEY, checklist: CHECKLIST })) {
  test(`an open ${name} searches the page only after a change`, async () => {
    const page = await open(payload);
    await sees(page, TITLE);
    assert.deepEqual(await countSearches(page), { walks: 0, others: 0 });
    assert.equal((await countSearches(page, 3)).walks, 3);
  });
}

test("a tour waits without walking the page, and finds its target in a new shadow root", async () => {
  const page = await open({ kind: "tour", stops: [{ target: "button", title: TITLE }] });
  assert.equal((await countSearches(page)).walks, 0);
  await page.evaluate(() => add(attach(late), "button").append("Export"));
  await sees(page, TITLE);
});

const OVERLAYS = {
  "a dialog in a nested shadow root": () => dialog.showModal(),
  "a dialog that is added to a shadow root": () => cover(add(early.shadowRoot, "div")),
  "an element that becomes modal": () => cover(plain),
  "a dialog without a box of its own": () => {
    cover(plain).style.display = "contents";
    cover(add(plain, "div")).ariaModal = null;
  },
  "a dialog that only CSS reveals": () => document.styleSheets[0].insertRule("#closed { display: block; position: fixed; inset: 0 }"),
  "a popover that a script opens": () => popup.showPopover(),
  "a focused dialog in a new shadow root": () => add(attach(late), "dialog").showModal(),
  "a dialog in an upgraded custom element": () =>
    customElements.define(
      "app-part",
      class extends HTMLElement {
        connectedCallback() {
          cover(add(attach(this), "div"));
        }
      },
    ),
};

for (const [name, reveal] of Object.entries(OVERLAYS)) {
  test(`a survey hides at the next check for ${name}`, async () => {
    const page = await open(SURVEY);
    await sees(page, TITLE);
    await page.evaluate(`recheck(); (${reveal})(); recheck();`);
    assert.equal(await heading(page, TITLE).isVisible(), false);
  });
}

test("a survey hides for an unfocused dialog in a new shadow root, and returns when it is removed", async () => {
  const page = await open(SURVEY, { hasClock: true });
  await sees(page, TITLE);
  await page.evaluate(() => {
    recheck();
    cover(add(attach(late), "div"));
  });
  await page.clock.fastForward(10_000);
  await heading(page, TITLE).waitFor({ state: "hidden" });
  await page.evaluate(() => late.remove());
  await sees(page, TITLE);
});
