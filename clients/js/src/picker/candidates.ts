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

const tagOf = (element: Element): string => CSS.escape(element.localName);

export const addressesOf = (element: Element, author: Author): string[] =>
  linkSelectors(element.getAttribute("href") ?? "", labelsOf(element).join(" "), author);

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
function uniqueNameOf(element: Element, author: Author): string | undefined {
  const hasDistinctTag = element.matches(LANDMARKS) || tagOf(element).includes("-");
  return [...namesOf(element, author), ...(hasDistinctTag ? [tagOf(element)] : [])].find(
    (name) => findAll(name).length === 1,
  );
}

/** Returns an element's ancestors below the body or up to its component, the nearest first, with their unique names. */
function ancestorsOf(element: Element, author: Author): { ancestor: Element; anchor: string | undefined }[] {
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

  let path = stepTo(element);
  for (const { ancestor, anchor } of ancestors) {
    const longer = `${anchor ?? stepTo(ancestor)} > ${path}`;
    if (longer.length > SELECTOR_LENGTH_MAX) break;
    path = longer;
    if (anchor) break;
  }
  return { named: named.filter((selector) => selector.length <= SELECTOR_LENGTH_MAX), path };
}
