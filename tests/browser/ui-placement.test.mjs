// Views keep out of the app's way: its lists, its dialogs without ARIA attributes, and its full-height layouts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { heading, press, sees, setUpViews } from "./lib/ui-live.mjs";
import { until } from "./lib/wait.mjs";

const SURVEY = { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] };
const DIM = "position: fixed; inset: 0; background: #0008";

const live = setUpViews();

const boxOf = (page, selector) => page.locator(selector).boundingBox();

const isClickable = (page, selector) =>
  page.locator(selector).evaluateAll((elements) =>
    elements.every((element) => {
      const { x, y, width, height } = element.getBoundingClientRect();
      return document.elementFromPoint(x + width / 2, y + height / 2) === element;
    }),
  );

const OPTIONS = "<p>Hour</p><p>Day</p><p>Week</p><p>Month</p>";
const LISTS = {
  "with ARIA attributes": `<button id="range" aria-controls="list" aria-expanded="false">Range</button><div id="list" class="flow" hidden>${OPTIONS}</div>`,
  "beside the target": `<button id="range">Range</button><div id="list" hidden>${OPTIONS}</div>`,
  "inside the target": `<div id="range">Range<div id="list" hidden>${OPTIONS}</div></div>`,
};

for (const [name, html] of Object.entries(LISTS)) {
  test(`a card leaves a list free that opens ${name}`, async () => {
    await live.put({ kind: "tour", stops: [{ target: "#range", title: "Choose a range" }] });
    const css = "body { margin: 8px 400px } #range { width: 100px } #list:not(.flow) { position: absolute } #list { width: 120px; background: #eee }";
    const script = `range.onclick = () => { list.hidden = false; range.ariaExpanded &&= "true"; };`;
    const page = await live.open({ html, css, script });
    await sees(page, "Choose a range");
    await page.locator("#range").click();
    await until("every option can be clicked", () => isClickable(page, "#list p"));
    await press(page, "next");
  });
}

test("a card leaves the menu around its target free", async () => {
  await live.put({ kind: "tour", stops: [{ target: "li", title: "Start here" }] });
  const page = await live.open({ html: "<nav><ul><li>Pages</li><li>Users</li><li>Reports</li></ul></nav>", css: "nav { width: 200px }" });
  await sees(page, "Start here");
  assert.ok(await isClickable(page, "nav li"));
});

test("a card takes its side, finds its target by label, and says what to click", async () => {
  const stops = [{ title: "Welcome" }, { target: "nav button", label: { de: "Berichte", en: "reports" }, side: "left", title: "Reports", advance: "click" }];
  await live.put({ kind: "tour", stops });
  const html = `<nav><button>Pages</button><button id="reports">Reports <b>12</b></button></nav>`;
  const page = await live.open({ html, css: "nav { margin: 200px 0 0 600px }" });
  await press(page, "next");
  await page.getByText("Click the highlighted element to continue.", { exact: true }).waitFor();
  const [card, back, target] = await Promise.all(["engage-view .card", "engage-view [name=back]", "#reports"].map((one) => boxOf(page, one)));
  assert.equal(Math.round(target.x - card.x - card.width), 14);
  assert.ok(back.x + back.width < card.x + card.width / 2, "Back is not in the place of Next");
  await page.locator("#reports").click();
  await live.reaches({ state: "completed" });
});

const DIALOGS = {
  "inside its backdrop": [`<div id="dim" hidden><div id="box"><button id="save">Save</button></div></div>`, `#dim { ${DIM} }`],
  "beside its backdrop": [
    `<div id="dim" hidden><div id="shade"></div><div id="box"><button id="save">Save</button></div></div>`,
    "#shade { position: fixed; inset: 0; background: #000; opacity: .5 }",
  ],
  "in a fixed container": [
    `<div id="dim" hidden><div id="shade"></div><div id="box"><button id="save">Save</button></div></div>`,
    "#dim { position: fixed; inset: 0 } #shade { position: absolute; inset: 0; background: #0008 }",
  ],
  "whose backdrop is stretched over the page": [
    `<div id="dim" hidden><div id="shade"></div><div id="box"><button id="save">Save</button></div></div>`,
    "#shade { position: absolute; inset: 0; z-index: 1040; background: #0008 } #box { z-index: 1050 }",
  ],
  "whose button is a div": [`<div id="dim" hidden><div id="box"><div id="save">Save</div></div></div>`, `#dim { ${DIM} } #save { cursor: pointer }`],
};

