// What becomes of deliveries: as it happens, the newest on top, and only so many; or what is kept of the past.

import { h } from "./dom.js";
import { count, time } from "./format.js";
import { outcomeTable } from "./outcome-table.js";
import { heading } from "./parts.js";
import { addressOf } from "./past.js";
import { past } from "./view-past.js";

export function outcomes(app, actions) {
  const isPast = app.past.query !== null;
  return isPast ? past(app.past, choice(isPast), actions) : live(app.tail, choice(isPast), actions);
}

function choice(isPast) {
  const way = (href, label, isHere) => h("a", { href, key: label, "aria-current": isHere ? "true" : undefined }, label);
  return h("nav", { class: "choice", "aria-label": "Live or past outcomes", key: "when" }, way("#outcomes", "Live", !isPast), way(addressOf({}), "Past", isPast));
}

function live(tail, when, actions) {
  const wanted = tail.filter.trim().toLowerCase();
  const rows = tail.rows.filter(
    (one) => wanted === "" || [one.user ?? "", one.id, one.outcome, one.device ?? ""].some((text) => text.toLowerCase().includes(wanted)),
  );
  return [
    h(
      "section",
      { key: "outcomes" },
      heading(
        "Live outcomes",
        when,
        h("input", {
          type: "search",
          class: "filter",
          "aria-label": "Filter outcomes",
          placeholder: "User, engagement, device, outcome",
          value: tail.filter,
          oninput: (event) => actions.filterTail(event.target.value),
        }),
        h("button", { type: "button", class: "small", "aria-pressed": String(tail.isPaused), onclick: actions.pauseTail }, tail.isPaused ? "Resume" : "Pause"),
        h("span", { class: "hint", role: "status" }, said(tail)),
      ),
      h(
        "div",
        { class: "card" },
        rows.length === 0
          ? h(
              "p",
              { class: "empty" },
              tail.rows.length === 0 ? "No outcomes since you opened this page. New ones appear automatically." : "No outcomes match the filter.",
            )
          : outcomeTable({ rows, caption: "Outcomes, newest first", when: time }),
      ),
    ),
  ];
}

function said({ count: all, rows, isPaused, trouble }) {
  if (trouble) return trouble;
  const came = all > rows.length ? `${count(all)} received, showing the last ${count(rows.length)}` : `${count(all)} received`;
  return isPaused ? `Paused. ${came}` : came;
}
