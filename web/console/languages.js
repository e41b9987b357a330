// In which languages the texts of a draft stand, and which one is being written.

import { act, focusNext } from "./editor-steps.js";
import { controlOf, select } from "./field.js";
import { h } from "./dom.js";
import { relabelled, translated, untranslated } from "./draft-change.js";
import { namesLang } from "./draft.js";

/** Those that are offered. What comes in others stays, too. */
const OFFERED = "ar bg bn ca cs da de el en es et fa fi fr he hi hr hu id it ja ko lt lv ms nb nl pl pt pt-BR ro ru sk sl sr sv th tr uk ur vi zh zh-TW".split(
  " ",
);
const names = new Intl.DisplayNames(["en"], { type: "language", fallback: "code" });

/** What a language is called. A code that is none is called by itself. */
export function languageName(lang) {
  try {
    return names.of(lang);
  } catch {
    return lang;
  }
}

/** In which language the texts stand at first, and one more to write them in. `at`: see `editor.js`. */
export function languages({ draft, lang, fault, edit, show }) {
  const all = [...new Set([...OFFERED, ...draft.langs])].map((one) => [one, languageName(one)]).sort(([, one], [, other]) => one.localeCompare(other, "en"));
  const isSaid = namesLang(draft);
  const relabel = (other) => {
    edit((now) => relabelled(now, other));
    if (lang === draft.lang) show({ lang: other });
  };
  const translate = (other) => {
    if (other === "") return;
    edit((now) => translated(now, other));
    show({ lang: other });
    focusNext(tabOf(other));
  };
  return h(
    "div",
    { class: "columns", key: "languages" },
    select("payload.lang", "Language", fault, {
      choices: [...(isSaid ? [] : [["", "same as the page"]]), ...all.filter(([one]) => one === draft.lang || !draft.langs.includes(one))],
      value: isSaid ? draft.lang : "",
      change: relabel,
    }),
    select("languages", "Translate into", null, {
      choices: [["", "add a language…"], ...all.filter(([one]) => !draft.langs.includes(one))],
      value: "",
      // Nobody but its writer knows what it is translated from.
      hint: isSaid ? undefined : "Choose a language first",
      disabled: !isSaid,
      change: translate,
    }),
  );
}

/** The id of the control that shows the texts in a language. */
export const tabOf = (lang) => `language-${lang}`;

/** Which of several languages is being written. */
export function languageTabs({ draft, lang, edit, show }) {
  if (draft.langs.length === 1) return null;
  const tab = (one) =>
    h(
      "label",
      { key: one },
      h("input", { type: "radio", id: tabOf(one), name: "language", value: one, checked: one === lang, onchange: () => show({ lang: one }) }),
      h("span", {}, languageName(one)),
    );
  const remove = () => {
    edit((now) => untranslated(now, lang));
    show({ lang: draft.lang });
    focusNext(tabOf(draft.lang), controlOf("payload.lang"));
  };
  return h(
    "fieldset",
    { class: "tabs", key: "tabs" },
    h("legend", { class: "unseen" }, "Language to edit"),
    h("div", { class: "choice" }, draft.langs.map(tab)),
    lang !== draft.lang && act(`Remove ${languageName(lang)}`, remove, { class: "small quiet", key: "remove" }),
  );
}