for (const [name, [dialog, css]] of Object.entries(DIALOGS)) {
  const options = {
    html: `<main><button id="add">Add</button>${dialog}</main>`,
    css: `${css} #box { position: fixed; inset: 120px 60px; background: #fff } #save { position: absolute; right: 16px; bottom: 16px }`,
    script: "add.onclick = () => (dim.hidden = false); save.onclick = () => (dim.hidden = true);",
  };

  test(`a survey hides for a plain dialog ${name}, and returns with its input`, async () => {
    await live.put(SURVEY);
    const page = await live.open(options);
    await page.getByRole("textbox").fill("Because");
    await page.locator("#add").click();
    await heading(page, "Why?").waitFor({ state: "hidden" });
    await page.locator("#save").click();
    await sees(page, "Why?");
    assert.equal(await page.getByRole("textbox").inputValue(), "Because");
  });

  test(`a tour and a requested survey appear in a plain dialog ${name}`, async () => {
    await live.put({ kind: "tour", stops: [{ target: "#add", title: "Add one", advance: "click" }, { target: "#save", title: "Save it" }, { title: "Fill it in" }] });
    await live.put(SURVEY, { name: "feedback", on_request: "once", automatic: false });
    const page = await live.open(options);
    await sees(page, "Add one");
    await page.locator("#add").click();
    await sees(page, "Save it");
    assert.equal(await page.locator("engage-view [name=back]").count(), 0, "the previous target is behind the dialog");
    await press(page, "next");
    await sees(page, "Fill it in");
    await press(page, "next");
    await page.evaluate((id) => engage.request(id), live.idOf("feedback"));
    await page.getByRole("textbox").click();
    assert.ok(await page.locator("#box").isVisible());
  });
}

for (const [name, css] of Object.entries({ wallpaper: `#tint { ${DIM}; z-index: -1 }`, "app shell": `main { ${DIM} }` })) {
  test(`a translucent ${name} is no dialog`, async () => {
    await live.put(SURVEY);
    await sees(await live.open({ html: `<div id="tint"></div><main><h1>App</h1><button>Add</button></main>`, css }), "Why?");
  });
}

const LAYERS = {
  "a tinted picture": [`<div id="layer"></div><a id="above" href="#">Start</a>`, `#layer { ${DIM}; position: absolute }`],
  "a raised tint over one section": [
    `<div id="layer"><a href="#">Start</a></div>`,
    `#layer { ${DIM}; position: absolute; z-index: 1000 } main { height: 300vh }`,
  ],
  "a layer over clickable rows": [`<div id="row">Invoice</div><div id="layer">Please wait</div>`, `#layer { ${DIM} } #row { cursor: pointer }`],
  "a layer without controls": [`<div id="layer">Please wait</div>`, `#layer { ${DIM} }`],
  "a layer with unusable controls": [
    `<div id="layer" tabindex="-1"><button disabled>Pay</button><button hidden>Cancel</button></div>`,
    `#layer { ${DIM} }`,
  ],
};

for (const [name, [layer, css]] of Object.entries(LAYERS)) {
  test(`${name} is no dialog`, async () => {
    await live.put(SURVEY);
    const html = `<main><h1>App</h1><button>Add</button></main>${layer}`;
    await sees(await live.open({ html, css: `${css} #above { position: relative }` }), "Why?");
  });
}

