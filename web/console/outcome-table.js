// Outcomes as a table, with what people answered in words. What they wrote is text, whatever it looks like.

import { h } from "./dom.js";
import { NONE } from "./format.js";
import { happening } from "./parts.js";

/** All that can become of a delivery, in about the order in which it does. */
export const OUTCOMES = [
  "published",
  "offered",
  "unseen",
  "shown",
  "step",
  "completed",
  "dismissed",
  "expired",
  "withdrawn",
  "dropped",
  "late",
  "notice_sent",
  "notice_seen",
];
/** A longer text is opened by whoever wants to read it. */
const LONG = 240;
/** Within so many lists and objects, the rest stands as JSON. */
const DEPTH_MAX = 3;

/** `caption`: what they are, for who can't see it; `when`: how a time is written; `key`: another one begins at the top. */
export function outcomeTable({ rows, caption, when, key }) {
  const line = (one) =>
    h(
      "tr",
      { key: one.key },
      h("td", {}, h("time", {}, when(one.at))),
      h("td", {}, happening(one.outcome)),
      h(
        "th",
        { scope: "row" },
        one.user === null ? h("span", { class: "dim" }, "erased user") : h("a", { href: `#users/${encodeURIComponent(one.user)}` }, one.user),
      ),
      h("td", {}, one.id),
      h("td", { class: "number" }, one.step || ""),
      h("td", {}, one.device ?? ""),
      h("td", {}, one.reason?.replaceAll("_", " ") ?? ""),
      h("td", { class: "answers" }, answers(one.data)),
    );
  const head = ["Time", "Outcome", "User", "Engagement", "Step", "Device", "Reason", "Answers"].map((label) =>
    h("th", { scope: "col", class: label === "Step" ? "number" : undefined }, label),
  );
  return h(
    "div",
    { class: "scroll tail", tabindex: 0, role: "region", "aria-label": caption, key },
    h("table", {}, h("caption", { class: "unseen" }, caption), h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows.map(line))),
  );
}

/** What a person answered so far; any JSON. */
export function answers(data, depth = 0) {
  if (data === undefined || (data === null && depth === 0)) return null;
  if (data === null) return NONE;
  if (typeof data === "boolean") return data ? "yes" : "no";
  if (typeof data === "string") return text(data);
  if (typeof data !== "object") return String(data);
  if (depth >= DEPTH_MAX) return text(JSON.stringify(data));
  if (Array.isArray(data)) {
    return h(
      "ul",
      {},
      data.map((one, index) => h("li", { key: index }, answers(one, depth + 1))),
    );
  }
  const pair = ([name, value]) => h("div", { key: name }, h("dt", {}, name), h("dd", {}, answers(value, depth + 1)));
  return h("dl", {}, Object.entries(data).map(pair));
}

function text(words) {
  if (words.length <= LONG) return h("span", { dir: "auto" }, words);
  return h("details", {}, h("summary", { dir: "auto" }, `${words.slice(0, LONG / 2)}…`), h("p", { dir: "auto" }, words));
}
