// Checks of fields that several kinds of view have.

import type { Problem } from "@/ui/Field";
import { at, type Binding, itemsOf, optionalList } from "./binding";
import type { Payload } from "./payload";
import type { TextEntry } from "./texts";

/** The translatable texts of a view or question, and the problems of its other fields. */
export interface Inspection {
  texts: TextEntry[];
  problems: Problem[];
}

export const errorIf = (isWrong: unknown, path: string, message: string): Problem[] =>
  isWrong ? [{ path, message }] : [];

export const warningIf = (isDoubtful: unknown, path: string, message: string): Problem[] =>
  isDoubtful ? [{ path, message, isWarning: true }] : [];

/** The same rules as in src/protocol/kinds/pages.rs. */
const PAGE_MISTAKES: [RegExp, string][] = [
  [/, |[,;|\s]\*?\//, "This looks like a list, which never matches. Use one pattern with *."],
  [/\s$|\p{Cc}/u, "A line break, a tab or a trailing space never matches. Remove it."],
  [/^\/\/|^[^?]*:\/\/|^[^/?#]*\.[^/?#]*\//, "This looks like a full URL. Remove the scheme and the host."],
  [/^[^?]*([\\|^]|\/\.\*|\.\+|\$(\?|$))/, "This looks like a regular expression. The only wildcard is *."],
  [/^[^?]*\/[:{[<]/, "A placeholder never matches. Use * instead, as in /users/*/edit."],
  [/^[^?]*\/\.\.?([/?]|$)/, "A . or .. segment never matches. Write the path as the address bar shows it."],
];

export function checkPages({ value = "", path }: { value: string | undefined; path: string }): Problem[] {
  const mistake = PAGE_MISTAKES.find(([pattern]) => pattern.test(value))?.[1];
  if (/^[^/*]/.test(value)) return [{ path, message: mistake ?? "Start the pattern with / or *, as in /reports/*." }];
  return mistake ? [{ path, message: mistake, isWarning: true }] : [];
}

export function checkDisplay(view: Binding<Payload>): Problem[] {
  const { value: delay = 0, path } = at(view, "delay");
  return [
    ...checkPages(at(view, "where")),
    ...itemsOf(optionalList(at(view, "except"))).flatMap((page) => [
      ...errorIf(!page.value, page.path, "Enter a path, or remove this page."),
      ...checkPages(page),
    ]),
    ...errorIf(!Number.isInteger(delay) || delay < 0 || delay > 3600, path, "Enter a whole number from 0 to 3,600."),
  ];
}

const HOST = /^([\p{L}\p{N}-]+\.)+\p{L}[\p{L}\p{N}-]+(:\d+)?(?=[/?#]|$)/u;
const FILE = /^[^/?#]+\.(html?|php|aspx?|jsp|pdf|txt|csv|zip|png|jpe?g|gif|svg|webp)(?=[?#]|$)/i;

export const lacksScheme = (href = ""): boolean => HOST.test(href) && !FILE.test(href);

/** Only the node knows which schemes it allows. */
export function checkLink({ value = "", path }: Binding<string | undefined>): Problem[] {
  return [
    ...errorIf(/\s/.test(value), path, "A link cannot contain spaces. Write them as %20."),
    ...warningIf(lacksScheme(value), path, "Without https://, this links to a page on your own site."),
  ];
}

export const isImageUrl = (url: string): boolean => /^https:\/\/[^\s/?#]\S*$/i.test(url);

export const checkImageUrl = ({ value, path }: Binding<string | undefined>): Problem[] =>
  errorIf(value && !isImageUrl(value), path, "Enter a URL that starts with https:// and has no spaces.");

/** Returns a warning and not an error, because users' browsers may support selectors that this one does not. */
export function checkSelector({ value, path }: Binding<string | undefined>): Problem[] {
  try {
    if (value) globalThis.document?.createDocumentFragment().querySelector(value);
    return warningIf(
      /:(nth|first|last)-/.test(value ?? ""),
      path,
      "This depends on the element's position, which may change. Ask a developer to add a data-tour attribute.",
    );
  } catch {
    return [{ path, message: `${value} is not a valid CSS selector, so the tour cannot find it.`, isWarning: true }];
  }
}
