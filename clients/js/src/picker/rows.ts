/**
 * Finds the lists around an element, each with a selector for the same control in every row.
 */
import { findAll, isRendered } from "../ui/host-page/target.ts";
import { chooseTarget } from "../ui/tours/choose.ts";
import { labelsOf } from "../ui/tours/label.ts";
import type { Author } from "./author.ts";
import { isCounterpart, listRowCandidates } from "./candidates.ts";

const CELLS = "td,th,[role$=cell],[role$=header]";

/** Only this many rows on each side of the picked one are compared, because a table may have thousands. */
const NEIGHBOURS_MAX = 10;

export interface List {
  /** The row of the picked element, which may be that element. */
  readonly row: Element;
  /** The same control in the neighbouring rows. There is at least one. */
  readonly others: readonly Element[];
  /** Matches that control once in each row. */
  readonly selector: string;
}

const parentOrHost = (element: Element): Element | undefined =>
  element.parentElement ?? (element.parentNode as Partial<ShadowRoot> | null)?.host;

/** Returns the row around `other`, if the same tags lead up to it as from `element` to `row`. */
function matchingRowOf(other: Element, element: Element, row: Element): Element | undefined {
  if (other.localName !== element.localName) return undefined;
  if (element === row) return other;
  const otherParent = parentOrHost(other);
  const parent = parentOrHost(element);
  return otherParent && parent && matchingRowOf(otherParent, parent, row);
}

const hasText = (element: Element): boolean => element.textContent.trim() !== "";

/**
 * Returns the rows around `row`. Rows differ in their text, unlike a bar that a page repeats at its top and bottom. An
 * icon and the name beside it are not two rows.
 */
function neighboursOf(row: Element): Element[] {
  if (row.matches(CELLS)) return [];
  const rows = [...(row.parentNode?.children ?? [])].filter((one) => one.localName === row.localName);
  const index = rows.indexOf(row);
  return rows
    .slice(Math.max(0, index - NEIGHBOURS_MAX), index + NEIGHBOURS_MAX + 1)
    .filter((one) => one !== row && isRendered(one) && hasText(one) === hasText(row))
    .filter((one) => one.textContent !== row.textContent || labelsOf(one)[0] !== labelsOf(row)[0]);
}

function findList(element: Element, row: Element, author: Author): List | undefined {
  const neighbours = neighboursOf(row);
  if (neighbours.length === 0) return undefined;
  const listOf = (match: Element): Element | undefined => {
    const matchRow = matchingRowOf(match, element, row);
    return matchRow && parentOrHost(matchRow);
  };
  const list = listOf(element);
  const isInList = (match: Element | undefined): boolean => !!match && listOf(match) === list;
  // A list may be split into groups, such as the days of a feed or the columns of a board.
  const isInGroup = (match: Element): boolean => listOf(match)?.className === list?.className;

  const options = (selectors: readonly string[]): List[] =>
    selectors.flatMap((selector) => {
      const matches = findAll(selector);
      const inRow = (one: Element): Element[] => matches.filter((match) => matchingRowOf(match, element, row) === one);
      const own = inRow(row);
      if (own.length !== 1 || own[0] !== element) return [];
      const found = neighbours.map(inRow).filter((controls) => controls.length > 0);
      const isRepeated = found.length * 2 >= neighbours.length && found.every((controls) => controls.length === 1);
      return isRepeated ? { row, others: found.flat(), selector } : [];
    });
  const startsInList = ({ selector }: List): boolean =>
    findAll(selector).every((match) => isInList(match) || isCounterpart(element, match, author)) &&
    isInList(chooseTarget({ target: selector }));
  const spansGroups = ({ selector }: List): boolean => findAll(selector).every(isInGroup);

  const { named = [], path } = listRowCandidates(element, row, author);
  const byName = options(named);
  const byPath = options(path ? [path] : []);
  return byName.find(startsInList) ?? byName.find(spansGroups) ?? byPath.find(startsInList);
}

/** Whether the selector of `inner` matches only in one row of `outer`, because it has that row's position. */
function keepsPositionIn(inner: List, outer: List): boolean {
  const isInOuterRow = (match: Element): boolean => outer.row.contains(match);
  return inner.selector.includes(":nth-") && findAll(inner.selector).every(isInOuterRow);
}

/** Returns the lists that repeat an element, the innermost first. */
export function findLists(element: Element, author: Author): List[] {
  const lists: List[] = [];
  for (let row: Element | undefined = element; row && row !== document.body; row = parentOrHost(row)) {
    const list = findList(element, row, author);
    if (list) lists.push(list);
  }
  return lists.filter((list, index) => !lists.slice(index + 1).some((outer) => keepsPositionIn(list, outer)));
}
