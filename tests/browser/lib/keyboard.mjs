// Operates a page with key presses alone. Each function reaches its element with Tab, and fails if it cannot.

import assert from "node:assert/strict";
import { until } from "./wait.mjs";

const PRESSES_MAX = 150;

/** Returns the key that moves the focus towards `element`, or null if it has the focus. Runs in the page. */
function nextKey(element) {
  const focused = document.activeElement;
  if (element.matches(":focus")) return null;
  const isSameGroup = element.type === "radio" && focused.name === element.name;
  if (isSameGroup || element.role === "menuitem") return "ArrowDown";
  return focused.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_PRECEDING ? "Shift+Tab" : "Tab";
}

export async function tabTo(locator) {
  await locator.waitFor();
  await until(`${locator} is enabled`, () => locator.isEnabled());
  const element = await locator.elementHandle();
  for (let count = 0; count < PRESSES_MAX; count += 1) {
    const key = await element.evaluate(nextKey);
    if (key === null) return;
    await locator.page().keyboard.press(key);
  }
  assert.fail(`${locator} cannot be reached with the keyboard`);
}

/** Activates a link, button, menu item, checkbox or radio button. */
export async function press(locator) {
  await tabTo(locator);
  const isInput = await locator.evaluate((element) => element.tagName === "INPUT");
  await locator.page().keyboard.press(isInput ? "Space" : "Enter");
}

/** Replaces the text of an input. A date input takes its digits in the locale's order, as in `01152027`. */
export async function type(locator, text) {
  await tabTo(locator);
  const { keyboard } = locator.page();
  if ((await locator.getAttribute("type"))?.startsWith("date")) {
    // Shift+Tab enters a date at its end.
    while (await locator.evaluate((element) => element === document.activeElement)) await keyboard.press("Shift+Tab");
    await keyboard.press("Tab");
    await keyboard.type(text);
  } else {
    await keyboard.press("ControlOrMeta+a");
    await keyboard.insertText(text);
  }
}

/** Selects an option of a `select` by its label. */
export async function choose(locator, label) {
  await locator.getByRole("option", { name: label, exact: true }).waitFor({ state: "attached" });
  await tabTo(locator);
  const distance = await locator.evaluate(
    (select, text) => [...select.options].findIndex((option) => option.text === text) - select.selectedIndex,
    label,
  );
  for (let count = 0; count < Math.abs(distance); count += 1) {
    await locator.page().keyboard.press(distance > 0 ? "ArrowDown" : "ArrowUp");
  }
}
