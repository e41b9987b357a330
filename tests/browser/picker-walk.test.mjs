// The picker records the author's walk through an app, and the console derives a tour that is right for another user.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, link, openConsole, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { addToWalk, pickInApp, point, startPicking, toolbar } from "./lib/picker.mjs";
import { token } from "./lib/tokens.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

let browser;
let node;
let origin;
/** The page of the latest user, at every path. */
let html;
const site = createServer((_, response) => response.setHeader("content-type", "text/html").end(html));
before(async () => {
  await once(site.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${site.address().port}`;
  [browser, node] = await Promise.all([openBrowser(), startNode({ origins: [origin] })]);
});
after(async () => {
  await Promise.all([browser.close(), node.remove()]);
  site.close();
});

/** Runs in the page. The app has no `nav` element, and `isSinglePage` decides whether its links load a page. */
function runApp({ jobs, isSinglePage }) {
  const links = (names) => Object.entries(names).map(([name, href]) => `<a href="${href}">${name}</a>`).join(" ");
  const title = (job) => job[0].toUpperCase() + job.slice(1);
  function content([section, name]) {
    if (section === "jobs" && !name) {
      const rows = jobs.map((job) => `<div><a class=job href=/jobs/${job}>${title(job)}</a></div>`);
      return `<input id=search aria-label=Search> <button id=sort>Sort</button><div>${rows.join("")}</div>`;
    }
    if (section === "jobs" && jobs.includes(name)) {
      return `<h1>${title(name)}</h1><div>${links({ Overview: `/jobs/${name}`, Runs: `/jobs/${name}/runs` })}</div>
        <button id=more>More</button> <button id=start>Start</button><div id=menu></div>`;
    }
    if (section === "settings" && !location.search) {
      return `<div>${links({ General: "/settings/general", Team: "/settings/team" })}</div>
        ${name === "team" ? "<button id=invite>Invite</button>" : "<a id=billing href=?tab=billing>Billing</a>"}`;
    }
    if (section === "settings") return "<button id=pay>Pay</button>";
    return section === "home" ? "<div contenteditable></div><div contenteditable></div>" : "<h1>Not found</h1>";
  }
  function draw() {
    if (location.pathname === "/settings") history.replaceState(null, "", "/settings/general");
    document.querySelector("#app").innerHTML = `<div>${links({ Home: "/home", Jobs: "/jobs", Settings: "/settings" })}</div>
      <div style="margin: 40px">${content(location.pathname.split("/").slice(1))}</div>`;
  }
  addEventListener("popstate", draw);
  addEventListener("click", (event) => {
    const { id, href } = event.target;
    if (id === "sort") draw();
    if (id === "more") window.menu.innerHTML = window.menu.innerHTML ? "" : "<button id=share>Share</button>";
    if (!href || !isSinglePage) return;
    event.preventDefault();
    history.pushState(null, "", href);
    draw();
  });
  draw();
}

async function openApp(t, user, path, options) {
  const page = await browser.newPage({ reducedMotion: "reduce", viewport: options.viewport });
  page.setDefaultTimeout(DEADLINE_MS);
  const errors = complaints(page);
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  html = `<!doctype html><html lang=en><title>App</title><style>[contenteditable] { height: 30px }</style>
    <div id=app></div><script>(${runApp})(${JSON.stringify(options)})</script>
    <script src="${node.url}/engage-ui.js" data-token="${token(user)}"></script>`;
  await page.goto(origin + path);
  return page;
}

const JOBS = ["churn", "sales", "stock"];

/** Starts the picker through the API, in browsing mode. */
async function startWalk(t, user, path, options) {
  const page = await openApp(t, user, path, { jobs: JOBS, ...options });
  await node.api.call("POST", `/v1/users/${user}/picker`);
  await button(toolbar(page), "Browse").click();
  return page;
}

async function follow(page, name, address) {
  await link(page, name).click();
  await page.waitForURL(address);
  await toolbar(page).getByRole("button", { name: "Browse", pressed: true }).waitFor();
}

async function stopsOf(user) {
  const { stops } = await until("the picker completes", async () => (await node.api.call("GET", `/v1/users/${user}/picker`)).body.data);
  return stops.map(({ target, where, advance, isAdded }) => [target, where, advance, isAdded && "added"].filter(Boolean).join(" "));
}

const recording = (page) => page.evaluate(() => localStorage.getItem("engage:walk"));

for (const isSinglePage of [false, true]) {
  const kind = isSinglePage ? "with a router" : "with page loads";

  test(`${kind}, one walk gives a tour that is right for a user with other records`, async (t) => {
    const [ann, bob] = ["ann", "bob"].map((name) => `${name}-${isSinglePage}`);
    const editor = await openConsole(t, browser, node, { path: "/new?template=tour", reducedMotion: "reduce" });
    const stopAt = (number) => editor.getByRole("group", { name: `stop ${number}`, exact: true });
    await stopAt(2).locator("summary").first().click();
    const dialog = await startPicking(stopAt(2), ann);
    const app = await openApp(t, ann, "/jobs", { jobs: JOBS, isSinglePage });
    await addToWalk(field(app, "Search"));
    await button(app, "Sort").click();
    await follow(app, "Sales", /sales/);
    await addToWalk(button(app, "More"));
    await button(app, "More").click();
    await addToWalk(button(app, "Share"));
    await follow(app, "Settings", /general/);
    await follow(app, "Team", /team/);
    await expectText(toolbar(app), "3 picked");
    await pickInApp(button(app, "Invite"));
    assert.deepEqual(await stopsOf(ann), [
      "#search /jobs",
      ".job /jobs click added",
      "#more /jobs/* click",
      "#share /jobs/*",
      "#invite /settings/team",
    ]);
    assert.equal(await recording(app), null);

    await expectText(dialog, "Added, because you clicked it on the way");
    await expectText(dialog, "Invite #invite on /settings/team");
    await checkPage(editor, "picker-walk");
    for (const number of [4, 5, 6]) await field(dialog, `Title of stop ${number}`).fill(`Stop ${number}`);
    await button(dialog, "Use elements").click();
    await expectText(stopAt(3), "3. Continue here");
    await expectText(stopAt(5), "5. Stop 5");
    await link(editor, "Review").click();
    await button(editor, "Launch").click();
    await region(editor, "Funnel").waitFor();
    const [{ id }] = (await node.api.call("GET", "/v1/campaigns")).body.campaigns;
    t.after(() => node.api.call("DELETE", `/v1/campaigns/${id}`));

    const page = await openApp(t, bob, "/home", { jobs: ["weather"], isSinglePage, viewport: { width: 600, height: 700 } });
    const next = button(page.locator("engage-view"), "Next");
    await next.click();
    for (const [selector, isClicked] of [["#search"], [".job", true], ["#more", true], ["#share"], ["#invite"]]) {
      const element = page.locator(selector);
      await until(`the ring is around ${selector}`, async () => {
        const [ring, box] = [await page.locator("engage-view .ring:visible").boundingBox(), await element.boundingBox()];
        return ring && Math.abs(ring.x + 6 - box.x) < 1 && Math.abs(ring.y + 6 - box.y) < 1;
      });
      await (isClicked ? element : next).click();
    }
    await page.getByRole("heading", { name: "You are all set" }).waitFor();
  });

  test(`${kind}, detours and clicks that reveal nothing get no stop`, async (t) => {
    const user = `cy-${isSinglePage}`;
    const app = await startWalk(t, user, "/jobs/sales", { isSinglePage });
    await addToWalk(button(app, "More"));
    for (const _ of ["open", "close"]) await button(app, "More").click();
    await addToWalk(button(app, "Start"));
    await follow(app, "Jobs", /jobs$/);
    await follow(app, "Churn", /churn/);
    await app.goBack();
    await toolbar(app).waitFor();
    await button(app, "Sort").click();
    await addToWalk(field(app, "Search"));
    await button(app, "Sort").click();
    await app.goto(`${origin}/jobs/stock`);
    await pickInApp(button(app, "Start"));
    assert.deepEqual(await stopsOf(user), ["#more /jobs/*", "#start /jobs/*", "#search /jobs", "#start /jobs/*"]);
  });

  test(`${kind}, a link with a query and a key that opens a menu get a stop`, async (t) => {
    const user = `dee-${isSinglePage}`;
    const app = await startWalk(t, user, "/settings/general", { isSinglePage });
    await follow(app, "Billing", /billing/);
    await addToWalk(button(app, "Pay"));
    await follow(app, "Jobs", /jobs$/);
    await follow(app, "Sales", /sales/);
    await button(app, "More").press("Enter");
    await pickInApp(button(app, "Share"));
    assert.deepEqual(await stopsOf(user), [
      "#billing /settings/general click added",
      "#pay /settings/general",
      ".job /jobs click added",
      "#more /jobs/* click added",
      "#share /jobs/*",
    ]);
  });
}

test("the only record of a list does not stay in an address", async (t) => {
  const app = await startWalk(t, "eve", "/jobs", { jobs: ["sales"] });
  await follow(app, "Sales", /sales/);
  await pickInApp(button(app, "Start"));
  assert.equal((await stopsOf("eve")).at(-1), "#start /jobs/*");
});

test("the recording has no typed text, and a withdrawn picker removes it", async (t) => {
  const app = await startWalk(t, "fay", "/home?find=secret", {});
  const editor = app.locator("[contenteditable]").last();
  await editor.pressSequentially("My secret note");
  await editor.click();
  await addToWalk(editor);
  assert.doesNotMatch(await recording(app), /secret/);
  await node.api.call("DELETE", "/v1/users/fay/picker");
  await until("the recording is removed", async () => (await recording(app)) === null);
});

test("Escape keeps earlier picks, and a full walk can still be finished", async (t) => {
  const app = await startWalk(t, "gus", "/jobs", {});
  for (let count = 0; count < 20; count++) {
    await app.keyboard.press("Alt+p");
    await point(button(app, "Sort"));
    await app.keyboard.press("Shift+Enter");
  }
  await addToWalk(field(app, "Search"));
  await expectText(toolbar(app), "The walk is too long");
  await app.keyboard.press("Escape");
  await button(toolbar(app), "Finish").click();
  assert.deepEqual(await stopsOf("gus"), Array(20).fill("#sort /jobs"));
});
