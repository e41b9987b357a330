// What goes to many: every campaign with how far people came, or one of them with all that is known of it and what people answered.

import { RETENTION } from "./campaign-removal.js";
import { FOREVER } from "./value-types.js";
import { addressOf, audienceWords, mayRepeat, othersOf, stopWords } from "./campaigns.js";
import { h } from "./dom.js";
import { count, exact, list, moment } from "./format.js";
import { funnel, smallFunnel } from "./funnel.js";
import { badge, fact, heading } from "./parts.js";
import { storeWarning } from "./response-store.js";
import { funnelAnswers, resultsSection } from "./view-results.js";

export function campaigns(app, actions) {
  return app.campaigns.id === null ? all(app, actions) : opened(app, actions);
}

const told = (words) => words && h("p", { class: "card said", role: "status", key: " said" }, words);
/** Keeps the focus over another label with a `key` of its own. */
const button = (label, act, more = {}) => h("button", { type: "button", class: "small", key: label, onclick: act, ...more }, label);

/** The API reports a deleted campaign as `ended`, and a blocked campaign as `running`. */
const statesOf = (one) => [one.deleted_at ? "deleted" : one.state, ...(one.blocked_by ? ["blocked"] : [])];

function all({ campaigns: { all: known, said, filter, store }, now }, actions) {
  const wanted = filter.trim().toLowerCase();
  const rows = (known ?? []).filter((one) => [one.id, ...statesOf(one), audienceWords(one)].some((text) => text.toLowerCase().includes(wanted)));
  return h(
    "section",
    { key: "campaigns" },
    heading(
      "Campaigns",
      known && button("New campaign…", () => actions.askCampaign(null)),
      known?.length > 1 &&
        h("input", {
          type: "search",
          class: "filter",
          key: "filter",
          "aria-label": "Filter campaigns",
          placeholder: "ID, state or audience",
          value: filter,
          oninput: (event) => actions.filterCampaigns(event.target.value),
        }),
    ),
    storeWarning(store),
    told(said),
    known === null && !said && h("p", { class: "card empty", key: " wait" }, "Loading…"),
    known?.length === 0 &&
      h("p", { class: "card empty", key: " none" }, "No campaigns yet. A campaign delivers a survey, banner or tour to many users, once each."),
    known?.length > 0 && rows.length === 0 && h("p", { class: "card empty", key: " other" }, "No campaigns match the filter."),
    h(
      "ul",
      { class: "campaign-list", key: " all" },
      rows.map((one) => card(one, now)),
    ),
  );
}

function card(one, now) {
  const { id, totals } = one;
  const others = othersOf(totals).map(({ name, people }) => `${count(people)} ${name}`);
  return h(
    "li",
    { class: "card campaign", key: id },
    h(
      "div",
      { class: "heading" },
      h("h3", {}, h("a", { href: addressOf(id) }, id)),
      statesOf(one).map(badge),
      h("span", { class: "hint" }, `for ${audienceWords(one)}`),
      h("span", { class: "hint" }, whenWords(one, now)),
    ),
    smallFunnel(totals),
    h("p", { class: "hint others" }, others.length > 0 ? `Not completed: ${list(others)}.` : ""),
  );
}

/** When it begins, or began, and ends, in words. */
function whenWords({ state, created_at: created, starts_at: starts, ends_at: ends }, now) {
  const at = Math.max(created, starts ?? 0);
  const begin = `${at > now ? "starts" : "started"} ${moment(at)}`;
  return ends !== null && state !== "ended" ? `${begin}, ends ${moment(ends)}` : begin;
}

const ENDED_BY = { publisher: "This campaign was ended manually.", ends_at: "This campaign reached its end time.", stop_after: "This campaign reached its user limit." };
const BLOCKED_BY = { storage: "This campaign is not being offered to more users, because the response store is full. Open deliveries can finish." };

function endNotice({ deleted_at: deletedAt, ended_by: endedBy }) {
  if (deletedAt) return `This campaign was deleted on ${moment(deletedAt)}. Its results are removed after ${RETENTION}. Save them as CSV if you need them longer.`;
  return `${ENDED_BY[endedBy] ?? endedBy} Its results are kept until you delete it.`;
}

function opened({ campaigns: state, ui }, actions) {
  const { id, one, said, refused } = state;
  const back = h("a", { href: "#campaigns" }, "All campaigns");
  if (one === null) return h("section", { key: "none" }, heading(id, back), told(said) || h("p", { class: "card empty", key: " wait" }, "Loading…"));
  const isOver = one.state === "ended";
  return [
    storeWarning(state.store),
    h(
      "section",
      { class: "card", key: `campaign ${id}` },
      h(
        "div",
        { class: "heading" },
        h("h2", {}, id),
        statesOf(one).map(badge),
        back,
        h(
          "span",
          { class: "buttons" },
          !isOver && button(one.state === "paused" ? "Resume" : "Pause", () => actions.pauseCampaign(one.state !== "paused"), { key: "pause" }),
          one.ended_by !== "publisher" && button("Edit…", () => actions.askEdit(one)),
          one.audience === "listed" && !isOver && button("Add users…", () => actions.askUsers(one)),
          button("Duplicate…", () => actions.askCampaign(one)),
          one.ended_by !== "publisher" && button("End…", () => actions.askEnd(one)),
          !one.deleted_at && button("Delete…", () => actions.askDeleteCampaign(one), { class: "small danger" }),
        ),
      ),
      said && h("p", { class: "bad", role: "status", key: "said" }, said),
      h("p", { class: "bad", role: "alert", key: "refused" }, refused?.said ?? ""),
      one.ended_by && h("p", { key: "ended" }, endNotice(one)),
      one.blocked_by && h("p", { class: "bad", key: "blocked" }, BLOCKED_BY[one.blocked_by] ?? `Blocked by ${one.blocked_by}.`),
      facts(one),
      h(
        "details",
        { key: "payload" },
        h("summary", {}, "Payload"),
        h("pre", { tabindex: 0, role: "region", "aria-label": "Payload" }, JSON.stringify(one.engagement.payload, null, 2)),
      ),
    ),
    funnel(one.totals, funnelAnswers(one, state.results), { isTable: ui.tables.has("funnel"), toggleTable: () => actions.toggleTable("funnel"), isRepeated: mayRepeat(one) }),
    resultsSection(state, ui, actions),
  ].filter(Boolean);
}

function facts(one) {
  const { engagement } = one;
  const stop = stopWords(one.stop_after);
  return h(
    "dl",
    { class: "facts" },
    fact("Audience", audienceWords(one)),
    fact("Created", moment(one.created_at)),
    one.starts_at !== null && fact("Start", moment(one.starts_at)),
    one.ends_at !== null && fact("End", moment(one.ends_at)),
    stop && fact("Stops after", stop),
    fact("Steps", exact(engagement.steps)),
    fact("Settles", engagement.settle_on === "shown" ? "when shown" : "when completed"),
    (engagement.window ?? FOREVER) !== FOREVER && fact("Repeats", `every ${engagement.window}`),
    engagement.snooze && fact("Snooze", `shown again after ${engagement.snooze}`),
    engagement.unseen_after && fact("Unseen", `reported after ${engagement.unseen_after}`),
    engagement.priority !== 0 && fact("Priority", engagement.priority),
    engagement.group && fact("Group", engagement.group),
    engagement.spacing && fact("Spacing", engagement.spacing),
    fact("Revision", exact(one.revision)),
  );
}
