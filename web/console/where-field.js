// The "Pages" field of the editor. It warns while the user types a pattern that cannot match, by the same rules as
// the server (src/protocol/kinds/pages.rs).

import { control, controlOf } from "./field.js";

/** @type {[rule: RegExp, warning: string][]} */
const MISTAKES = [
  [/, |[,;|\s]\*?\//, "This looks like a list, which never matches. Use one pattern with *, or one campaign per page."],
  [/\s$|\p{Cc}/u, "A line break, a tab or a trailing space never matches. Remove it."],
  [/^\/\/|^[^?]*:\/\/|^[^/?#]*\.[^/?#]*\//, "This looks like a full URL, which never matches. Remove the scheme and the host."],
  [/^[^?]*([\\|^]|\/\.\*|\.\+|\$(\?|$))/, "This looks like a regular expression, which never matches. The only wildcard is *."],
  [/^[^?]*\/[:{[<]/, "A placeholder never matches. Use * instead, as in /users/*/edit."],
  [/^[^?]*\/\.\.?([/?]|$)/, "A . or .. segment never matches. Write the path as the address bar shows it."],
  [/^[^/*]/, "Start with / or *, as in /reports, /#/reports or *?tab=reports."],
];

/**
 * Returns the reason why a pattern cannot match, if there is one.
 * @param {string} pattern
 */
export const whereWarning = (pattern) => MISTAKES.find(([rule]) => rule.test(pattern))?.[1];

/**
 * @param {string} name The field's path in the engagement.
 * @param {{control: string, said: string} | null} fault The server's last rejection, which replaces the warning.
 * @param {{value: string, hint: string, change: (value: string) => void}} options
 */
export function whereField(name, fault, { value, hint, change }) {
  const id = controlOf(name);
  const warning = fault?.control === id ? undefined : whereWarning(value.trim());
  /** @type {any} The options of `control` are untyped. */
  const options = {
    value,
    hint,
    placeholder: "/reports/*",
    below: warning,
    ...(warning && { "aria-describedby": `${id}-hint ${id}-said` }),
    oninput: (/** @type {{target: HTMLInputElement}} */ event) => change(event.target.value),
  };
  return control(name, "Pages", fault, options);
}
