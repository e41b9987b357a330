// The demo's page, as it is to those who don't see it, don't use a mouse, or have another screen; and the judge that counts what was offered again.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { Ajv2020 as Ajv } from "ajv/dist/2020.js";
import { Judge } from "../../web/demo/kept.js";
import { KINDS } from "../../web/demo/kinds.js";
import { openBrowser, shot } from "./lib/browser.mjs";
import { DemoPage, press, startDemo } from "./lib/demo.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { until } from "./lib/wait.mjs";

/** What WCAG asks of text, level AA. */
const CONTRAST = 4.5;
/** What WCAG asks of what is pressed, level AA. */
const TARGET_PX = 24;

let browser, demo, context;

before(async () => {
  [browser, demo] = await Promise.all([openBrowser(), startDemo()]);
});

after(async () => {
  await browser?.close();
  await demo?.end();
});

/** Opens the page. The one before is closed: the same devices are in both. */
async function open(options = {}) {
  await context?.close();
  context = await browser.newContext({ viewport: { width: 1440, height: 1000 }, ...options });
  return DemoPage.open(context, demo.url);
}

const offer = (more = {}) => ({ type: "offer", id: "x", window: "w", scope: "user", at: 10, ...more });
const confirm = (more = {}) => ({ type: "confirm", id: "x", window: "w", state: "completed", at: 20, ...more });

/** A judge that heard all this: `[device, direction, message]`, a ms apart. */
function judged(...heard) {
  const judge = new Judge();
  heard.forEach(([device, direction, message], at) => judge.hear({ device, direction, message, at }));
  return judge.broken.length;
}

test("the judge counts an offer on a connection that said hello after the confirm", () => {
  const hello = { type: "hello" };
  assert.equal(judged(["phone", "in", offer()], ["phone", "in", confirm()], ["laptop", "out", hello], ["laptop", "in", offer()]), 1);
  assert.equal(judged(["laptop", "out", hello], ["phone", "in", confirm()], ["laptop", "in", offer()]), 0, "it said hello before, and the offer is of before");
});

test("the judge counts an offer of a later time than the confirm's, and none of another key", () => {
  assert.equal(judged(["phone", "in", confirm()], ["laptop", "in", offer({ at: 21 })]), 1);
  assert.equal(judged(["phone", "in", confirm()], ["laptop", "in", offer({ at: 21, window: "w2" })]), 0);
  assert.equal(judged(["phone", "in", confirm({ state: "in_progress" })], ["laptop", "in", offer({ at: 21 })]), 0, "it was not settled");
  const own = offer({ scope: "device" });
  assert.equal(judged(["phone", "in", own], ["phone", "in", confirm()], ["laptop", "in", { ...own, at: 21 }]), 0, "each device has its own");
  assert.equal(judged(["phone", "in", own], ["phone", "in", confirm()], ["phone", "in", { ...own, at: 21 }]), 1);
});

test("the judge takes the confirms of a welcome for what they are", () => {
  const welcome = { type: "welcome", acks: [confirm(), { type: "error", id: "y", window: "w" }] };
  assert.equal(judged(["phone", "in", welcome], ["phone", "in", offer({ at: 21 })]), 1);
});

test("what the demo publishes is as the schema of the ready-made views has it, with a step for each question and stop", async () => {
  const fits = new Ajv({ strict: false }).compile(JSON.parse(await readFile(new URL("../../web/engagement.schema.json", import.meta.url), "utf8")));
  for (const [kind, { make }] of Object.entries(KINDS)) {
    const { payload, steps = 1, settle_on: settleOn, mode } = make();
    // A notice is the app's own to draw.
    if (mode === "fire_and_forget") continue;
    assert.ok(fits(payload), `${kind}: ${JSON.stringify(fits.errors)}`);
    assert.equal(payload.kind, kind);
    assert.equal(steps, (payload.questions ?? payload.stops ?? [kind]).length, kind);
    assert.equal(settleOn, kind === "banner" ? "shown" : "completed", kind);
  }
});

