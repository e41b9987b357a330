// What goes to many: every campaign with how far people came, or one of them with all that is known of it and what people answered.

import { installSection } from "./campaign-install.js";
import { RETENTION } from "./campaign-removal.js";
import { FOREVER } from "./value-types.js";
import { addressOf, audienceWords, mayRepeat, othersOf, stopWords, titleOf } from "./campaigns.js";
import { h } from "./dom.js";
import { count, exact, list, moment } from "./format.js";
import { funnel, smallFunnel } from "./funnel.js";
import { badge, fact, heading } from "./parts.js";
import { storeWarning } from "./response-store.js";
import { mayManageCampaigns } from "./roles.js";
import { describeTrigger } from "./targeting-text.js";
import { funnelAnswers, resultsSection } from "./view-results.js";

export function campaigns(app, actions) {
  return app.campaigns.id === null ? all(app, actions) : opened(app, actions);
}

const told = (words) => words && h("p", { class: "card said", role: "status", key: " said" }, words);
/** Keeps the focus over another label with a `key` of its own. */
const button = (label, act, more = {}) => h("button", { type: "button", class: "small", key: label, onclick: act, ...more }, label);

/** The API reports a deleted campaign as `ended`, and a blocked campaign as `running`. */
const statesOf = (one) => [one.deleted_at ? "deleted" : one.state, ...(one.blocked_by ? ["blocked"] : [])];

/** A node that does not report `kind` leaves it undefined. */
const typeOf = ({ kind }) => (kind === null ? "custom" : (kind ?? ""));

