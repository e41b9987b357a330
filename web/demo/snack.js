// Short words at the top of a device's screen that leave by themselves: what the shop's app says on its own, beside what the ready-made views draw.

import { by, h, icon } from "./dom.js";

const STAYS_MS = 5_000;

/** Says it. */
export function snack(name, text) {
  const element = h("div", { class: "snack" }, icon(name), h("span", {}, text));
  const all = by("snacks");
  all.append(element);
  // What was brought to the top last is above the others, and the views bring theirs there, too.
  all.hidePopover();
  all.showPopover();
  setTimeout(() => element.remove(), STAYS_MS);
}
