// What goes to many: every campaign with how far people came, or one of them with all that is known of it and what people answered.

import { answerCharts } from "./answer-charts.js";
import { FOREVER } from "./campaign-values.js";
import { ANSWERS_SHOWN, addressOf, audienceWords, isUncounted, mayRepeat, othersOf, stopWords } from "./campaigns.js";
import { h } from "./dom.js";
import { bytes, count, date, exact, list, moment, people } from "./format.js";
import { funnel, smallFunnel } from "./funnel.js";
import { answers as answerWords } from "./outcome-table.js";
import { badge, fact, heading } from "./parts.js";
import { addressOf as addressOfPast } from "./past.js";

export function campaigns(app, actions) {
  return app.campaigns.id === null ? all(app, actions) : opened(app, actions);
}

const told = (words) => words && h("p", { class: "card said", role: "status", key: " said" }, words);
/** Keeps the focus over another label with a `key` of its own. */
const button = (label, act, more = {}) => h("button", { type: "button", class: "small", key: label, onclick: act, ...more }, label);

function all({ campaigns: { all: known, said, filter }, now }, actions) {
  const wanted = filter.trim().toLowerCase();
  const rows = (known ?? []).filter((one) => [one.id, one.state, audienceWords(one)].some((text) => text.toLowerCase().includes(wanted)));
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
  const { id, state, totals } = one;
  const others = othersOf(totals).map(({ name, people }) => `${count(people)} ${name}`);
  return h(
    "li",
    { class: "card campaign", key: id },
    h(
      "div",
      { class: "heading" },
      h("h3", {}, h("a", { href: addressOf(id) }, id)),
      badge(state),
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

function opened({ campaigns: state, ui }, actions) {
  const { id, one, said, refused } = state;
  const back = h("a", { href: "#campaigns" }, "All campaigns");
  if (one === null) return h("section", { key: "none" }, heading(id, back), told(said) || h("p", { class: "card empty", key: " wait" }, "Loading…"));
  const isOver = one.state === "ended";
  return [
    h(
      "section",
      { class: "card", key: `campaign ${id}` },
      h(
        "div",
        { class: "heading" },
        h("h2", {}, id),
        badge(one.state),
        back,
        h(
          "span",
          { class: "buttons" },
          !isOver && button(one.state === "paused" ? "Resume" : "Pause", () => actions.pauseCampaign(one.state !== "paused"), { key: "pause" }),
          one.ended_by !== "publisher" && button("Edit…", () => actions.askEdit(one)),
          one.audience === "listed" && !isOver && button("Add users…", () => actions.askUsers(one)),
          button("Duplicate…", () => actions.askCampaign(one)),
          one.ended_by !== "publisher" && button("End…", () => actions.askTakeBack(one), { class: "small danger" }),
        ),
      ),
      said && h("p", { class: "bad", role: "status", key: "said" }, said),
      h("p", { class: "bad", role: "alert", key: "refused" }, refused?.said ?? ""),
      one.ended_by && h("p", { key: "ended" }, ENDED_BY[one.ended_by] ?? one.ended_by),
      facts(one),
      h(
        "details",
        { key: "payload" },
        h("summary", {}, "Payload"),
        h("pre", { tabindex: 0, role: "region", "aria-label": "Payload" }, JSON.stringify(one.engagement.payload, null, 2)),
      ),
    ),
    funnel(one.totals, state.answers, { isTable: ui.tables.has("funnel"), toggleTable: () => actions.toggleTable("funnel"), isRepeated: mayRepeat(one) }),
    answers(state, actions),
  ];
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

const UNCOUNTED = "Button clicks aren't counted, because each delivery of this campaign settles as soon as it is shown.";

function answers({ id, one, answers: read, saving, saved }, actions) {
  const { rows = [], people: all, counts, isCut } = read ?? {};
  const isLost = isUncounted(one.engagement);
  const isAsked = !isLost && counts?.questions.length > 0;
  const isCounted = Boolean(read?.of);
  return h(
    "section",
    { key: "answers" },
    heading(
      "Answers",
      saving ? button("Cancel download", actions.stopSavingAnswers, { key: "save" }) : button("Save as CSV", actions.saveAnswers, { key: "save" }),
      // A comma would part two engagements.
      !id.includes(",") && h("a", { href: addressOfPast({ id }), key: "past" }, "Past outcomes"),
      h("span", { class: "hint", role: "status", key: "saving" }, saving ? `${bytes(saving.size)} so far…` : saved),
    ),
    read?.said && h("p", { class: "card said bad", role: "status", key: "trouble" }, read.said),
    !isCounted && (read?.isBusy ?? true) && h("p", { class: "hint", role: "status", key: "counting" }, "Counting…"),
    isAsked && h("div", { class: "results", key: "charts" }, answerCharts(counts, actions.texts)),
    isCut && h("p", { class: "hint", key: "cut" }, `These results cover only ${people(all)}. Save as CSV to get all answers.`),
    rows.length > 0 &&
      (isAsked
        ? h("details", { key: "newest" }, h("summary", {}, "Latest answers by user"), h("div", { class: "card" }, answerTable(rows)))
        : h("div", { class: "card", key: "newest" }, answerTable(rows))),
    rows.length === 0 && !isAsked && !read?.said && isCounted && h("p", { class: "card empty", key: "empty" }, isLost ? UNCOUNTED : "No answers yet."),
  );
}

function answerTable(rows) {
  const caption = `Latest answers (up to ${ANSWERS_SHOWN})`;
  const line = (one) =>
    h(
      "tr",
      { key: one.user ?? `forgotten ${one.at}` },
      h("td", {}, h("time", {}, date(one.at))),
      h(
        "th",
        { scope: "row" },
        one.user === null ? h("span", { class: "dim" }, "erased user") : h("a", { href: `#users/${encodeURIComponent(one.user)}` }, one.user),
      ),
      h("td", { class: "answers" }, answerWords(one.data)),
      h("td", { class: "number" }, one.step),
      h("td", {}, badge(one.state)),
    );
  const head = ["Time", "User", "Answers", "Step", "State"].map((label) => h("th", { scope: "col", class: label === "Step" ? "number" : undefined }, label));
  return h(
    "div",
    { class: "scroll tail", tabindex: 0, role: "region", "aria-label": caption, key: "table" },
    h("table", {}, h("caption", { class: "unseen" }, caption), h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows.map(line))),
  );
}
