// Views next to the app's own dialogs, menus, headers and print layout.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { buildLibrariesPage } from "./lib/ui-libraries-page.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const SURVEY = { kind: "survey", questions: [{ id: "why", type: "text", title: "What is missing?" }] };
const BANNER = { kind: "banner", title: "Maintenance" };

let browser;
let site;
let page;
let libraries;

before(async () => {
  libraries = await buildLibrariesPage();
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  page = await browser.newPage();
});

afterEach(() => {
  assert.deepEqual(page.faults.splice(0), []);
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

async function open(app, payload) {
  await page.emulateMedia({ media: null, reducedMotion: "reduce" });
  await openPage(page, site.add(app));
  await page.evaluate(() => void kit.show(client));
  if (payload) await offer(payload);
}

const offer = (payload, id = "it") => page.evaluate(([payload, id]) => window.offer(payload, { id }), [payload, id]);
const control = (name) => page.locator(`engage-view [name=${name}]`);
const heading = (name) => page.locator("engage-view h2", { hasText: name });
const order = () => page.locator(".order:visible");
/** Makes the views check the page now, instead of at their next interval. */
const recheck = () => page.evaluate(() => void dispatchEvent(new PopStateEvent("popstate")));

for (const name of ["radix-dialog", "bootstrap-dialog", "native-dialog", "native-popover"]) {
  test(`a survey hides during the app's form and returns with its input: ${name}`, async () => {
    await open(libraries, SURVEY);
    await control("answer").fill("Charts");
    await page.locator(`#${name}`).click();
    await order().fill("Half an order");
    await control("answer").waitFor({ state: "hidden" });
    assert.equal(await order().inputValue(), "Half an order");
    await page.keyboard.press("Escape");
    await control("next").click();
    assert.deepEqual(await said(page), [["it", "shown"], ["it", "complete", { why: "Charts", $lang: "en" }]]);
  });
}

for (const name of ["radix-popover", "focus-trap"]) {
  test(`using a survey leaves the app's form open: ${name}`, async () => {
    await open(libraries, SURVEY);
    await page.locator(`#${name}`).click();
    await order().click();
    await page.keyboard.type("Half an order");
    await control("answer").click();
    await page.keyboard.type("Charts");
    assert.equal(await control("answer").inputValue(), "Charts");
    await page.keyboard.press("Escape");
    assert.deepEqual((await said(page)).at(-1), ["it", "dismiss"]);
    assert.equal(await order().inputValue(), "Half an order");
  });
}

for (const name of ["radix-menu", "bootstrap-menu", "native-menu"]) {
  for (const input of ["mouse", "keyboard"]) {
    test(`a tour keeps the menu open that it explains: ${name}, ${input}`, async () => {
      const stops = [
        { target: `#${name}`, title: "Open this", advance: "click" },
        { target: ".profile", title: "Your profile" },
        { target: ".billing", title: "Your bills" },
      ];
      const activate = (locator) => (input === "mouse" ? locator.click() : locator.press("Enter"));
      await open(libraries, { kind: "tour", stops });
      await heading("Open this").waitFor();
      await activate(page.locator(`#${name}`));
      for (const title of ["Your profile", "Your bills"]) {
        await heading(title).waitFor();
        assert.equal(await page.locator(".billing:visible").count(), 1);
        await activate(control("next"));
      }
      assert.deepEqual((await said(page)).map(([, action]) => action), ["shown", "step", "step", "complete"]);
    });
  }
}

for (const name of ["radix-menu", "bootstrap-menu", "native-menu"]) {
  test(`a tour returns to the button of a menu that the user closes: ${name}`, async () => {
    const stops = [{ target: `#${name}`, title: "Open this", advance: "click" }, { target: ".billing", title: "Your bills" }];
    await open(libraries, { kind: "tour", if_missing: "show", stops });
    for (const leave of [() => page.mouse.click(1000, 600), () => control("next").click()]) {
      await heading("Open this").waitFor();
      await page.locator(`#${name}`).click();
      await heading("Your bills").waitFor();
      await leave();
    }
    assert.deepEqual(await said(page), [["it", "shown"], ["it", "step", 1], ["it", "complete"]]);
  });
}

for (const name of ["radix-dialog", "bootstrap-dialog", "native-popover"]) {
  test(`a tour continues in the dialog of its previous stop if a target is missing: ${name}`, async () => {
    const stops = [{ target: `#${name}`, title: "Open this", advance: "click" }, { target: ".order", title: "Your order" }, { target: "#gone", title: "Gone" }];
    await open(libraries, { kind: "tour", if_missing: "show", stops });
    await heading("Open this").waitFor();
    await page.locator(`#${name}`).click();
    for (const title of ["Your order", "Gone"]) {
      await heading(title).waitFor();
      await control("next").click();
    }
    assert.deepEqual((await said(page)).at(-1), ["it", "complete"]);
    assert.equal(await order().count(), 1);
  });
}

test("the app's listeners get clicks on links, and no other input of a view", async () => {
  await open({}, { ...BANNER, buttons: [{ text: "Details", href: "#status" }] });
  await offer(SURVEY, "survey");
  await page.evaluate(() => {
    window.heard = [];
    for (const type of ["pointerdown", "mousedown", "mouseup", "click", "focusin", "keydown"]) {
      for (const target of [window, document]) target.addEventListener(type, () => heard.push(type), true);
    }
  });
  await control("answer").click();
  await page.keyboard.type("Charts");
  await control("next").click();
  assert.deepEqual(await page.evaluate(() => heard), []);
  await control("button0").click();
  assert.deepEqual(await page.evaluate(() => [heard, location.hash]), [["click", "click"], "#status"]);
});

test("a view does not count as shown behind a dialog in a closed shadow root", async () => {
  await open({ html: "<div id=part></div>" });
  await page.evaluate(() => {
    window.dialog = part.attachShadow({ mode: "closed" }).appendChild(document.createElement("dialog"));
    dialog.showModal();
  });
  await offer(BANNER);
  await offer({ kind: "tour", stops: [{ title: "Welcome" }] }, "tour");
  await heading("Welcome").waitFor();
  await recheck();
  assert.deepEqual(await said(page), []);
  await page.evaluate(() => dialog.close());
  await control("next").click();
  await heading("Maintenance").waitFor();
  assert.deepEqual(await said(page), [["tour", "shown"], ["tour", "complete"], ["it", "shown"]]);
});

const FULLSCREEN = {
  html: "<button id=enter>Enter</button><div id=player><button id=play>Play</button></div>",
  script: "enter.onclick = () => document.querySelector(enter.value).requestFullscreen();",
};

async function enterFullscreen(selector) {
  await page.locator("#enter").evaluate((button, value) => Object.assign(button, { value }), selector);
  await page.locator("#enter").press("Enter");
  await page.waitForFunction(() => document.fullscreenElement);
}

test("views wait during fullscreen, except for a tour of the fullscreen element", async () => {
  await open(FULLSCREEN);
  await enterFullscreen("#player");
  await offer(BANNER);
  await offer({ kind: "tour", stops: [{ target: "#play", title: "Play here" }] }, "tour");
  await control("next").click();
  assert.deepEqual(await said(page), [["tour", "shown"], ["tour", "complete"]]);
  await page.evaluate(() => document.exitFullscreen());
  await control("close").click();
  assert.deepEqual((await said(page)).slice(2), [["it", "shown"], ["it", "dismiss"]]);
});

test("views stay operable when the whole page is fullscreen", async () => {
  await open(FULLSCREEN, BANNER);
  await enterFullscreen("html");
  await control("close").click();
  assert.deepEqual((await said(page)).at(-1), ["it", "dismiss"]);
  await page.evaluate(() => document.exitFullscreen());
});

const top = async (selector) => Math.round((await page.locator(selector).boundingBox()).y);
const bannerHeight = () => page.locator("engage-view .top").evaluate((banner) => banner.offsetHeight);

test("views are not printed, and leave no gap", async () => {
  await open({ html: "<nav>Menu</nav>", css: "body { margin: 0 }" }, { ...BANNER, push: true });
  await offer(SURVEY, "survey");
  await offer({ kind: "modal", title: "News" }, "modal");
  await heading("News").waitFor();
  const gap = await page.evaluate(() => {
    dispatchEvent(new Event("beforeprint"));
    return document.querySelector("nav").getBoundingClientRect().top;
  });
  assert.equal(gap, 0);
  await page.emulateMedia({ media: "print" });
  assert.equal(await page.locator("engage-view :visible").count(), 0);
  await page.emulateMedia({ media: "screen" });
  await heading("News").waitFor();
  await until("the page is pushed down again", async () => (await top("nav")) === (await bannerHeight()));
});

const LAYOUTS = {
  static: "",
  sticky: "nav { position: sticky; top: 0 }",
  fixed: "nav { position: fixed; inset: 0 0 auto } aside { position: fixed; top: 80px; bottom: 0; width: 200px }",
  absolute: "#app { position: absolute; inset: 0; overflow: auto }",
  "full height": "body { overflow: hidden } #app { height: 100vh; overflow: auto } nav { position: sticky; top: 0 }",
};

for (const [name, layout] of Object.entries(LAYOUTS)) {
  test(`a banner with push moves the page down until it closes: ${name}`, async () => {
    const html = "<div id=app><nav>Menu</nav><aside>Side</aside><main>Text</main></div>";
    const css = `body { margin: 0 } nav { height: 80px } main { height: 3000px } ${layout}`;
    await open({ html, css }, { ...BANNER, push: true });
    const height = await bannerHeight();
    assert.deepEqual([await top("nav"), await top("aside")], [height, height + 80]);
    if (/sticky|fixed/.test(layout)) {
      await page.locator("main").evaluate((main) => main.scrollIntoView({ block: "center" }));
      await recheck();
      assert.equal(await top("nav"), height);
    }
    if (layout.includes("overflow")) {
      const box = await page.locator("#app").boundingBox();
      assert.equal(box.y + box.height, page.viewportSize().height);
    }
    await control("close").click();
    assert.equal(await top("nav"), 0);
  });
}

test("a banner without push does not move the page", async () => {
  await open({ html: "<nav>Menu</nav>", css: "body { margin: 0 }" }, BANNER);
  await heading("Maintenance").waitFor();
  assert.equal(await top("nav"), 0);
});
