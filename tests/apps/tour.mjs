// Builds an app's tour in the console as the administrator, and takes it as the other user.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { shot } from "../browser/lib/browser.mjs";
import { button, field, link, openConsole, region } from "../browser/lib/console.mjs";
import { addToWalk, startPicking, toolbar } from "../browser/lib/picker.mjs";
import { until } from "../browser/lib/wait.mjs";
import { settle, signIn, USER_IDS, visit } from "./session.mjs";

/** The console's title for a stop that the author did not pick. */
const ADDED_TITLE = "Continue here";

const WALKS = new URL("../../clients/js/tests/walks/", import.meta.url);

/** Picks the stops in one walk, and only clicks those that the console has to add. */
async function walk(app, ann) {
  const bar = toolbar(ann);
  for (const { control, isAdded, isClicked, detour } of app.stops) {
    await button(bar, "Browse").click();
    await detour?.(ann);
    await settle(app, ann);
    await bar.waitFor();
    const element = control(ann).first();
    await element.evaluate((one) => one.scrollIntoView({ block: "center" }));
    if (!isAdded) await addToWalk(element);
    if (isClicked) await element.click();
    else await clickBeside(ann);
    await settle(app, ann);
  }
  if (process.env.RECORD_WALKS) {
    const { picks, links, names } = JSON.parse(await ann.evaluate(() => localStorage.getItem("engage:walk")));
    await writeFile(new URL(`${app.name.toLowerCase()}.json`, WALKS), `${JSON.stringify({ picks, links, names }, null, 1)}\n`);
  }
  await button(bar, "Finish").click();
}

/** Builds and launches the tour with every default. It replaces the template's second and third stop. */
export async function buildTour(t, setup) {
  const { app, browser, node } = setup;
  const ann = await signIn(t, setup, "ann");
  await visit(app, ann, app.home);
  const editor = await openConsole(t, browser, node, { path: "/new?template=tour", reducedMotion: "reduce" });
  const stopAt = (index) => editor.getByRole("group", { name: `stop ${index + 2}`, exact: true });
  await button(editor, "Remove stop 3").click();
  const dialog = await startPicking(stopAt(0), USER_IDS.ann);
  await walk(app, ann);
  const summary = dialog.getByRole("list", { name: "Stops of the walk" });
  t.diagnostic(await summary.innerText());
  assert.equal(await summary.getByRole("listitem").count(), app.stops.length);
  await button(dialog, "Use elements").click();
  await ann.close();

  for (const [index, { title, isAdded, isClicked }] of app.stops.entries()) {
    await stopAt(index).locator("details").first().evaluate((details) => details.setAttribute("open", ""));
    assert.equal(await field(stopAt(index), "Advance with").inputValue(), isClicked ? "click" : "button", title);
    assert.equal((await field(stopAt(index), "Title").inputValue()) === ADDED_TITLE, !!isAdded, title);
    await field(stopAt(index), "Title").fill(title);
  }
  await link(editor, "Review").click();
  await button(editor, "Launch").click();
  await region(editor, "Funnel").waitFor();
}

/** Clicks a spot that has no control, card or menu. */
async function clickBeside(page) {
  const point = await page.evaluate(() => {
    const taken = "a,button,input,textarea,select,label,summary,iframe,engage-view,nav,aside,[role=menu]";
    for (let y = innerHeight - 8; y > 0; y -= 40) {
      for (let x = innerWidth - 24; x > 0; x -= 40) if (!document.elementFromPoint(x, y).closest(taken)) return [x, y];
    }
    throw new Error("the page has no free spot");
  });
  await page.mouse.click(...point);
}

const cardOf = (page) => page.locator("engage-view [part~=tour]");
const showsCard = (page, title) => cardOf(page).getByRole("heading", { name: title, exact: true }).isVisible();

/** Returns the stop's control if its card is on screen and its ring is around that control, or around any row's. */
async function findRinged(page, stop) {
  if (!(await showsCard(page, stop.title))) return undefined;
  const index = await stop.control(page).evaluateAll((controls) => {
    const ring = [...document.querySelectorAll("engage-view")]
      .map((view) => view.shadowRoot.querySelector(".ring"))
      .find(Boolean);
    if (!ring?.checkVisibility({ checkVisibilityCSS: true })) return -1;
    const gap = (control, side) => Math.abs(ring.getBoundingClientRect()[side] - control.getBoundingClientRect()[side]);
    return controls.findIndex((control) => ["left", "top", "right", "bottom"].every((side) => gap(control, side) < 12));
  });
  return index < 0 ? undefined : stop.control(page).nth(index);
}

/** Runs in the page. */
function isUncovered(control) {
  const { left, top, width, height } = control.getBoundingClientRect();
  const hit = document
    .elementsFromPoint(left + width / 2, top + height / 2)
    .find((one) => one.localName !== "engage-view");
  return !hit || control.contains(hit);
}

/** Returns the button that reveals a hidden or covered control, if the stop's card is on screen without it. */
async function findOpener(page, { title, control, behind = [] }) {
  if (!(await showsCard(page, title))) return undefined;
  const first = control(page).first();
  if ((await first.isVisible()) && (await first.evaluate(isUncovered))) return undefined;
  for (const opener of behind) if (await opener(page).isVisible()) return opener(page);
  return undefined;
}

/** Follows the tour until it rings the stop's control, and returns that. The user acts only while a card is on screen. */
function reach(app, page, stop) {
  const previous = app.stops[app.stops.indexOf(stop) - 1];
  return until(
    async () => `the tour rings "${stop.title}"; see ${await shot(page, "apps-failure")}`,
    async () => {
      await settle(app, page);
      const opener = (previous?.isClicked && (await findRinged(page, previous))) || (await findOpener(page, stop));
      if (opener) await opener.click();
      return findRinged(page, stop);
    },
  );
}

export async function takeTour(t, setup, screen) {
  const { app, node } = setup;
  // A user gets the tour only once.
  const id = `${USER_IDS.bob}-${screen}`;
  const bob = await signIn(t, setup, "bob", { screen, id });
  await visit(app, bob, app.home);
  await button(cardOf(bob), "Next").click();
  for (const [index, stop] of app.stops.entries()) {
    await reach(app, bob, stop);
    await clickBeside(bob);
    await reach(app, bob, stop);
    await bob.reload();
    const control = await reach(app, bob, stop);
    await shot(bob, `apps-${app.name}-${screen}-${index + 2}`);
    assert.doesNotMatch(bob.url(), app.authorsPages);
    await (stop.isClicked ? control : button(cardOf(bob), stop === app.stops.at(-1) ? "Done" : "Next")).click();
    // The open menu may cover the next target.
    if (!stop.isClicked) await clickBeside(bob);
  }
  await until("the tour is completed", async () => (await node.api.deliveries(id))[0].state === "completed");
}
