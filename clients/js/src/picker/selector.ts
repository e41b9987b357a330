/**
 * Chooses the selector that is most likely to find an element for every user, and checks it with the tours' lookup.
 */
import { chooseTarget, findMatches } from "../ui/tours/choose.ts";
import { labelsOf } from "../ui/tours/label.ts";
import { reachOf } from "../ui/host-page/sight.ts";
import { closest, findAll, isRendered } from "../ui/host-page/target.ts";
import { type Author, isPersonalText, isRecordId, segmentsOf } from "./author.ts";
import { addressesOf, listCandidates } from "./candidates.ts";
import { FRAMES, isPickable } from "./elements.ts";

/** A longer text is content, and not the name of a control. */
const LABEL_LENGTH_MAX = 80;

/** A tour ignores the label if only one element matches, so the selector should match several for every role. */
const LABEL_MATCHES_MIN = 4;

/** Controls with the same label in two of these are different controls. */
const SECTIONS = "dialog,form,[role$=dialog],[role=tabpanel]";

const WARNINGS = {
  frame: "A tour cannot point inside a frame. This selects the whole frame.",
  several: "Several elements match. The tour uses the first visible one.",
  position: "This depends on the element's position, which may change. Ask a developer to add a data-tour attribute.",
  unusable: "A tour cannot find this element. Select its parent or another element.",
  label: (label: string): string =>
    `The tour finds this element by its label, “${label}”. If your app has other languages, add the translations.`,
};

interface Labelled {
  readonly target: string;
  readonly label: string;
}

export interface Description {
  readonly element: Element;
  /** Needs no label. It is absent if a tour cannot point at the element. */
  readonly selector?: string;
  /** Replaces a selector that needs a position. */
  readonly labelled?: Labelled;
  readonly warning?: string;
}

const addressOf = (element: Element): string => element.getAttribute("href")?.replace(/^(#|javascript:.*)$/, "") ?? "";

const haveSameLabel = (one: Element, other: Element): boolean => {
  const [label] = labelsOf(one);
  return label !== undefined && label === labelsOf(other)[0];
};

/** Whether `other` is a hidden copy of a control, such as the one that replaces it on a phone. */
function isHiddenCopy(element: Element, other: Element): boolean {
  if (addressOf(element) !== addressOf(other) || (isRendered(other) && reachOf(other) > 0)) return false;
  const sectionOf = (one: Element): Element | undefined => closest(one, (outer) => outer.matches(SECTIONS));
  return addressOf(element) !== "" || (haveSameLabel(element, other) && sectionOf(element) === sectionOf(other));
}

/** Whether `other` is the same control for another record, as in the rows of a list. */
function isCounterpart(element: Element, other: Element, author: Author): boolean {
  if (!addressOf(element) || !addressOf(other)) return haveSameLabel(element, other);
  return `${addressesOf(element, author)}` === `${addressesOf(other, author)}`;
}

function sharedLabelsOf(element: Element, author: Author): string[] {
  // The text of a link to another record is usually that record's name.
  if (segmentsOf(addressOf(element)).some((part) => isRecordId(part) && !author.segments.includes(part))) return [];
  const labels = labelsOf(element);
  // The text beside an avatar is a person's name.
  const name = element.querySelector("[class*=avatar i]") && element.textContent.trim() && labels[0];
  return labels.filter(
    (label) => label.length <= LABEL_LENGTH_MAX && !isPersonalText(label, author) && !(name && label.includes(name)),
  );
}

function describeExactly(element: Element, author: Author): Description {
  const { named, path } = listCandidates(element, author);
  const finds = (locator: { target: string; label?: string }, accepts: (other: Element) => boolean): boolean =>
    findMatches(locator).every((match) => match === element || accepts(match)) && chooseTarget(locator) === element;
  const isCopy = (other: Element): boolean => isHiddenCopy(element, other);
  const isAlike = (other: Element): boolean => isCounterpart(element, other, author);

  const unique = [...named, ...(path.includes(":nth-") ? [] : [path])].find((target) => finds({ target }, isCopy));
  if (unique) return { element, selector: unique };

  const breadthOf = (target: string): number => Math.min(findAll(target).length, LABEL_MATCHES_MIN);
  const targets = [...named].sort((a, b) => breadthOf(b) - breadthOf(a));
  const options = sharedLabelsOf(element, author).flatMap((label) => targets.map((target) => ({ target, label })));
  const exact = options.find((option) => finds(option, isCopy));
  const first = !exact && named.find((target) => finds({ target }, isAlike));
  if (first) return { element, selector: first, warning: WARNINGS.several };

  const labelled = exact ?? options.find((option) => finds(option, isAlike));
  const selector = chooseTarget({ target: path }) === element ? path : undefined;
  if (labelled) return { element, selector, labelled, warning: WARNINGS.label(labelled.label) };
  return { element, selector, warning: selector ? WARNINGS.position : WARNINGS.unusable };
}

/** Describes an element, or else the nearest component around it that a tour can find. */
export function describe(element: Element, author: Author): Description {
  const description = describeExactly(element, author);
  if (element.matches(FRAMES)) return { ...description, warning: WARNINGS.frame };
  const { host } = element.getRootNode() as Partial<ShadowRoot>;
  if (description.selector || !host || !isPickable(host)) return description;
  const outer = describe(host, author);
  return description.labelled ? { ...description, selector: outer.selector } : outer;
}
