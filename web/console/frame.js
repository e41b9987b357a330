// What stands around every view: the bar with the ways to them, the red line, and the word on a node that does not answer.

import { h } from "./dom.js";
import { span, time } from "./format.js";
import { OPERATIONS_VIEWS, mayOpen } from "./roles.js";

/** What each view is called. */
export const TITLES = {
  overview: "Overview",
  nodes: "Nodes",
  shards: "Shards",
  users: "Users",
  campaigns: "Campaigns",
  outcomes: "Outcomes",
  webhooks: "Webhooks",
  audit: "Audit log",
};

/** The views that have a tab in the bar. The tab of the overview stands for all operations views. */
const TABS = ["campaigns", "users", "outcomes", "overview", "webhooks", "audit"];

export function bar(app, logOut) {
  const { view, figures, lostSince, caller } = app;
  const state = lostSince !== null ? ["bad", "offline"] : ["good", figures ? `live from ${figures.node}` : "live"];
  const current = OPERATIONS_VIEWS.includes(view) ? "overview" : view;
  const tab = (name) =>
    h("a", { href: `#${name}`, "aria-current": name === current ? "page" : undefined, key: name }, name === "overview" ? ["Operations", dot(app)] : TITLES[name]);
  return h(
    "header",
    { class: "bar", key: "bar" },
    h("a", { class: "brand", href: "#campaigns" }, h("span", { class: "mark", "aria-hidden": "true" }), "engage"),
    h("nav", { "aria-label": "Views" }, TABS.filter((name) => mayOpen(caller, name)).map(tab)),
    h("span", { class: `live ${state[0]}` }, h("span", {}, state[1])),
    caller &&
      h(
        "span",
        { class: "caller", key: "caller", title: `Logged in with the ${caller.role} key ${caller.name ?? ""}`.trim() },
        h("span", { class: "unseen" }, "Logged in as "),
        h("b", {}, caller.name),
        " ",
        h("span", { class: "chip" }, caller.role),
      ),
    h("button", { type: "button", class: "quiet small", key: "log out", onclick: logOut }, "Log out"),
  );
}

/** Links the operations views to each other. */
export function operationsTabs({ view, caller }) {
  if (!OPERATIONS_VIEWS.includes(view) || !mayOpen(caller, view)) return null;
  const link = (name) => h("a", { href: `#${name}`, "aria-current": name === view ? "page" : undefined, key: name }, TITLES[name]);
  return h("nav", { class: "choice operations", "aria-label": "Operations", key: "operations" }, OPERATIONS_VIEWS.map(link));
}

/** Replaces a view that the key's role may not open. */
export function forbidden({ caller }) {
  return h(
    "p",
    { class: "card said", key: "forbidden" },
    `This page requires an admin key. Your key has the role ${caller.role}. `,
    h("a", { href: "#campaigns" }, "Go to campaigns"),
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
