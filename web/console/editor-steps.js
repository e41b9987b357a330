// The steps of what is written, questions or stops: each a line that opens, and is moved or removed.

import { h } from "./dom.js";
import { moved, without } from "./draft-change.js";
import { complaint, controlOf, pointedTo } from "./field.js";

/** A button that stays where it is while its words change. */
export function act(label, onclick, props = {}) {
  return h("button", { type: "button", class: "small", key: label, onclick, ...props }, label);
}

/** One of several steps: a line with its words, and its fields below once it is opened. Only one is open at a time, and the preview begins with it. `warning`: what its writer may not see inside. */
export function folded({ draft, item, show, fault }, { one, index, path, title, kind, warning }, fields) {
  const isOpen = item === one.key;
  const words = title[draft.lang] || Object.values(title).find(Boolean);
  const isWrong = fault?.path?.startsWith(path);
  return h(
    "li",
    pointedTo(path, fault, { key: one.key }),
    h(
      "details",
      {
        class: isWrong ? "card item wrong" : "card item",
        name: "items",
        open: isOpen,
        ontoggle: (event) => event.target.open && !isOpen && show({ item: one.key }),
      },
      h(
        "summary",
        { id: `item-${one.key}` },
        h("b", { class: "place" }, index + 1),
        " ",
        h("span", { class: "title", dir: "auto" }, words || "…"),
        " ",
        kind && h("span", { class: "hint" }, kind),
        warning && h("span", { class: "bad", key: "warning" }, " ", warning),
      ),
      h("div", { class: "parts" }, fields),
    ),
    complaint(path, fault),
  );
}

/** Puts the focus where somebody goes on, once that is drawn. */
export function focusNext(...ids) {
  setTimeout(() => {
    const there = ids.map((id) => document.getElementById(id)).find((one) => one && !one.disabled);
    there?.focus();
  }, 0);
}

/** Adds a step behind the others, opened. `list`: `questions` or `stops`; `make` gives an empty one. */
export function adding({ draft, edit, show }, list, make) {
  return () => {
    const fresh = make();
    edit((now) => ({ [list]: [...now[list], fresh] }));
    show({ item: fresh.key });
    focusNext(controlOf(`payload.${list}[${draft[list].length}].title`));
  };
}

/** Moves or removes one of several steps. */
export function arranging({ draft, edit, show }, list, one, word) {
  const all = draft[list];
  const index = all.indexOf(one);
  const place = `${word} ${index + 1}`;
  const move = (name, by) => {
    const id = `${name}-${one.key}`;
    const go = () => {
      edit((now) => ({ [list]: moved(now[list], one.key, by) }));
      focusNext(id, `item-${one.key}`);
    };
    return act(name === "up" ? "Move up" : "Move down", go, { id, disabled: !all[index + by], "aria-label": `Move ${name} ${place}` });
  };
  const remove = () => {
    const next = all[index + 1] ?? all[index - 1];
    edit((now) => ({ [list]: without(now[list], one.key) }));
    show({ item: next.key });
    focusNext(`item-${next.key}`);
  };
  return h(
    "p",
    { class: "acts", key: "arrange" },
    move("up", -1),
    move("down", 1),
    act("Remove", remove, { class: "small danger", disabled: all.length === 1, "aria-label": `Remove ${place}` }),
  );
}
