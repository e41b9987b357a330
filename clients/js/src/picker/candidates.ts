/**
 * Lists the selectors that match an element and contain none of the author's data.
 */
import { labelsOf } from "../ui/tours/label.ts";
import { findAll } from "../ui/host-page/target.ts";
import { type Author, isInherited, isPersonalMarker, isPersonalName } from "./author.ts";
import { linkSelectors } from "./links.ts";
import { isMarker, isStableAttribute, isStableClass, isStableId } from "./names.ts";

/** The limit of a stop's `target` in the payload schema. */
const SELECTOR_LENGTH_MAX = 500;

/** Tags that name a part of a page. */
const LANDMARKS = "aside,dialog,footer,form,header,main,nav,table,tbody,thead";

/** A tag, a role or a type is unique on a whole page only by chance. */
const isKind = (name: string): boolean => /^(\w|\[(role|type)=)/.test(name);

const fits = (selector: string): boolean => selector.length <= SELECTOR_LENGTH_MAX;

const tagOf = (element: Element): string => CSS.escape(element.localName);

const addressesOf = (element: Element, author: Author): string[] =>
  linkSelectors(element.getAttribute("href") ?? "", labelsOf(element).join(" "), author);

export const addressOf = (element: Element): string =>
  element.getAttribute("href")?.replace(/^(#|javascript:.*)$/, "") ?? "";

export const haveSameLabel = (one: Element, other: Element): boolean => {
  const [label] = labelsOf(one);
  return label !== undefined && label === labelsOf(other)[0];
};

/** Whether `other` is the same control for another record, as in the rows of a list. */
export function isCounterpart(element: Element, other: Element, author: Author): boolean {
  if (!addressOf(element) || !addressOf(other)) return haveSameLabel(element, other);
  return `${addressesOf(element, author)}` === `${addressesOf(other, author)}`;
}

/** Returns the simple selectors that match an element, best first. */
function namesOf(element: Element, author: Author, label = ""): string[] {
  const isShared = (value: string): boolean => !isPersonalName(value, author);
  const attributes = [...element.attributes]
    .filter(({ name, value }) => isStableAttribute(name, value))
    .filter(({ name, value }) => (isMarker(name) ? !isPersonalMarker(name, value, author) : isShared(value)));
  const withName = (accepts: (name: string, value: string) => boolean): string[] =>
    attributes
      .filter(({ name, value }) => accepts(name, value))
      .map(({ name, value }) => (value ? `[${name}="${value}"]` : `[${name}]`));
  // A form's `id` property is its field of that name.
  const id = element.getAttribute("id") ?? "";
  return [
    ...withName(isMarker),
    ...(isStableId(id) && isShared(id) ? [`#${CSS.escape(id)}`] : []),
    ...withName((name, value) => name.startsWith("data-") && !isMarker(name) && !isInherited(value, label, author)),
    ...withName((name) => name === "name" || name === "for"),
    ...(element.hasAttribute("href") ? addressesOf(element, author) : []),
    ...[...element.classList].filter((name) => isStableClass(name) && isShared(name)).map((name) => `.${name}`),
    ...withName((name) => name === "role" || name === "type"),
  ];
}

/** Returns the best name that no other element of the page has. */
export function uniqueNameOf(element: Element, author: Author): string | undefined {
  const hasDistinctTag = element.matches(LANDMARKS) || tagOf(element).includes("-");
  return [...namesOf(element, author), ...(hasDistinctTag ? [tagOf(element)] : [])].find(
    (name) => findAll(name).length === 1,
  );
}

interface Ancestor {
  readonly ancestor: Element;
  readonly anchor: string | undefined;
}

/** Returns an element's ancestors below the body or up to its component, the nearest first, with their unique names. */
function ancestorsOf(element: Element, author: Author): Ancestor[] {
  const { parentElement, parentNode } = element;
  if (parentNode instanceof ShadowRoot) {
    const name = uniqueNameOf(parentNode.host, author);
    return [{ ancestor: parentNode.host, anchor: `:host(${name ?? tagOf(parentNode.host)})` }];
  }
  if (!parentElement) return [];
  if (parentElement === document.body) return [{ ancestor: parentElement, anchor: "body" }];
  return [
    { ancestor: parentElement, anchor: uniqueNameOf(parentElement, author) },
    ...ancestorsOf(parentElement, author),
  ];
}

function stepTo(element: Element): string {
  const siblings = [...(element.parentNode?.children ?? [])].filter((sibling) => tagOf(sibling) === tagOf(element));
  return tagOf(element) + (siblings.length > 1 ? `:nth-of-type(${siblings.indexOf(element) + 1})` : "");
}

/** Extends a path up to the nearest named ancestor. */
function pathBelow(ancestors: readonly Ancestor[], end: string): string {
  let path = end;
  for (const { ancestor, anchor } of ancestors) {
    const longer = `${anchor ?? stepTo(ancestor)} > ${path}`;
    if (!fits(longer)) break;
    path = longer;
    if (anchor) break;
  }
  return path;
}

export interface Candidates {
  /** Each name of the element and then its tag, alone and below each named ancestor. */
  readonly named: readonly string[];
  /** The path from the nearest named ancestor, with positions where they are needed. */
  readonly path: string;
}

export function listCandidates(element: Element, author: Author): Candidates {
  const ancestors = ancestorsOf(element, author);
  const anchors = ancestors.flatMap(({ anchor }) => (anchor && anchor !== "body" ? anchor : []));
  anchors.sort((a, b) => Number(isKind(a)) - Number(isKind(b)));
  const below = (name: string): string[] => anchors.map((anchor) => `${anchor} ${name}`);
  const placed = (name: string): string[] => (isKind(name) ? [...below(name), name] : [name, ...below(name)]);
  const named = [...namesOf(element, author, labelsOf(element)[0]), tagOf(element)].flatMap(placed);
  return { named: named.filter(fits), path: pathBelow(ancestors, stepTo(element)) };
}

/** Returns the selectors that may match an element in every row. None depends on the position of its `row`. */
export function listRowCandidates(element: Element, row: Element, author: Author): Partial<Candidates> {
  const { named } = listCandidates(element, author);
  const steps: string[] = [];
  /** The names of the elements between the row and the element, such as that of a table's cell. */
  const partNames: string[] = [];
  for (let inner: Element | null = element; inner !== row; inner = inner.parentElement) {
    // A selector cannot lead from a row into a component.
    if (!inner) return { named };
    steps.unshift(stepTo(inner));
    if (inner !== element) partNames.push(...namesOf(inner, author));
  }
  const rowNames = element === row ? [] : namesOf(row, author);
  const inNamedPart = partNames.map((partName) => `${partName} ${tagOf(element)}`);
  const ownNames = [...namesOf(element, author), tagOf(element), ...inNamedPart, ["", ...steps].join(" > ").trim()];
  const inNamedRow = rowNames.flatMap((rowName) => ownNames.map((name) => `${rowName} ${name}`));
  const path = pathBelow(ancestorsOf(row, author), [tagOf(row), ...steps].join(" > "));

  // A tag may match whatever else another user's page has, so it comes last, and only below an ancestor.
  const endsInTag = (selector: string): boolean => ` ${selector}`.endsWith(` ${tagOf(element)}`);
  const byTag = named.filter((selector) => endsInTag(selector) && selector !== tagOf(element));
  const selectors = [...named.filter((selector) => !endsInTag(selector)), ...inNamedRow, ...byTag, ...inNamedPart];
  return { named: selectors.filter(fits), path: fits(path) ? path : undefined };
}
