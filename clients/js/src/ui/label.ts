/**
 * Reads the text and the accessible name of an element, by which a stop's `label` tells similar targets apart.
 */
import type { Texts } from "./payload.ts";

/** The parts of a control that are not its name. */
const DECORATION = "svg,style,script,[aria-hidden=true],[hidden]";

/** The text of a badge, such as `3`, `(12)`, `1.2k` or `99+`. */
const COUNT = /^[\s\d.,+()]*\d[\s+)kKM]*$/;

const tidy = (text: string): string => text.replace(/\s+/g, " ").trim();

const fold = (text: string): string => tidy(text).normalize().toLowerCase();

/** Returns the text without icons, and without counts, which differ between users. */
function wordsOf(node: Node): string {
  if (node instanceof Text) return node.data;
  const isLeftOut = (child: Node): boolean => child instanceof Element && (child.matches(DECORATION) || COUNT.test(child.textContent));
  const children = node instanceof HTMLSlotElement ? node.assignedNodes({ flatten: true }) : [...((node as Element).shadowRoot ?? node).childNodes];
  return children.map((child) => (isLeftOut(child) ? "" : wordsOf(child))).join("");
}

/** Returns the names that a `label` can match. Those that are most likely the same for every user come first. */
export function labelsOf(element: Element): string[] {
  const root = element.getRootNode() as Document | ShadowRoot;
  const textOf = (labels: readonly (Element | null)[]): string => labels.map((label) => (label ? wordsOf(label) : "")).join(" ");
  const names = [
    wordsOf(element),
    element.getAttribute("aria-label"),
    textOf(element.getAttribute("aria-labelledby")?.split(/\s+/).map((id) => root.getElementById(id)) ?? []),
    textOf([...((element as HTMLInputElement).labels ?? [])]),
    element.matches("input:is([type=submit],[type=button],[type=reset])") ? (element as HTMLInputElement).value : null,
    ...["title", "alt", "placeholder"].map((name) => element.getAttribute(name)),
    element.querySelector("img[alt]")?.getAttribute("alt"),
    element.textContent,
  ];
  return names.map((name) => tidy(name ?? "")).filter(Boolean);
}

/** Returns a test for any translation of `label`, because the app's language may differ from the tour's. */
export function hasLabel(label: Texts): (element: Element) => boolean {
  const wanted = (typeof label === "object" ? Object.values(label) : [label]).map((text) => fold(`${text}`));
  return (element) => labelsOf(element).some((name) => wanted.includes(fold(name)));
}
