// A text of a draft, in the language that is being written.

import { control } from "./field.js";
import { languageName } from "./languages.js";

/**
 * `at`: what is written, and where; see `editor.js`. `path`: what the node calls it; `owner`: the part of the draft that has it, `name`: under this name, and `change`: gets what that part
 * changes to. What stands there in the first language shows through until it is translated.
 */
export function textField({ draft, lang, fault }, path, label, { owner, name, change, ...props }) {
  const isFirst = lang === draft.lang;
  const original = owner[name][draft.lang] ?? "";
  return control(path, isFirst ? label : `${label}, ${languageName(lang)}`, fault, {
    value: owner[name][lang] ?? "",
    oninput: (event) => change((now) => ({ [name]: { ...now[name], [lang]: event.target.value } })),
    lang,
    dir: "auto",
    spellcheck: "true",
    autocapitalize: "sentences",
    ...props,
    ...(isFirst ? {} : { placeholder: original, required: undefined }),
  });
}
