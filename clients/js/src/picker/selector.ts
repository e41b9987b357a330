/**
 * Generates the selector of an element, and checks it with the lookup that tours use.
 */
import { finder } from "@medv/finder";
import { chooseTarget } from "../ui/choose.ts";
import { findAll } from "../ui/target.ts";
import { FRAMES } from "./elements.ts";
import { isMarker, isStableAttribute, isStableClass, isStableId } from "./names.ts";

/** The limit of a stop's `target` in the payload schema. */
const SELECTOR_LENGTH_MAX = 500;

/** The number of candidates grows exponentially with depth. After this many, `finder` returns a path of positions. */
const CHECKS_MAX = 2000;

/** Has no selector if a tour cannot point at the element. */
export interface Description {
  readonly selector?: string;
  readonly warning?: string;
}

/** Returns the simple selectors that match an element, best first. */
function namesOf({ id, attributes, classList }: Element): string[] {
  const stable = [...attributes].filter(({ name, value }) => isStableAttribute(name, value));
  const withName = (accepts: (name: string) => boolean): string[] =>
    stable.filter(({ name }) => accepts(name)).map(({ name, value }) => (value ? `[${name}="${value}"]` : `[${name}]`));
  return [
    ...withName(isMarker),
    ...(isStableId(id) ? [`#${CSS.escape(id)}`] : []),
    ...withName((name) => name.startsWith("data-") && !isMarker(name)),
    ...withName((name) => name === "name" || name === "href"),
    ...[...classList].filter(isStableClass).map((name) => `.${name}`),
  ];
}

/**
 * Tries the element's own names first, and then searches below the nearest ancestor with a unique name. By itself,
 * `finder` ranks classes above `data-` attributes, and positions above a distant ancestor's ID.
 */
function generate(element: Element): string {
  const root = element.getRootNode() as Element;
  const uniqueName = (one: Element): string | undefined =>
    namesOf(one).find((name) => root.querySelectorAll(name).length === 1 && findAll(name).length === 1);
  const own = uniqueName(element);
  if (own) return own;
  const options = {
    idName: isStableId,
    className: isStableClass,
    attr: isStableAttribute,
    maxNumberOfPathChecks: CHECKS_MAX,
  };
  for (let parent = element.parentElement; parent && parent !== document.body; parent = parent.parentElement) {
    const anchor = uniqueName(parent);
    if (!anchor) continue;
    try {
      return `${anchor} ${finder(element, { ...options, root: parent })}`;
    } catch {
      // The same path also occurs deeper in this ancestor. A longer path may be unique.
    }
  }
  return finder(element, { ...options, root });
}

function warningFor(element: Element, selector: string): string | undefined {
  if (element.matches(FRAMES)) return "A tour cannot point inside a frame. This selects the whole frame.";
  if (findAll(selector).length > 1) return "Several elements match. The tour uses the first visible one.";
  if (!selector.includes(":nth-")) return undefined;
  return "This depends on the element's position, which may change. Ask a developer to add a data-tour attribute.";
}

export function describe(element: Element): Description {
  try {
    const selector = generate(element);
    const isUsable = selector.length <= SELECTOR_LENGTH_MAX && chooseTarget({ target: selector }) === element;
    if (isUsable) return { selector, warning: warningFor(element, selector) };
  } catch {
    // `finder` throws if no selector is unique.
  }
  return { warning: "A tour cannot find this element. Select its parent or another element." };
}
