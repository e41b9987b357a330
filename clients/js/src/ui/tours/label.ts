/**
 * Reads the text and the accessible name of an element, by which a stop's `label` tells similar targets apart.
 */
import type { Texts } from "../content/payload.ts";

/** The parts of a control that are not its name. */
const DECORATION = "svg,style,script,ul,[role=menu],[role=listbox],[aria-hidden=true],[hidden]";

/** The text of a badge, such as `3`, `(12)`, `1.2k` or `99+`. */
const COUNT = /^[\s\d.,+()]*\d[\s+)kKM]*$/;

const tidy = (text: string): string => text.replace(/\s+/g, " ").trim();

const fold = (text: string): string => tidy(text).normalize().toLowerCase();

export const withoutCounts = (text: string): string => fold(text.replace(/\b\d[\d.,]*\b/g, ""));

/** Returns the text without icons, and without counts and the control's own menu, which differ between users. */
function wordsOf(node: Node): string {
  if (node instanceof Text) return node.data;
  const menu = (node as Element).getAttribute?.("aria-controls");
  const isLeftOut = (child: Node): boolean =>
    child instanceof Element && (child.matches(DECORATION) || child.id === menu || COUNT.test(child.textContent));
  const children = node instanceof HTMLSlotElement ? node.assignedNodes({ flatten: true }) : [...((node as Element).shadowRoot ?? node).childNodes];
  return children.map((child) => (isLeftOut(child) ? "" : wordsOf(child))).join("");
}

/** Returns the names that a `label` can match. Those that are most likely the same for every user come first. */
export function labelsOf(element: Element): string[] {
  const root = element.getRootNode() as Document | ShadowRoot;
  const textOf = (labels: readonly (Element | null)[]): string => labels.map((label) => (label ? wordsOf(label) : "")).join(" ");
  const words = tidy(wordsOf(element));
  // An icon, or the button inside a component, may have the name.
  const named = words ? null : (element.shadowRoot ?? element).querySelector("[aria-label],[title],[alt]");
  const names = [
    words.replace(/^\d[\d.,]* | ?\(\d[\d.,+]*\)$/, ""),
    words,
    element.getAttribute("aria-label"),
    textOf(element.getAttribute("aria-labelledby")?.split(/\s+/).map((id) => root.getElementById(id)) ?? []),
    // `labels` searches the whole page, which is too slow for every button of a long table.
    element.matches("input,select,textarea") ? textOf([...((element as HTMLInputElement).labels ?? [])]) : null,
    element.matches("input:is([type=submit],[type=button],[type=reset])") ? (element as HTMLInputElement).value : null,
    ...["title", "alt", "placeholder"].map((name) => element.getAttribute(name)),
    ...["aria-label", "title", "alt"].map((name) => named?.getAttribute(name)),
    element.textContent,
  ];
  return names.map((name) => tidy(name ?? "")).filter(Boolean);
}

/** Returns a test for any translation of `label`, because the app's language may differ from the tour's. */
export function hasLabel(label: Texts, normalize: (text: string) => string = fold): (element: Element) => boolean {
  const translations = (typeof label === "object" ? Object.values(label) : [label]).map((text) => normalize(`${text}`));
  return (element) => labelsOf(element).some((name) => translations.includes(normalize(name)));
}
