// Runs in an app's page. It identifies controls without the picker's rules, from what the test knows about the data.

import { chooseTarget } from "../../clients/js/src/ui/tours/choose.ts";

const CONTROLS = "a[href],button,summary,[type=submit],[role=button],[role=tab],[role=menuitem],[role=menu][tabindex]";

const RELATIVE_TIME = /just now|\d+\s\w+\sago/i;

/** Whether a control is neither navigation nor a button, but a link whose text is a name or a date. */
const isContent = (element, data) =>
  element.matches("a") &&
  (new RegExp(`\\b(${data})\\b`, "i").test(element.textContent) || !!element.querySelector("[datetime]"));

/**
 * Two users have the same control if its area, tag, destination, text and icon are equal once names, numbers, plurals and
 * badges are removed. `data` matches the names of all users and records.
 */
function identify(element, data) {
  const url = element.matches("a[href]:not([href^='#'])") && new URL(element.href);
  const destination = url ? url.pathname + url.search : (element.closest("form")?.getAttribute("action") ?? "");
  // A menu's button contains the menu.
  const text = element.matches("[role=menu]")
    ? (element.ariaLabel ?? element.firstElementChild.textContent)
    : element.textContent;
  const name =
    text
      .replace(RELATIVE_TIME, "time")
      .replace(/\(.*?\)|\b[\da-f]{10}\b|\d+/g, "")
      .trim() ||
    element.ariaLabel ||
    element.title;
  const icon = element
    .querySelector("svg")
    ?.getAttribute("class")
    .match(/icon-[\w-]+/)?.[0];
  return [
    element.closest("main,[role=main]") ? "main" : "",
    element.localName,
    destination,
    name || element.dataset.tooltipContent,
    icon,
  ]
    .join(" ")
    .replace(new RegExp(`\\b(${data})\\b`, "gi"), "*")
    .replace(/\b[\da-f]{40}\b|\d+/g, "0")
    .replace(/s?\s+/g, " ")
    .trim();
}

/** Scrolls to a control, and returns the point and the element that a click on it would hit. */
function aimAt(control) {
  if (!control.checkVisibility({ checkOpacity: true, checkVisibilityCSS: true })) return undefined;
  control.scrollIntoView({ block: "center", inline: "nearest", behavior: "instant" });
  const { left, top, width, height } = control.getClientRects()[0];
  const [clientX, clientY] = [left + width / 2, top + height / 2];
  const hit = document.elementsFromPoint(clientX, clientY).find((element) => element.localName !== "engage-view");
  return width > 1 && hit?.closest(CONTROLS) === control ? { hit, clientX, clientY } : undefined;
}

/** Returns the controls that the user can click, by identity. Of the rows of a list, the first one counts. */
function listControls(data) {
  const controls = [...document.querySelectorAll(CONTROLS)].filter(aimAt).reverse();
  return new Map(controls.map((control) => [identify(control, data), control]));
}

window.probe = {
  /** Clicks each control while the picker is open, and returns what its toolbar shows. */
  pickAll(data) {
    const bar = [...document.querySelectorAll("engage-view")].at(-1).shadowRoot;
    return [...listControls(data)].map(([identity, control]) => {
      const { hit, ...point } = aimAt(control);
      hit.dispatchEvent(new PointerEvent("pointerup", { ...point, bubbles: true, composed: true }));
      const warning = bar.querySelector(".warning").textContent;
      return {
        identity,
        isContent: isContent(control, data),
        target: bar.querySelector("code").textContent,
        label: /“(.*)”/.exec(warning)?.[1],
        warning,
      };
    });
  },

  /** Looks up each pick as a tour does. */
  findAll({ picks, data }) {
    const controls = listControls(data);
    return picks.map((pick) => {
      const control = controls.get(pick.identity);
      if (control) aimAt(control);
      const element = chooseTarget({ ...pick, require_label: true });
      return { ...pick, isPresent: !!control, found: element && identify(element, data) };
    });
  },
};