test("the page with everything on it", async (t) => {
  const it = await open();
  await it.publish("survey");
  await it.question("phone", 1).waitFor();

  await t.test("everything that can be pressed or filled in has a name, and is large enough", async () => {
    for (const summary of await it.page.locator("summary").all()) await summary.click();
    const pages = [it.page.mainFrame(), ...it.page.frames().filter((frame) => frame.parentFrame())];
    assert.equal(pages.length, 3);
    for (const frame of pages) {
      const controls = await frame.locator("button, a, input, select, summary, iframe, [tabindex='0']").evaluateAll((list) =>
        list
          .filter((element) => element.checkVisibility())
          .map((element) => ({
            name: (element.getAttribute("aria-label") ?? element.labels?.[0]?.textContent ?? element.title ?? "").trim() || element.textContent.trim(),
            tag: element.tagName,
            height: element.getBoundingClientRect().height,
            isOdd: element.tabIndex > 0,
          })),
      );
      // Nothing is offered to the laptop.
      assert.equal(controls.length > 0, !frame.url().includes("device=laptop"));
      assert.deepEqual(controls.filter(({ name, isOdd }) => name === "" || isOdd), []);
      const small = controls.filter(({ tag, height }) => tag !== "A" && height < TARGET_PX);
      assert.deepEqual(small, []);
    }
  });

  await t.test("the page has its landmarks, one title, and headings in order", async () => {
    for (const role of ["banner", "main", "contentinfo"]) assert.equal(await it.page.getByRole(role).count(), 1, role);
    assert.equal(await it.page.locator("html").getAttribute("lang"), "en");
    const levels = await it.page.locator("h1, h2, h3").evaluateAll((list) => list.map((element) => Number(element.tagName[1])));
    assert.equal(levels.filter((level) => level === 1).length, 1);
    levels.reduce((before, level) => (assert.ok(level <= before + 1, String(levels)), level), 0);
    for (const device of ["phone", "laptop"]) assert.ok(await it.page.getByTitle(`Shop app on the ${device}`).isVisible());
  });

  await t.test("no screen is too narrow", async () => {
    for (const width of [320, 390, 768, 1024, 1100, 1210, 1440, 1920]) {
      await it.page.setViewportSize({ width, height: 900 });
      const excess = await it.page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert.ok(excess <= 0, `at ${width} px the page is ${excess} px too wide`);
    }
  });
});

test("in a small window what is published comes before one's eyes, and so does why it waits", async () => {
  const it = await open({ viewport: { width: 390, height: 844 } });
  await it.publish("survey");
  const question = it.question("phone", 1);
  await until("its answers and its button are in the window", async () => (await areSeen(it, question.getByRole("radio"))) && areSeen(it, question.getByRole("button", { name: "Next" })));
  for (const [at, [width, height]] of [[390, 844], [360, 640], [768, 1024]].entries()) {
    await it.page.setViewportSize({ width, height });
    await it.publish("tour");
    await until(`what tour-${at + 1} waits for is seen at ${width} × ${height}`, () => areSeen(it, it.page.getByText(`tour-${at + 1} is queued behind survey-1`)));
  }
});

test("at 1280 × 800 the whole survey is answered on either device without scrolling", async () => {
  const it = await open({ viewport: { width: 1280, height: 800 } });
  for (const device of ["phone", "laptop"]) {
    await it.page.evaluate(() => scrollTo({ top: 0, behavior: "instant" }));
    await it.screen(device).locator("body").waitFor();
    if (device === "laptop") await it.page.locator("#device-laptop .asleep").click();
    await it.publish("survey");
    for (const number of [1, 2, 3]) {
      const question = it.question(device, number);
      await question.waitFor();
      await until(`question ${number} is whole on the ${device}`, () => areSeen(it, question.locator("h2, input, textarea, button")));
      if (number < 3) await press(question.getByRole("radio").nth(2));
      await press(question.getByRole("button", { name: /Next|Send/ }));
    }
    assert.equal(await it.page.evaluate(() => scrollY), 0);
  }
});

/** Whether all of these are inside the window, below the bar at its top; and inside of their frame, if they are in one. */
async function areSeen({ page }, locator) {
  const { height, width } = page.viewportSize();
  const top = await page.locator(".top").evaluate((bar) => bar.getBoundingClientRect().bottom);
  const boxes = await Promise.all((await locator.all()).map(async (one) => ({ box: await one.boundingBox(), isInFrame: await one.evaluate(isInWindow) })));
  return boxes.length > 0 && boxes.every(({ box, isInFrame }) => isInFrame && box && box.x >= 0 && box.y >= top && box.x + box.width <= width && box.y + box.height <= height);
}

