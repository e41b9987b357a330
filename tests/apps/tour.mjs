// Builds an app's tour in the console as the administrator, and takes it as the other user.

import assert from "node:assert/strict";
import { shot } from "../browser/lib/browser.mjs";
import { button, field, link, openConsole, region } from "../browser/lib/console.mjs";
import { pickTarget } from "../browser/lib/picker.mjs";
import { until } from "../browser/lib/wait.mjs";
import { settle, signIn, USER_IDS, visit } from "./session.mjs";

/** The Tour template starts with a centered stop, which the tour keeps. */
const TEMPLATE_STOPS = 3;

/** Builds and launches the tour with every default of the picker's dialog. */
export async function buildTour(t, setup) {
  const { app, browser, node } = setup;
  const ann = await signIn(t, setup, "ann");
  await visit(app, ann, app.home);
  const editor = await openConsole(t, browser, node, { path: "/new?template=tour", reducedMotion: "reduce" });
  for (const [index, { title, control, isClicked }] of app.stops.entries()) {
    const stop = editor.getByRole("group", { name: `stop ${index + 2}`, exact: true });
    if (index + 2 <= TEMPLATE_STOPS) await stop.locator("summary").first().click();
    else await button(editor, "Add Stop").click();
    await field(stop, "Title").fill(title);
    await control(ann)
      .first()
      .evaluate((element) => element.scrollIntoView({ block: "center" }));
    await pickTarget(stop, USER_IDS.ann, control(ann).first());
    if (isClicked) await field(stop, "Advance with").selectOption({ label: "A click on the target" });
    const [target, pages] = await Promise.all(
      ["Target", "Pages of this stop"].map((name) => field(stop, name).inputValue()),
    );
    t.diagnostic(`${title}: ${target} on ${pages}`);
    if (isClicked) await control(ann).first().click();
    else await clickBeside(ann);
    await settle(app, ann);
  }
  await ann.close();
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
