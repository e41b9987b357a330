// The steps of picking a tour's target, in the console and in the author's app.

import { button, field } from "./console.mjs";

export const toolbar = (app) => app.locator("[aria-label='Element picker']");

/** Clicks the middle of an element, even if it is disabled or a frame. */
export const point = (element) => element.click({ force: true });

/** Starts the picker from an expanded stop of the editor, and returns the dialog. */
export async function startPicking(stop, user) {
  await button(stop, "Pick element").click();
  const dialog = stop.page().getByRole("dialog", { name: "Pick an element" });
  await field(dialog, "User ID").fill(user);
  await button(dialog, "Start picking").click();
  return dialog;
}

/** Waits for the picker in the app, selects `element` and confirms it. */
export async function pickInApp(element) {
  const bar = toolbar(element.page());
  await button(bar, "Pick").click();
  await point(element);
  await button(bar, "Confirm").click();
}

/** Picks `element`, and continues the walk. */
export async function addToWalk(element) {
  const bar = toolbar(element.page());
  await button(bar, "Pick").click();
  await point(element);
  await button(bar, "Add and continue").click();
}

/** Sets the target of an expanded stop to `element`, which is in an app that is open as `user`. */
export async function pickTarget(stop, user, element) {
  const dialog = await startPicking(stop, user);
  await pickInApp(element);
  await button(dialog, "Use element").click();
}
