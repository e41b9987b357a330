// What people wrote, the newest first: to be searched, and looked through page by page. It is text, whatever it holds.

import { h } from "./dom.js";
import { date, exact, plural } from "./format.js";

/** Texts of a page. */
const PAGE = 5;

/** Those that hold some words, in any case. Pure. */
function found(texts, words) {
  const wanted = words.trim().toLowerCase();
  return wanted === "" ? texts : texts.filter(({ text }) => text.toLowerCase().includes(wanted));
}

/** `ui`: `{get(id): {words, page}, set(id, change)}`, how those of each question are looked through. */
export function texts({ id, type, title, texts: kept, textsNote }, ui) {
  const { words = "", page = 0 } = ui.get(id) ?? {};
  const all = found(kept, words);
  const last = Math.max(0, Math.ceil(all.length / PAGE) - 1);
  const here = Math.min(page, last);
  const turn = (by, label) =>
    h(
      "button",
      { type: "button", class: "small", key: label, disabled: here + by < 0 || here + by > last, onclick: () => ui.set(id, { page: here + by }) },
      label,
    );
  return h(
    "div",
    { class: "texts", key: "texts" },
    type !== "text" && h("h4", {}, "Write-in answers"),
    kept.length > PAGE &&
      h("input", {
        type: "search",
        class: "filter",
        "aria-label": `Search the answers to “${title}”`,
        placeholder: "Search answers",
        value: words,
        oninput: (event) => ui.set(id, { words: event.target.value, page: 0 }),
      }),
    textsNote !== "" && h("p", { class: "hint", key: "cut" }, textsNote),
    h(
      "ul",
      { key: "list" },
      all
        .slice(here * PAGE, (here + 1) * PAGE)
        .map(({ user, at, text }) =>
          h(
            "li",
            { key: `${user} ${at}` },
            h("p", { dir: "auto" }, text),
            h("p", { class: "hint" }, h("a", { href: `#users/${encodeURIComponent(user)}` }, user), ` ${date(at)}`),
          ),
        ),
    ),
    (last > 0 || words !== "") &&
      h(
        "div",
        { class: "pages", key: "pages" },
        last > 0 && [turn(-1, "Newer"), turn(1, "Older")],
        h(
          "span",
          { class: "hint", role: "status" },
          all.length === 0
            ? "No matching answers."
            : `${exact(here * PAGE + 1)} to ${exact(Math.min(all.length, (here + 1) * PAGE))} of ${plural(all.length, "answer")}`,
        ),
      ),
  );
}
