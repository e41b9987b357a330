// What stands around every view: the bar with the ways to them, the red line, and the word on a node that does not answer.

import { VIEWS } from "./app.js";
import { h } from "./dom.js";
import { span, time } from "./format.js";

/** What each view is called. */
export const TITLES = {
  overview: "Overview",
  nodes: "Nodes",
  shards: "Shards",
  users: "Users",
  campaigns: "Campaigns",
  outcomes: "Outcomes",
  webhooks: "Webhooks",
};

export function bar(app, logOut) {
  const { view, figures, lostSince } = app;
  const state = lostSince !== null ? ["bad", "offline"] : ["good", `live from ${figures?.node ?? "this node"}`];
  return h(
    "header",
    { class: "bar", key: "bar" },
    h("a", { class: "brand", href: "#overview" }, h("span", { class: "mark", "aria-hidden": "true" }), "engage"),
    h(
      "nav",
      { "aria-label": "Views" },
      VIEWS.map((name) =>
        h("a", { href: `#${name}`, "aria-current": name === view ? "page" : undefined, key: name }, TITLES[name], name === "overview" && dot(app)),
      ),
    ),
    h("span", { class: `live ${state[0]}` }, state[1]),
    h("button", { type: "button", class: "quiet small", onclick: logOut }, "Log out"),
  );
}

function dot({ verdict }) {
  return (
    verdict &&
    verdict.level !== "ok" &&
    h("span", { class: `count ${verdict.level}`, "aria-label": `${verdict.troubles.length} to review` }, verdict.troubles.length)
  );
}

/** The red line: what needs an operator now, on every view. The overview says all of it at length. */
export function redLine({ verdict, view, lostSince }) {
  const acts = verdict?.troubles.filter(({ level }) => level === "act") ?? [];
  if (acts.length === 0 || view === "overview" || lostSince !== null) return null;
  const [first] = acts;
  return h(
    "div",
    { class: "red-line", key: "red" },
    h("p", {}, h("b", {}, `${first.what}.`), ` ${first.todo}`),
    acts.length > 1 && h("a", { href: "#overview" }, `and ${acts.length - 1} more`),
  );
}

/** What a screen reader is told, once for each trouble. */
export function spoken({ verdict, lostSince, figures }) {
  if (lostSince !== null) return `${figures?.node ?? "The node"} is not responding.`;
  const acts = verdict?.troubles.filter(({ level }) => level === "act") ?? [];
  return acts.map(({ what, say, todo }) => `${say ?? what}. ${todo}`).join(" ");
}

/** The node that serves the page does not answer. */
export function lost(app, again) {
  if (app.lostSince === null) return null;
  const node = app.figures?.node;
  // Also one that is not ready, as all are for a moment when leaders move: its console serves.
  const others = (app.cluster?.nodes ?? []).filter((one) => one.name !== node && one.state !== "unreachable");
  const soon = app.triedIn > 1_500 ? ` Retrying in ${span(app.triedIn)}.` : " Retrying now.";
  return h(
    "div",
    { class: "red-line lost", key: "lost" },
    h(
      "p",
      {},
      h("b", {}, `${node ?? "The node"}, which serves this page, has not responded since ${time(app.lostSince)}.`),
      " The data shown is out of date.",
      soon,
    ),
    others.length > 0 &&
      h(
        "p",
        {},
        "Open the console on another node: ",
        others.map((one, index) => [
          index > 0 && ", ",
          h("a", { href: `${location.protocol}//${one.http}/console`, key: one.name, rel: "noreferrer" }, one.name),
        ]),
        ". You will need to log in again.",
      ),
    h("button", { type: "button", class: "small", onclick: again }, "Retry now"),
  );
}
