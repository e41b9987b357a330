// Where a button leads. Whoever leaves out https:// means another site, and would lead everybody to a page of their own that isn't there: they are asked.

import { focusNext } from "./editor-steps.js";
import { control, controlOf } from "./field.js";
import { h } from "./dom.js";

/** What other sites are called: `acme.example`, with a port perhaps. */
const HOST = /^([\p{L}\p{N}-]+\.)+\p{L}[\p{L}\p{N}-]+(:\d+)?(?=[/?#]|$)/u;
/** Files that lie beside a page are written the same way. */
const FILE = /^[^/?#]+\.(html?|php|aspx?|jsp|pdf|txt|csv|zip|png|jpe?g|gif|svg|webp)(?=[?#]|$)/i;

/** The whole address of what looks like one of another site without its beginning; else null. Pure. */
export function meantLink(href) {
  const link = href.trim();
  return HOST.test(link) && !FILE.test(link) ? `https://${link}` : null;
}

/** The field for a link; `change` gets what it becomes. */
export function linkField(name, fault, { value, change }) {
  const meant = meantLink(value);
  const take = () => {
    change(meant);
    focusNext(controlOf(name));
  };
  return control(name, "Link URL", meant ? { control: controlOf(name), said: "Without https://, this links to a page on your own site. " } : fault, {
    value,
    placeholder: "https://… or /settings",
    hint: "Optional",
    oninput: (event) => change(event.target.value),
    below: meant && h("button", { type: "button", class: "small", onclick: take, key: "meant" }, `Use ${meant}`),
  });
}