test("a view hides for a drawer that has only a frame, and returns once the drawer has no control", async () => {
  await live.put(SURVEY);
  const html = `<main><h1>App</h1></main><div id="dim" hidden></div><iframe id="drawer" hidden></iframe>`;
  const page = await live.open({ html, css: `#dim { ${DIM} } #drawer { position: fixed; top: 0; left: 0 }` });
  await sees(page, "Why?");
  await page.evaluate(() => {
    dim.hidden = drawer.hidden = false;
  });
  await heading(page, "Why?").waitFor({ state: "hidden" });
  await page.evaluate(() => drawer.remove());
  await sees(page, "Why?");
});

test("a requested tour opens over a layer that looks like a dialog", async () => {
  await live.put({ kind: "tour", stops: [{ title: "Welcome" }] }, { on_request: "once", automatic: false });
  const page = await live.open({ html: `<h1>App</h1><div id="dim"><button>Play</button></div>`, css: `#dim { ${DIM} }` });
  await page.evaluate((id) => engage.request(id), live.idOf());
  await sees(page, "Welcome");
});

test("a banner with push fires no resize for a tall layer that the app opens later", async () => {
  const css = "#list { position: fixed; top: 0; height: 90vh; width: 200px; background: #eee }";
  const page = await live.open({ html: `<h1>App</h1><div id="list" hidden>Countries</div>`, css });
  await live.put({ kind: "banner", title: "Maintenance", push: true });
  await live.reaches({ state: "completed" });
  await page.evaluate(() => {
    window.resizes = 0;
    addEventListener("resize", () => window.resizes++);
    list.hidden = false;
  });
  await until("the list has moved below the banner", async () => (await boxOf(page, "#list")).y > 0);
  assert.equal(await page.evaluate(() => window.resizes), 0);
});

test("an app that lays itself out by script follows a banner with push", async () => {
  const css = "#shell { position: absolute; inset: 0; overflow: hidden } #bar { position: absolute; height: 24px }";
  const script = `(onresize = () => (bar.style.top = shell.offsetHeight - 24 + "px"))();`;
  const page = await live.open({ html: `<div id="shell">Menu<div id="bar">Status</div></div>`, css, script });
  const gap = () => page.evaluate(() => innerHeight - bar.getBoundingClientRect().bottom);
  await live.put({ kind: "banner", title: "Maintenance", push: true });
  await live.reaches({ state: "completed" });
  assert.equal(await gap(), 0);
  await press(page, "close");
  assert.equal(await gap(), 0);
});

for (const width of [1280, 390]) {
  test(`a checklist takes its side at ${width} px`, async () => {
    const checklist = { kind: "engage.checklist", title: "Start", items: [{ id: "a", text: "A" }] };
    await live.put({ ...checklist, side: "right" });
    const page = await live.open({ viewport: { width, height: 720 } });
    await press(page, "toggle");
    const { x, width: own } = await boxOf(page, "engage-view .collapsed");
    assert.ok(x > width / 2 && x + own < width, `${x}`);
    await live.put({ ...checklist, side: "left", lang: "ar" });
    await until("it moves to the left", async () => (await boxOf(page, "engage-view .collapsed")).x <= 20);
  });
}

const FORM = `<input id="path" aria-label="Path"><p><button>Cancel</button> <button>Save</button></p>`;
const BOX = "position: fixed; inset: 0; margin: auto; width: 300px; height: 100px; background: #fff";
const FORM_DIALOGS = {
  "a native dialog": { html: `<dialog id="box">${FORM}</dialog>`, script: "box.showModal()" },
  "a dialog beside its backdrop": { html: `<div id="dim"></div><div id="box">${FORM}</div>`, css: `#dim { ${DIM} } #box { ${BOX} }` },
  "a dialog that fills a phone": {
    html: `<div id="box" role="dialog" aria-modal="true">${FORM}</div>`,
    css: "#box { position: fixed; inset: 0; background: #fff } #box p { position: absolute; bottom: 40px; left: 40px }",
    viewport: { width: 375, height: 667 },
  },
};

