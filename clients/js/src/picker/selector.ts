/**
 * Chooses the selector that is most likely to find an element for every user, and checks it with the tours' lookup.
 */
import { chooseTarget, findMatches } from "../ui/tours/choose.ts";
import { labelsOf } from "../ui/tours/label.ts";
import { reachOf } from "../ui/host-page/sight.ts";
import { closest, findAll, isRendered } from "../ui/host-page/target.ts";
import { type Author, isPersonalText, isRecordId, segmentsOf } from "./author.ts";
import { addressOf, haveSameLabel, isCounterpart, listCandidates } from "./candidates.ts";
import { FRAMES, isPickable } from "./elements.ts";
import { type Identification, isListOfRecords } from "./records.ts";
import { findLists, type List } from "./rows.ts";
import type { Target } from "./walk.ts";

/** A longer text is content, and not the name of a control. */
const LABEL_LENGTH_MAX = 80;

/** Names are only hints, and must leave room for the stops in the picker's result. */
const NAME_LENGTH_MAX = 30;

/** Controls with the same label in two of these are different controls. */
const SECTIONS = "dialog,form,[role$=dialog],[role=tabpanel]";

/** The text of these is what the author has typed. */
const EDITORS = "textarea,[contenteditable]:not([contenteditable=false])";

const WARNINGS = {
  frame: "A tour cannot point inside a frame. This selects the whole frame.",
  several: "Several elements match. The tour uses the first visible one.",
  eachRow: "Several elements match: this one in each row. The tour uses the first visible one.",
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
  readonly name?: string;
}

/** The meanings of a picked element, between which the author can switch. */
export interface Meanings {
  readonly alone: Description;
  /** The same control in each row. It is absent outside a list. */
  readonly eachRow?: Description;
  readonly isEachRow: boolean;
}

export const chosenOf = ({ alone, eachRow, isEachRow }: Meanings): Description => (isEachRow && eachRow) || alone;

export const targetOf = ({ selector, labelled, name }: Description): Target | undefined =>
  labelled ?? (selector === undefined ? undefined : { target: selector, name });

/** Whether `other` is a hidden copy of a control, such as the one that replaces it on a phone. */
function isHiddenCopy(element: Element, other: Element): boolean {
  if (addressOf(element) !== addressOf(other) || (isRendered(other) && reachOf(other) > 0)) return false;
  const sectionOf = (one: Element): Element | undefined => closest(one, (outer) => outer.matches(SECTIONS));
  return addressOf(element) !== "" || (haveSameLabel(element, other) && sectionOf(element) === sectionOf(other));
}

const withoutSpaces = (text: string): string => text.replace(/\s/g, "");

function sharedLabelsOf(element: Element, author: Author): string[] {
  // The text of a link to another record is usually that record's name.
  if (segmentsOf(addressOf(element)).some((part) => isRecordId(part) && !author.segments.includes(part))) return [];
  const typed = element.closest(EDITORS) || element.querySelector(EDITORS) ? withoutSpaces(element.textContent) : "";
  const labels = labelsOf(element).filter((label) => !typed.includes(withoutSpaces(label)));
  // The text beside an avatar is a person's name.
  const name = element.querySelector("[class*=avatar i]") && element.textContent.trim() && labels[0];
  return labels.filter(
    (label) => label.length <= LABEL_LENGTH_MAX && !isPersonalText(label, author) && !(name && label.includes(name)),
  );
}

/** Returns each pair of a selector and a label that the element has, the best first. */
function listLabelled(element: Element, author: Author): Labelled[] {
  const targets = listCandidates(element, author).named;
  return sharedLabelsOf(element, author).flatMap((label) => targets.map((target) => ({ target, label })));
}

/** Whether a selector may also match the same control for other records. */
type Counterparts = "accept" | "reject";

function describeExactly(element: Element, author: Author, counterparts: Counterparts): Description {
  const { named, path } = listCandidates(element, author);
  const finds = (locator: { target: string; label?: string }, accepts: (other: Element) => boolean): boolean =>
    findMatches(locator).every((match) => match === element || accepts(match)) && chooseTarget(locator) === element;
  const isCopy = (other: Element): boolean => isHiddenCopy(element, other);
  const isAlike = (other: Element): boolean => counterparts === "accept" && isCounterpart(element, other, author);

  const unique = [...named, ...(path.includes(":nth-") ? [] : [path])].find((target) => finds({ target }, isCopy));
  if (unique) return { element, selector: unique };

  const options = listLabelled(element, author);
  const exact = options.find((option) => finds(option, isCopy));
  const first = !exact && named.find((target) => finds({ target }, isAlike));
  if (first) return { element, selector: first, warning: WARNINGS.several };

  const labelled = exact ?? options.find((option) => finds(option, isAlike));
  const selector = chooseTarget({ target: path }) === element ? path : undefined;
  if (labelled) return { element, selector, labelled, warning: WARNINGS.label(labelled.label) };
  return { element, selector, warning: selector ? WARNINGS.position : WARNINGS.unusable };
}

/** Describes an element, or else the nearest component around it that a tour can find. */
function describeAlone(element: Element, author: Author, counterparts: Counterparts): Description {
  const description = describeExactly(element, author, counterparts);
  if (element.matches(FRAMES)) return { ...description, warning: WARNINGS.frame };
  const { host } = element.getRootNode() as Partial<ShadowRoot>;
  if (description.selector || !host || !isPickable(host)) return description;
  const outer = describeAlone(host, author, counterparts);
  return description.labelled ? { ...description, selector: outer.selector } : outer;
}

function identificationOf({ labelled, warning }: Description): Identification {
  if (labelled) return "label";
  return warning === WARNINGS.position || warning === WARNINGS.unusable ? "position" : "name";
}

/** Prefers a label to a position within the row, because another role may have fewer controls there. */
function describeEachRow(element: Element, { selector, others }: List, author: Author): Description {
  const inEachRow = new Set(findAll(selector));
  const findsRows = (option: Labelled): boolean => {
    const matches = findMatches(option);
    return [element, ...others].every((one) => matches.includes(one)) && matches.every((one) => inEachRow.has(one));
  };
  const labelled = selector.includes(":nth-") ? listLabelled(element, author).find(findsRows) : undefined;
  if (!labelled) return { element, selector, warning: WARNINGS.eachRow };
  return { element, selector, labelled, warning: `${WARNINGS.eachRow} ${WARNINGS.label(labelled.label)}` };
}

/** Describes an element. In a list of records, it stands for the same control in each row by default. */
export function describe(element: Element, author: Author): Meanings {
  const usual = describeAlone(element, author, "accept");
  const lists = findLists(element, author);
  const records = lists.find((list) => isListOfRecords(element, list, identificationOf(usual), author));
  const list = records ?? lists[0];
  const alone = records ? describeAlone(element, author, "reject") : usual;
  return {
    alone: { ...alone, name: sharedLabelsOf(element, author).find((label) => label.length <= NAME_LENGTH_MAX) },
    eachRow: list && describeEachRow(element, list, author),
    isEachRow: records !== undefined,
  };
}