/** Runs in the page: whether it is inside of the window, and of all that would scroll. */
function isInWindow(element) {
  const { top, bottom, left, right } = element.getBoundingClientRect();
  for (let up = element.parentElement; up; up = up.parentElement) {
    const around = up.getBoundingClientRect();
    if (getComputedStyle(up).overflowY !== "visible" && (top < around.top - 1 || bottom > around.bottom + 1)) return false;
  }
  return top >= 0 && left >= 0 && bottom <= innerHeight && right <= innerWidth;
}

test("no label and no button is cut off, however narrow the page", async () => {
  const it = await open();
  await it.publish("survey");
  await it.ends("survey-1", "shown phone");
  for (const summary of await it.page.locator("summary").all()) await summary.click();
  for (const width of [360, 390, 430, 600, 700, 768, 860, 900, 1024, 1100, 1210, 1280, 1366, 1440, 1920]) {
    await it.page.setViewportSize({ width, height: 800 });
    assert.deepEqual(await it.page.evaluate(cutOff), [], `at ${width} px`);
  }
});

/** Runs in the page: what has more text than room, or is beyond an edge. */
function cutOff() {
  const found = [];
  for (const element of document.querySelectorAll("button, .caption, .caption *, .pill, .node *, .kind *, .top *, .stop *")) {
    if (!element.checkVisibility() || element.closest(".unseen, svg, .asleep") || (element.closest("#restart span") && innerWidth <= 560)) continue;
    const { left, right, width } = element.getBoundingClientRect();
    const button = element.closest("button")?.getBoundingClientRect() ?? { left: 0, right: innerWidth };
    const isOut = !element.closest(".line-frame") && (left < button.left - 1 || right > button.right + 1);
    if (isOut || element.scrollWidth > Math.ceil(width) + 1) found.push(`${element.className || element.tagName}: ${element.textContent.trim()}`);
  }
  return found;
}

test("what became of it has no empty place, however it ended", async () => {
  const it = await open();
  await it.fill({ Kind: "Survey", ID: "late", "Time to live": "1s" });
  await it.ends("late", "expired");
  await it.publish("banner");
  await it.ends("banner-1", "completed phone");
  const places = await it.page.locator(".stop > :not(i)").allTextContents();
  assert.ok(places.length > 15);
  assert.deepEqual(places.filter((text) => text.trim() === ""), []);
});

test("with the keyboard alone one can publish, answer, and look at the other device", async () => {
  const it = await open();
  const focused = () => it.page.evaluate(() => document.activeElement.id || document.activeElement.textContent.trim());
  await it.page.keyboard.press("Tab");
  assert.equal(await focused(), "Skip to publishing");
  await it.page.keyboard.press("Enter");
  assert.equal(await focused(), "publish");
  await it.page.keyboard.press("Tab");
  const ring = await it.page.evaluate(() => getComputedStyle(document.activeElement).outlineStyle);
  assert.equal(ring, "solid", "the focus is seen");
  await it.page.keyboard.press("Enter");
  const rating = it.question("phone", 1).getByRole("radio").first();
  await rating.waitFor();
  const hasFocus = async (target) => (await target.count()) > 0 && target.evaluate((element) => element === element.getRootNode().activeElement);
  await tabTo(it, () => hasFocus(rating));
  await it.page.keyboard.press("Space");
  await it.page.keyboard.press("Enter");
  await it.question("phone", 2).waitFor();
  await tabTo(it, () => hasFocus(it.button("laptop", "look")));
  await it.page.keyboard.press("Enter");
  await it.question("laptop", 2).waitFor();
});

/** Presses Tab until it is there. */
async function tabTo({ page }, isThere) {
  for (let pressed = 0; pressed < 60; pressed += 1) {
    if (await isThere()) return;
    await page.keyboard.press("Tab");
  }
  assert.fail("the keyboard doesn't get there");
}

test("what happens is said to those who listen", async () => {
  const it = await open();
  const said = (text) => until(`“${text}” is said`, async () => (await it.page.locator("#announcer").textContent()).includes(text));
  await it.button("laptop", "look").click();
  await said("Ann switched to the laptop");
  await it.button("phone", "network").click();
  await said("The phone is offline");
  await it.button("phone", "network").getByText("Go online").waitFor();
  await it.button("phone", "network").click();
  await said("The phone is online");
  await it.publish("survey");
  await said("Done: Publish a survey");
  for (const region of ["#announcer", "#answers", "#cluster-note", "#kept-count"]) {
    const isLive = await it.page.locator(region).evaluate((element) => element.getAttribute("aria-live") === "polite" || element.getAttribute("role") === "status");
    assert.ok(isLive, region);
  }
});