for (const [name, { html, ...options }] of Object.entries(FORM_DIALOGS)) {
  test(`a card without its target leaves the controls of ${name} free`, async () => {
    const stops = [{ target: "#path", title: "Type a path" }, { target: "#run", title: "Then run" }];
    await live.put({ kind: "tour", if_missing: "show", stops });
    const page = await live.open({ html: `<button id="run">Run</button>${html}`, ...options });
    await press(page, "next");
    await sees(page, "Then run");
    assert.ok(await isClickable(page, "#path, #box > p > button"));
  });
}

const CHECKLIST = { kind: "engage.checklist", title: "Get started", items: [{ id: "invite", text: "Invite" }] };
const PHONE = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };
const NPS = { kind: "survey", questions: [{ id: "nps", type: "rating", score: "nps", title: "Recommend us?" }] };

/** Whether every view is wholly on the screen. */
const fitsScreen = (page) =>
  page.locator("engage-view .panel").evaluateAll((panels) =>
    panels.every((panel) => {
      const { left, top, right, bottom } = panel.getBoundingClientRect();
      const { offsetLeft, offsetTop, width, height } = visualViewport;
      return left > offsetLeft - 1 && top > offsetTop - 1 && right < offsetLeft + width + 1 && bottom < offsetTop + height + 1;
    }),
  );

for (const [name, payload] of Object.entries({
  survey: NPS,
  modal: { kind: "modal", title: "News" },
  banner: { kind: "banner", title: "News" },
  checklist: CHECKLIST,
  tour: { kind: "tour", stops: [{ title: "Welcome" }] },
})) {
  test(`a ${name} stays on a phone's screen while the page widens and the user pans`, async () => {
    await live.put(payload);
    const page = await live.open({ html: `<div id="wide">Table</div>`, css: "#wide { height: 3000px }", ...PHONE });
    await page.locator("engage-view .panel").waitFor();
    await page.evaluate(() => (wide.style.width = "900px"));
    await page.waitForFunction(() => innerWidth > 900);
    await until("the view fits the screen", () => fitsScreen(page));
    await page.evaluate(() => wide.scrollIntoView({ block: "end", inline: "end" }));
    await page.waitForFunction(() => visualViewport.offsetLeft > 400 && visualViewport.offsetTop > 400);
    await until("the view has followed", () => fitsScreen(page));
  });
}

for (const kind of ["toast", "banner", "modal"]) {
  test(`a ${kind} opens on the screen of a wide right-to-left page`, async () => {
    const page = await live.open({ html: `<div id="wide">Table</div>`, css: "html { direction: rtl } #wide { width: 900px; height: 3000px }", ...PHONE });
    await page.waitForFunction(() => innerWidth > 900);
    await live.put({ kind, title: "News" });
    await sees(page, "News");
    await until("the view fits the screen", () => fitsScreen(page));
  });
}

const LONG = "top: 40px; left: 30px; width: 300px; height: calc(100vh - 80px); margin: 0; background: #eee";
const OPENER = `<button id="file">File</button>`;
const TOGGLE = `file.onclick = () => { menu.hidden = !menu.hidden; file.ariaExpanded &&= !menu.hidden; };`;
const HOVER = `if (file.matches(".portal")) {
  file.onpointerenter = () => { menu.hidden = false; };
  menu.onpointerleave = () => { menu.hidden = true; };
}`;

async function openWithChecklist(html, css) {
  await live.put(CHECKLIST);
  const page = await live.open({ html, css, script: TOGGLE + HOVER });
  await sees(page, CHECKLIST.title);
  return page;
}

/** Lets the views check the page, and returns whether the checklist is visible then. */
async function showsChecklist(page) {
  await page.evaluate(() => dispatchEvent(new PopStateEvent("popstate")));
  return heading(page, CHECKLIST.title).isVisible();
}