function all({ campaigns: { all: known, said, filter, store }, now, caller, scores }, actions) {
  const wanted = filter.trim().toLowerCase();
  const rows = (known ?? []).filter((one) => [one.id, titleOf(one), typeOf(one), ...statesOf(one), audienceWords(one)].some((text) => text.toLowerCase().includes(wanted)));
  return h(
    "section",
    { key: "campaigns" },
    heading(
      "Campaigns",
      known && mayManageCampaigns(caller) && button("New campaign…", () => actions.askCampaign(null)),
      known?.length > 1 &&
        h("input", {
          type: "search",
          class: "filter",
          key: "filter",
          "aria-label": "Filter campaigns",
          placeholder: "Name, ID, type, state or audience",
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
      rows.map((one) => card(one, now, scores)),
    ),
  );
}

function card(one, now, scores) {
  const { id, totals } = one;
  const others = othersOf(totals).map(({ name, people }) => `${count(people)} ${name}`);
  return h(
    "li",
    { class: "card campaign", key: id },
    h(
      "div",
      { class: "heading" },
      h("h3", {}, h("a", { href: addressOf(id) }, titleOf(one))),
      typeOf(one) && h("span", { class: "chip" }, typeOf(one)),
      statesOf(one).map(badge),
      h("span", { class: "hint" }, whenWords(one, now)),
    ),
    h("p", { class: "hint targeting" }, targetingWords(one)),
    one.state !== "draft" && h("div", { class: "progress", key: "progress" }, smallFunnel(totals), scores.view(one)),
    h("p", { class: "hint others" }, others.length > 0 ? `Not completed: ${list(others)}.` : ""),
  );
}

function targetingWords(one) {
  const { percent = null, trigger } = one;
  return [`for ${audienceWords(one)}`, percent !== null && `${percent} % rollout`, trigger && `triggered by ${trigger.event}`].filter(Boolean).join(" · ");
}

/** When it begins, or began, and ends, in words. */
function whenWords({ state, created_at: created, starts_at: starts, ends_at: ends }, now) {
  if (state === "draft") return `created ${moment(created)}`;
  // The API does not report when a draft was launched.
  const begin = starts > created ? `${starts > now ? "starts" : "started"} ${moment(starts)}` : `created ${moment(created)}`;
  return ends !== null && state !== "ended" ? `${begin}, ends ${moment(ends)}` : begin;
}

const ENDED_BY = { publisher: "This campaign was ended manually.", ends_at: "This campaign reached its end time.", stop_after: "This campaign reached its user limit." };
const BLOCKED_BY = {
  storage: "This campaign is not being offered to more users, because the response store is full. Open deliveries can finish.",
  ledger: "This campaign cannot reach some users, because a shard is at or near its memory limit. Open deliveries can finish.",
};

function endNotice({ deleted_at: deletedAt, ended_by: endedBy }) {
  if (deletedAt) return `This campaign was deleted on ${moment(deletedAt)}. Its results are removed after ${RETENTION}. Save them as CSV if you need them longer.`;
  return `${ENDED_BY[endedBy] ?? endedBy} Its results are kept until you delete it.`;
}

function opened({ campaigns: state, ui, caller }, actions) {
  const { id, one, said, refused } = state;
  const back = h("a", { href: "#campaigns" }, "All campaigns");
  if (one === null) return h("section", { key: "none" }, heading(id, back), told(said) || h("p", { class: "card empty", key: " wait" }, "Loading…"));
  const isDraft = one.state === "draft";
  return [
    storeWarning(state.store),
    h(
      "section",
      { class: "card", key: `campaign ${id}` },
      h(
        "div",
        { class: "heading" },
        h("h2", {}, titleOf(one)),
        statesOf(one).map(badge),
        back,
        mayManageCampaigns(caller) && buttons(one, actions),
      ),
      said && h("p", { class: "bad", role: "status", key: "said" }, said),
      h("p", { class: "bad", role: "alert", key: "refused" }, refused?.said ?? ""),
      isDraft && h("p", { key: "draft" }, "This campaign is a draft. Users don't get it until it is launched."),
      one.ended_by && h("p", { key: "ended" }, endNotice(one)),
      one.blocked_by && h("p", { class: "bad", key: "blocked" }, BLOCKED_BY[one.blocked_by] ?? `Blocked by ${one.blocked_by}.`),
      targetingFacts(one),
      facts(one),
      h(
        "details",
        { key: "payload" },
        h("summary", {}, "Payload"),
        h("pre", { tabindex: 0, role: "region", "aria-label": "Payload" }, JSON.stringify(one.engagement.payload, null, 2)),
      ),
    ),
    installSection(one, state.copied, actions.copyScriptTag),
    !isDraft && funnel(one.totals, funnelAnswers(one, state.results), { isTable: ui.tables.has("funnel"), toggleTable: () => actions.toggleTable("funnel"), isRepeated: mayRepeat(one) }),
    !isDraft && resultsSection(state, ui, actions),
  ].filter(Boolean);
}

function buttons(one, actions) {
  const isOver = one.state === "ended";
  const isDraft = one.state === "draft";
  return h(
    "span",
    { class: "buttons" },
    isDraft && button("Launch…", () => actions.askLaunch(one), { class: "small main" }),
    !isOver && !isDraft && button(one.state === "paused" ? "Resume" : "Pause", () => actions.pauseCampaign(one.state !== "paused"), { key: "pause" }),
    one.ended_by !== "publisher" && button("Edit…", () => actions.askEdit(one)),
    !one.deleted_at && button("Send a test…", () => actions.askTest(one)),
    one.audience === "listed" && !isOver && button("Add users…", () => actions.askUsers(one)),
    button("Duplicate…", () => actions.askCampaign(one)),
    one.ended_by !== "publisher" && !isDraft && button("End…", () => actions.askEnd(one)),
    !one.deleted_at && button("Delete…", () => actions.askDeleteCampaign(one), { class: "small danger" }),
  );
}

function targetingFacts(one) {
  const { percent = null, trigger } = one;
  return h(
    "dl",
    { class: "facts", key: "targeting" },
    fact("Audience", audienceWords(one)),
    percent !== null && fact("Rollout", `${percent} % of the audience`),
    trigger && fact("Trigger", `shown ${describeTrigger(trigger)}`),
  );
}

function facts(one) {
  const { engagement } = one;
  const stop = stopWords(one.stop_after);
  return h(
    "dl",
    { class: "facts", key: "settings" },
    one.name && fact("ID", one.id),
    typeOf(one) && fact("Type", typeOf(one)),
    fact("Created", moment(one.created_at)),
    one.starts_at !== null && fact("Start", moment(one.starts_at)),
    one.ends_at !== null && fact("End", moment(one.ends_at)),
    stop && fact("Stops after", stop),
    fact("Steps", exact(engagement.steps)),
    fact("Settles", engagement.settle_on === "shown" ? "when shown" : "when completed"),
    (engagement.window ?? FOREVER) !== FOREVER && fact("Repeats", `every ${engagement.window}`),
    engagement.snooze && fact("Snooze", `shown again after ${engagement.snooze}`),
    engagement.unseen_after && fact("Unseen", `reported after ${engagement.unseen_after}`),
    engagement.show_on && fact("Devices", JSON.stringify(engagement.show_on)),
    engagement.priority !== 0 && fact("Priority", engagement.priority),
    engagement.group && fact("Group", engagement.group),
    engagement.spacing && fact("Spacing", engagement.spacing),
    one.record?.length > 0 && fact("Recorded attributes", one.record.join(", ")),
    fact("Revision", exact(one.revision)),
  );
}
