// Who is told of outcomes: webhooks, with how far behind each is and what went wrong last, and named readers.

import { h } from "./dom.js";
import { count, date, list, plural } from "./format.js";
import { badge, fact, heading, meter, until } from "./parts.js";
import { table } from "./table.js";

export function webhooks({ hooks, now }, actions) {
  const { webhooks: all, readers, said, tests } = hooks;
  const make = all && h("button", { type: "button", class: "small", onclick: () => actions.askHook(null) }, "New webhook…");
  return [
    h(
      "section",
      { key: "webhooks", class: "hooks" },
      heading("Webhooks", make),
      said.webhooks && h("p", { class: "card said", role: "status", key: " said" }, said.webhooks),
      all?.length === 0 &&
        h("p", { class: "card empty", key: " none" }, "No webhooks yet. A webhook sends outcomes to your URL as they happen."),
      all === null && !said.webhooks && h("p", { class: "card empty", key: " wait" }, "Loading…"),
      all?.map((hook) => card(hook, tests.get(hook.name), now, actions)),
    ),
    h(
      "section",
      { key: "readers" },
      heading("Named readers"),
      h("div", { class: "card" }, readers ? readersTable(readers, now, actions) : h("p", { class: "empty", key: " said" }, said.readers || "Loading…")),
    ),
  ];
}

function card(hook, tested, now, actions) {
  const { name, url, state, behind, sent, last_sent_at: lastSentAt } = hook;
  const button = (label, words, act, tone = "") =>
    h("button", { type: "button", class: `small ${tone}`, key: label, "aria-label": `${words} ${name}`, onclick: act }, label);
  return h(
    "article",
    { class: "card hook", key: name, "aria-label": `Webhook ${name}` },
    h(
      "div",
      { class: "heading" },
      h("h3", {}, name),
      badge(state),
      h(
        "span",
        { class: "buttons" },
        button("Test", "Test", () => tested?.isBusy || actions.testHook(name)),
        button("Replay…", "Replay to", () => actions.askReplay(hook)),
        button("Edit…", "Edit", () => actions.askHook(hook)),
        button("Rotate secret…", "Rotate secret of", () => actions.askRotate(hook)),
        button("Delete…", "Delete", () => actions.askDelete(hook), "danger"),
      ),
    ),
    h("p", {}, h("code", {}, url)),
    h(
      "dl",
      { class: "facts" },
      fact("Backlog", behind === 0 ? "caught up" : plural(behind, "outcome")),
      fact("Last sent", lastSentAt === null ? "never" : h("span", { title: date(lastSentAt) }, until(lastSentAt, now))),
      fact("Sent", count(sent)),
      fact("Outcomes", wanted(hook)),
    ),
    trouble(hook, now),
    h("p", { class: "tested", role: "status", key: "tested" }, tested && resultOf(tested)),
  );
}

function wanted({ outcomes, campaigns }) {
  const what = outcomes.length > 0 ? list(outcomes.map((one) => one.replaceAll("_", " "))) : "all outcomes";
  return campaigns.length > 0 ? `${what} for ${list(campaigns)}` : what;
}

function trouble({ state, error, tries, failing_since: since, next_try_at: next }, now) {
  if (state === "ended") return h("p", { class: "bad", key: "trouble" }, "The webhook stopped because the receiver returned 410. Edit and save the webhook to restart it.");
  if (!error) return null;
  const soon = next === null ? "" : next > now ? `Next retry ${until(next, now)}.` : "Retrying now.";
  const failed = since === null ? "" : `Failing since ${date(since)}, ${plural(tries, "attempt")}. `;
  // Without its secret the node can't even try.
  const more = tries === 0 ? "Sending resumes automatically once this is fixed." : `${failed}${soon}`;
  return h("p", { key: "trouble" }, h("b", { class: "bad" }, "Last error: "), h("span", { class: "words" }, error), `. ${more}`);
}

/** What came of a test, in words. Pure. */
export function resultOf({ isBusy, refused, delivered, status, error, took_ms: ms }) {
  if (isBusy) return "Sending test…";
  if (refused) return `Could not send the test: ${refused}.`;
  if (delivered) return `Test succeeded: the receiver returned ${status} in ${count(ms)} ms.`;
  return `Test failed: ${error ?? `the receiver returned ${status}`}.`;
}

function readersTable(rows, now, actions) {
  const columns = [
    {
      key: "name",
      label: "Reader",
      sort: (one) => one.name,
      cell: (one) => [
        h("b", {}, one.name),
        one.at_risk && [" ", h("span", { class: "badge bad", title: "This reader will soon lose outcomes unless it catches up" }, "at risk")],
      ],
    },
    { key: "behind", label: "Backlog", number: true, sort: (one) => one.behind, cell: (one) => count(one.behind), title: "Unread outcomes" },
    {
      key: "risk",
      label: "Storage used",
      title: "Share of outcomes.max_bytes used by this reader's unread outcomes",
      sort: (one) => one.held_percent ?? null,
      cell: (one) => (one.held_percent === undefined ? "" : meter(one.held_percent / 100, `${one.held_percent} %`)),
    },
    { key: "said", label: "Last seen", sort: (one) => one.said_at ?? null, cell: (one) => (one.said_at === undefined ? "" : until(one.said_at, now)) },
    {
      key: "act",
      label: h("span", { class: "unseen" }, "Actions"),
      cell: (one) =>
        h(
          "span",
          { class: "buttons" },
          h("button", { type: "button", class: "small danger", "aria-label": `Delete ${one.name}`, onclick: () => actions.askEndReader(one) }, "Delete…"),
        ),
    },
  ];
  return table({
    id: "readers",
    caption: "Named readers",
    columns,
    rows,
    rowKey: (one) => one.name,
    sorts: actions.sorts,
    empty: "No named readers yet. A named reader pulls outcomes from the feed and reports its position.",
  });
}