for (const [name, html] of Object.entries({
  "a role": `${OPENER}<ul id="menu" role="menu" hidden></ul>`,
  "an expanded button": `<button id="file" aria-expanded="false">File</button><ul id="menu" hidden></ul>`,
})) {
  test(`a checklist hides while it would cover a menu with ${name}`, async () => {
    const page = await openWithChecklist(html, `#menu { position: absolute; ${LONG} }`);
    await page.locator("#file").click();
    assert.equal(await showsChecklist(page), false);
    await page.locator("#menu").click();
    assert.equal(await showsChecklist(page), false);
    await page.locator("#file").click();
    assert.equal(await showsChecklist(page), true);
    await page.keyboard.press("Enter");
    assert.equal(await showsChecklist(page), false);
    // Something that outlasts a press outside it is no menu.
    await page.mouse.click(900, 300);
    assert.equal(await showsChecklist(page), true);
  });
}

for (const [name, html, css] of [
  ["a menu elsewhere", `${OPENER}<ul id="menu" role="menu" hidden></ul>`, `#menu { position: absolute; ${LONG}; left: 600px }`],
  ["a permanent sidebar", `${OPENER}<ul role="menu"></ul><p id="menu"></p>`, `ul { position: fixed; ${LONG} }`],
  ["a list in the page's flow", `${OPENER}<ul id="menu" role="listbox" hidden></ul>`, `#menu { ${LONG} }`],
  ["a section of a sidebar", `<nav>${OPENER}<ul id="menu" role="menu" hidden></ul></nav>`, `nav { position: fixed } #menu { ${LONG} }`],
]) {
  test(`a checklist stays for ${name}`, async () => {
    const page = await openWithChecklist(html, css);
    await page.locator("#file").click();
    assert.equal(await showsChecklist(page), true);
  });
}

const LINK = `<a href="/new">New</a>`;
const ON_HOVER = `li { width: 80px } #menu { display: none; position: absolute; ${LONG}; top: 30px } li:hover #menu { display: block }`;
const PORTAL = `<button id="file" class="portal">File</button>`;

for (const [name, html, css] of [
  ["by CSS alone", `<li>${OPENER}<div id="menu">${LINK}</div></li>`, ON_HOVER],
  ["in a portal", `${PORTAL}<ul id="menu" role="menu" hidden></ul>`, `#menu { position: absolute; ${LONG} }`],
]) {
  test(`a checklist hides while it would cover a menu that opens on hover ${name}`, async () => {
    const page = await openWithChecklist(html, css);
    await page.locator("#file").hover();
    await heading(page, CHECKLIST.title).waitFor({ state: "hidden" });
    await page.mouse.move(100, page.viewportSize().height - 100);
    assert.equal(await showsChecklist(page), false);
    await page.mouse.move(900, 300);
    assert.equal(await showsChecklist(page), true);
  });
}

test("a checklist stays hidden after a press on the opener of a hover menu", async () => {
  const page = await openWithChecklist(`<li>${OPENER}<div id="menu">${LINK}</div></li>`, ON_HOVER);
  await page.locator("#file").hover();
  assert.equal(await showsChecklist(page), false);
  await page.mouse.down();
  assert.equal(await showsChecklist(page), false);
});

for (const [name, html, css] of [
  ["a tooltip", `<li>${OPENER}<div id="menu">Opens a file</div></li>`, ON_HOVER],
  ["a tooltip with a link", `<li>${OPENER}<div id="menu" role="tooltip">${LINK}</div></li>`, ON_HOVER],
  ["a header beside positioned content", `<div>${OPENER}<main>${LINK}</main></div>`, `main { position: absolute; ${LONG} }`],
  ["a card that reveals its buttons", `<li>${OPENER}<div id="menu">${LINK}</div></li>`, `${ON_HOVER} li { width: 400px; height: 100vh }`],
  ["a link while a dialog appears", `${PORTAL}<div id="menu" role="dialog" hidden>${LINK}</div>`, `#menu { position: fixed; ${LONG} }`],
]) {
  test(`a checklist stays while the pointer is on ${name}`, async () => {
    const page = await openWithChecklist(html, css);
    await page.locator("#file").hover();
    assert.ok(await page.locator("#menu, main").isVisible());
    assert.equal(await showsChecklist(page), true);
  });
}
