// One user: window, owner, devices, what waits, and each delivery with what happened to it. Here an operator withdraws one, or forgets the user.

import { h } from "./dom.js";
import { bytes, count, date, plural, span, time } from "./format.js";
import { badge, fact, heading, until } from "./parts.js";
import { isAdmin } from "./roles.js";
import { table } from "./table.js";
import { exportStatus, pastUser, userActions } from "./user-privacy.js";
import { targetingSections } from "./user-targeting.js";

export function users(app, actions) {
  const { search, caller } = app;
  return [
    h(
      "div",
      { key: "search" },
      h(
        "form",
        { class: "card search", role: "search", onsubmit: actions.search },
        h("label", { for: "user" }, "User"),
        h("input", {
          id: "user",
          name: "user",
          type: "search",
          autocomplete: "off",
          autocapitalize: "off",
          spellcheck: "false",
          placeholder: "Full or partial user ID",
          maxlength: 128,
          required: true,
          value: search.typed ?? search.id ?? "",
          oninput: actions.typeUser,
        }),
        h("button", { class: "main" }, "Find"),
      ),
      h("div", { class: "saying", "aria-live": "polite" }, search.said && h("p", { class: `card said ${search.isBad ? "bad" : ""}` }, search.said), near(search)),
    ),
    ...(search.user ? found(app, actions) : []),
    search.isMissing && isAdmin(caller) && pastUser(search.id, app, actions),
    search.isMissing && targetingSections(search.targeting, actions.sorts),
  ];
}

/** Whoever was meant, where the id is only a part of theirs. */
function near({ id, near }) {
  if (!near?.users.length) return null;
  return h(
    "section",
    { class: "card near" },
    h("h2", {}, `User IDs containing “${id}”`),
    h("ul", {}, ...near.users.map((user) => h("li", {}, h("a", { href: `#users/${encodeURIComponent(user)}` }, user)))),
    near.more && h("p", { class: "hint" }, "More users match. Type more of the ID to narrow the search."),
  );
}

function found(app, allActions) {
  const { search, userExport, now, caller } = app;
  // Of the console's roles, only an admin may withdraw a delivery.
  const actions = isAdmin(caller) ? allActions : { ...allActions, askWithdraw: null };
  const { user, deliveries, cursor } = search;
  const { window, merged_into: person } = user;
  return [
    h(
      "section",
      { class: "card", key: "user" },
      heading(user.user, userActions(user, app, actions)),
      person && h("p", { key: "person" }, "This user was merged into ", h("a", { href: `#users/${encodeURIComponent(person)}` }, person), "."),
      h(
        "dl",
        { class: "facts" },
        fact("Shard", user.shard),
        fact("Owner", user.owner ?? "none"),
        fact("Window", window ? [h("code", {}, window.id), ` since ${date(window.opened_at)}, closes ${until(window.closes_at, now)}`] : "no open window"),
        fact("Waiting", waiting(deliveries, cursor)),
        fact("Replay buffer", `${plural(user.buffered.deliveries, "delivery", "deliveries")}, ${bytes(user.buffered.bytes)}`),
      ),
      exportStatus(user.user, userExport),
    ),
    targetingSections(search.targeting, actions.sorts),
    h("section", { key: "devices" }, heading("Devices"), h("div", { class: "card" }, devices(user.devices, now, actions))),
    h("section", { key: "deliveries" }, heading("Deliveries"), h("div", { class: "card" }, open(search, deliveries.filter(isOpen), now, actions))),
    h(
      "section",
      { key: "settled" },
      heading("Settled"),
      h(
        "div",
        { class: "card" },
        settled(
          search,
          deliveries.filter((one) => !isOpen(one)),
          actions,
        ),
        cursor && h("button", { type: "button", onclick: actions.more }, "Show more"),
      ),
    ),
  ];
}

/** What no device has now, campaigns too: the buffer has only what was published to this person. There may be more on later pages. */
function waiting(deliveries, cursor) {
  const number = deliveries.filter((one) => isOpen(one) && one.holders.length === 0).length;
  return cursor ? `${plural(number, "delivery", "deliveries")} or more` : plural(number, "delivery", "deliveries");
}

function devices(rows, now, actions) {
  const columns = [
    { key: "device", label: "Device", sort: (one) => one.device, cell: (one) => h("b", {}, one.device) },
    { key: "node", label: "Connected to", sort: (one) => one.node, cell: (one) => one.node ?? "unknown node" },
    { key: "visible", label: "Visible", sort: (one) => String(one.visible), cell: (one) => (one.visible ? "yes" : "no") },
    { key: "since", label: "Since", sort: (one) => one.connected_at, cell: (one) => date(one.connected_at) },
    {
      key: "lease",
      label: "Connection",
      sort: (one) => one.lease_until ?? 0,
      cell: (one) =>
        one.lease_until
          ? h("span", { class: "badge busy" }, `lost, lease expires ${until(one.lease_until, now)}`)
          : h("span", { class: "badge good" }, "open"),
    },
  ];
  return table({
    id: "devices",
    caption: "User devices",
    columns,
    rows,
    rowKey: (one) => one.device,
    sorts: actions.sorts,
    empty: "No devices are connected. Deliveries wait until one connects.",
  });
}