for (const colorScheme of ["light", "dark"]) {
  test(`every text can be read against its ground, ${colorScheme}`, async () => {
    const it = await open({ colorScheme, reducedMotion: "reduce" });
    await it.publish("survey");
    await it.reply("phone", 1);
    await it.ends("survey-1", "step 1 phone");
    await it.publish("banner");
    await it.screen("phone").getByRole("region", { name: "Free shipping this weekend" }).waitFor();
    // In the colours of the shop.
    assert.deepEqual(await barriers(it.page.frames().find((frame) => frame.url().includes("device=phone")), ["color-contrast"]), []);
    for (const summary of await it.page.locator("summary").all()) await summary.click();
    const frames = [it.page.mainFrame(), it.page.frames().find((frame) => frame.url().includes("device=phone"))];
    for (const frame of frames) {
      const { found, judged } = await frame.evaluate(faint, CONTRAST);
      assert.deepEqual(found, []);
      assert.ok(judged > 8, `only ${judged} texts were judged`);
    }
    await it.page.locator("details").evaluateAll((all) => all.forEach((details) => (details.open = false)));
    await it.button("laptop", "look").click();
    await it.question("laptop", 2).waitFor();
    await it.page.evaluate(() => scrollTo(0, 0));
    await shot(it.page, `demo-${colorScheme}`, { fullPage: true });
    await it.page.setViewportSize({ width: 390, height: 844 });
    await it.page.evaluate(() => scrollTo(0, 0));
    await shot(it.page, `demo-narrow-${colorScheme}`, { fullPage: true });
  });
}

/** Runs in the page: the texts that stand out too little. A ground with a picture is not judged. */
function faint(least) {
  const context = Object.assign(document.createElement("canvas"), { width: 1, height: 1 }).getContext("2d", { willReadFrequently: true });
  const paint = (ground, colors) => {
    context.fillStyle = ground;
    context.fillRect(0, 0, 1, 1);
    for (const color of colors) {
      context.fillStyle = color;
      context.fillRect(0, 0, 1, 1);
    }
    return context.getImageData(0, 0, 1, 1).data;
  };
  const light = ([r, g, b]) => {
    const [x, y, z] = [r, g, b].map((value) => (value / 255 <= 0.03928 ? value / 255 / 12.92 : ((value / 255 + 0.055) / 1.055) ** 2.4));
    return 0.2126 * x + 0.7152 * y + 0.0722 * z;
  };
  const found = [];
  let judged = 0;
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    const text = walker.currentNode.textContent.trim();
    const isOut = element.closest(".unseen, .skip, :disabled, [inert], [aria-hidden='true']");
    if (text === "" || isOut || !element.checkVisibility({ opacityProperty: true, visibilityProperty: true })) continue;
    const grounds = [];
    let onPicture = false;
    for (let up = element; up; up = up.parentElement) {
      const style = getComputedStyle(up);
      grounds.unshift(style.backgroundColor);
      if (style.backgroundImage !== "none" && style.backgroundColor.startsWith("rgba(0, 0, 0, 0")) onPicture = true;
      if (up.classList.contains("node") || up.classList.contains("caption")) break;
    }
    if (onPicture) continue;
    const ground = light(paint("white", grounds));
    const ink = light(paint("white", [...grounds, getComputedStyle(element).color]));
    const contrast = (Math.max(ground, ink) + 0.05) / (Math.min(ground, ink) + 0.05);
    judged += 1;
    if (contrast < least) found.push(`${text.slice(0, 40)}: ${contrast.toFixed(2)} (${element.className || element.tagName})`);
  }
  return { found, judged };
}

test("nothing moves for who wants nothing to move", async () => {
  const it = await open({ reducedMotion: "reduce" });
  await it.publish("survey");
  await it.reply("phone", 1);
  await it.question("phone", 2).waitFor();
  await until("it stands still", async () => (await it.page.evaluate(() => document.getAnimations().filter((animation) => animation.playState === "running").length)) === 0);
  assert.equal(await it.page.locator("#wires .dot").count(), 0);
});

test("a page whose demo has ended says so", async () => {
  const it = await open();
  await demo.end();
  await it.page.getByRole("alert").getByText("The demo has ended").waitFor();
});
