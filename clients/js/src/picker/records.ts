/**
 * Estimates whether the rows of a list are the author's records, or fixed items that every user has, as in a menu. This
 * only sets the default of the toolbar's "Each row" button.
 */
import { closest, findAll } from "../ui/host-page/target.ts";
import { type Author, isBasePath, segmentsOf } from "./author.ts";
import { addressOf, haveSameLabel, isCounterpart, uniqueNameOf } from "./candidates.ts";
import { CONTROLS, hasHand } from "./elements.ts";
import { isMarker } from "./names.ts";
import type { List } from "./rows.ts";

/** The way in which a selector can identify the element alone. */
export type Identification = "name" | "label" | "position";

const MENUS = "nav,header,footer,thead,[role=navigation],[role^=menu],[role=tablist],[role=toolbar],[role=radiogroup]";

const MENU_NAME = /(^|[^a-z])(actions|buttons|dropdown|menu|nav|navbar|sidebar|tabs|toolbar)($|[^a-z])/i;

/** Controls side by side form a bar up to this height. Taller items are cards. */
const BAR_HEIGHT_MAX = 60;

const ORIGIN = /^\w+:\/\/[^/]+/;

const textOf = (element: Element): string => element.textContent.trim();

function isMenu(element: Element, { row, others }: List): boolean {
  const hasMenuName = (one: Element | null): boolean =>
    MENU_NAME.test(`${one?.getAttribute("id")} ${one?.getAttribute("class")}`);
  if (closest(row, (one) => one.matches(MENUS)) || hasMenuName(row) || hasMenuName(row.parentElement)) return true;
  const { top, bottom } = element.getBoundingClientRect();
  const isBeside = (other: Element): boolean =>
    other.getBoundingClientRect().top < bottom - 1 && other.getBoundingClientRect().bottom > top + 1;
  return element.matches(CONTROLS) && row.getBoundingClientRect().height <= BAR_HEIGHT_MAX && others.some(isBeside);
}

/** Whether a developer has marked this one row, or an element in it, for tours. */
function isMarkedForTours(element: Element, row: Element, author: Author): boolean {
  const marked = element.closest("[data-tour]");
  return !!marked && row.contains(marked) && !!uniqueNameOf(marked, author)?.startsWith("[data-tour");
}

/** Whether the links differ in just one part below a section, as `/jobs/sales/runs` and `/jobs/stock/runs` do. */
function linksToRecords(element: Element, { others }: List): boolean {
  const partsOf = (link: Element): string[] => segmentsOf(addressOf(link).replace(ORIGIN, "").replace("?", "/"));
  const own = partsOf(element);
  return others.map(partsOf).every((parts) => {
    const differing = own.filter((part, index) => part !== parts[index]);
    const section = own.slice(0, own.indexOf(differing[0] ?? ""));
    return parts.length === own.length && differing.length === 1 && !section.every(isBasePath);
  });
}

/** Whether the markup declares rows of one kind: they are in a table, or repeat a marker such as `data-testid`. */
function hasDeclaredRows(element: Element, { row }: List): boolean {
  const repeatsMarker = ({ attributes }: Element): boolean =>
    [...attributes].some(({ name, value }) => isMarker(name) && findAll(`[${name}="${CSS.escape(value)}"]`).length > 1);
  return row.matches("tr,[role=row]") || repeatsMarker(row) || repeatsMarker(element);
}

/** Whether the element is a record's card or name, and not a part of the page or a command with its own wording. */
function looksLikeRecord(element: Element, { row }: List): boolean {
  if (row.matches("section,fieldset,form")) return false;
  if (element.matches(CONTROLS)) return textOf(row) !== textOf(element) && textOf(row).startsWith(textOf(element));
  const neighbour = row.previousElementSibling ?? row.nextElementSibling;
  const sharesClass = [...row.classList].some((name) => neighbour?.classList.contains(name));
  return row.childElementCount > 0 || sharesClass || hasHand(row);
}

export function isListOfRecords(element: Element, list: List, identification: Identification, author: Author): boolean {
  const { row, others } = list;
  if (isMarkedForTours(element, row, author)) return false;
  if (isMenu(element, list)) {
    return identification === "position" && others.every((other) => isCounterpart(element, other, author));
  }
  if (identification === "position") return true;

  const isRepeated = addressOf(element)
    ? linksToRecords(element, list)
    : others.every((other) => haveSameLabel(element, other));
  if (isRepeated) return true;
  // The rows of a form or of a page of settings have different controls, each with its own name.
  if (element.matches("button,input,select,textarea") && uniqueNameOf(element, author)) return false;
  return hasDeclaredRows(element, list) || (identification === "label" && looksLikeRecord(element, list));
}