const SETTLED = ["completed", "dismissed", "expired", "withdrawn", "dropped"];
/** A delivery among the others of its user. */
export const keyOf = (one) => `${one.id} ${one.window} ${one.device ?? ""}`;

const isOpen = (one) => !SETTLED.includes(one.state);

const WAIT_HINTS = {
  app: "waiting for its page or for the app",
  group: "waiting for another delivery of its group",
  spacing: "waiting for its group's spacing",
};

/** Explains why a delivery ended or is not on screen. */
const stateHint = (one) => one.reason?.replaceAll("_", " ") ?? WAIT_HINTS[one.waits?.for];

/** What every delivery has. */
const ABOUT = [
  {
    key: "id",
    label: "Engagement",
    sort: (one) => one.id,
    cell: (one) => [h("b", {}, one.id), one.device && h("span", { class: "hint" }, `on ${one.device}`)],
  },
  {
    key: "state",
    label: "State",
    sort: (one) => one.state,
    cell: (one) => [badge(one.state), stateHint(one) && h("span", { class: "hint" }, stateHint(one))],
  },
  { key: "step", label: "Step", number: true, sort: (one) => one.step / one.steps, cell: (one) => `${one.step} of ${one.steps}` },
];

/** Those that wait, or are on a screen. */
function open(search, rows, now, actions) {
  const columns = [
    { key: "offers", label: "Offers", number: true, sort: (one) => one.offers, cell: (one) => count(one.offers) },
    { key: "holders", label: "Held by", sort: (one) => one.holders.join(" "), cell: (one) => one.holders.join(", ") || "none" },
    { key: "published", label: "Published", sort: (one) => one.published_at, cell: (one) => date(one.published_at) },
    { key: "ends", label: "Expires", sort: (one) => one.expires_at, cell: (one) => ends(one, now) },
  ];
  return deliveryTable(search, rows, actions, {
    id: "deliveries",
    caption: "User deliveries",
    columns,
    first: { key: "published", descending: true },
    empty: "No pending deliveries.",
  });
}

function settled(search, rows, actions) {
  return deliveryTable(search, rows, actions, {
    id: "settled",
    caption: "Settled user deliveries",
    columns: [{ key: "settled", label: "Settled", sort: (one) => one.settled_at ?? null, cell: (one) => date(one.settled_at) }],
    first: { key: "settled", descending: true },
    empty: "No settled deliveries.",
  });
}

function deliveryTable(search, rows, actions, { columns, ...about }) {
  return table({
    ...about,
    columns: [...ABOUT, ...columns, { key: "act", label: h("span", { class: "unseen" }, "Actions"), cell: (one) => buttons(search, one, actions) }],
    rows,
    rowKey: keyOf,
    detail: (one) => search.open.has(keyOf(one)) && timeline(search.timelines.get(one.id)),
    sorts: actions.sorts,
  });
}

function ends(one, now) {
  return one.waits_until > now ? `waits until ${date(one.waits_until)}` : until(one.expires_at, now);
}

function buttons(search, one, actions) {
  const isUnfolded = search.open.has(keyOf(one));
  return h(
    "span",
    { class: "buttons" },
    h(
      "button",
      {
        type: "button",
        class: "small",
        "aria-expanded": String(isUnfolded),
        "aria-label": `Timeline of ${one.id}`,
        onclick: () => actions.toggleTimeline(one),
        key: "timeline",
      },
      "Timeline",
    ),
    isOpen(one) &&
      actions.askWithdraw &&
      h(
        "button",
        { type: "button", class: "small danger", "aria-label": `Withdraw ${one.id}`, onclick: () => actions.askWithdraw(one), key: "withdraw" },
        "Withdraw…",
      ),
  );
}

function timeline(events) {
  if (!events) return h("p", { class: "hint" }, "Loading…");
  if (events.length === 0) return h("p", { class: "hint" }, "The timeline is no longer retained.");
  const from = events[0].at;
  return h(
    "ol",
    { class: "timeline" },
    events.map((event, index) =>
      h(
        "li",
        { key: index, class: event.outcome },
        h("time", { title: date(event.at) }, index === 0 ? date(event.at) : time(event.at)),
        h("b", {}, event.outcome.replaceAll("_", " ")),
        event.step > 0 && h("span", {}, `step ${event.step}`),
        event.device && h("span", {}, `on ${event.device}`),
        event.reason && h("span", { class: "hint" }, event.reason.replaceAll("_", " ")),
        index > 0 && h("span", { class: "hint" }, `+${event.at - from < 1_000 ? `${event.at - from} ms` : span(event.at - from)}`),
      ),
    ),
  );
}
