// The audit log page: which key changed or exported what, newest first.

import { addressOf } from "./campaigns.js";
import { h } from "./dom.js";
import { exact } from "./format.js";
import { heading } from "./parts.js";
import { selectField } from "./results-fields.js";
import { table } from "./table.js";

/**
 * @typedef {import("./audit-log.js").AuditLog} AuditLog
 * @typedef {import("./audit-log.js").AuditEntry} AuditEntry
 */

const TIME = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** @type {{key: string, label: string, cell: (entry: AuditEntry) => unknown}[]} */
const COLUMNS = [
  { key: "at", label: "Time", cell: ({ at }) => h("time", { datetime: new Date(at).toISOString() }, TIME.format(at)) },
  { key: "key", label: "Key", cell: ({ key }) => h("b", {}, key) },
  { key: "action", label: "Action", cell: ({ action, count }) => (count > 1 ? `${action} (${exact(count)} times)` : action) },
  {
    key: "target",
    label: "Target",
    cell: ({ action, target }) => (action.startsWith("campaign.") ? h("a", { href: addressOf(target) }, target) : target),
  },
  { key: "request", label: "Request ID", cell: ({ request_id: id }) => h("code", { class: "dim" }, id) },
];

/**
 * @param {{audit: AuditLog}} app
 * @param {{sorts: unknown}} actions
 */
export function audit({ audit: log }, { sorts }) {
  const { entries, error, isLoading } = log;
  const { rows, offset, total } = log.page;
  /** @type {(label: string, direction: 1 | -1, isEnabled: boolean) => unknown} */
  const pageButton = (label, direction, isEnabled) =>
    h("button", { type: "button", "aria-disabled": !isEnabled && "true", onclick: () => log.turnPage(direction) }, label);
  const entryTable = table({
    id: "audit",
    caption: "Audit log entries",
    columns: COLUMNS,
    rows,
    // Clients can choose request IDs, so no field is unique.
    rowKey: (/** @type {AuditEntry} */ entry) => offset + rows.indexOf(entry),
    sorts,
    empty: entries?.length ? "No entries match the filter." : "No entries yet.",
    first: null,
  });
  const range = `Entries ${exact(offset + 1)} to ${exact(offset + rows.length)} of ${exact(total)}`;
  return [
    h("section", { key: "audit filter" }, heading("Audit log"), filterFields(log)),
    error && h("p", { class: "card said bad", role: "alert", key: "audit error" }, error),
    entries === null && isLoading && h("p", { class: "card empty", key: "audit loading" }, "Loading…"),
    entries !== null &&
      h(
        "section",
        { key: "audit entries", "aria-busy": String(isLoading) },
        h("div", { class: "card" }, entryTable),
        total > 0 &&
          h(
            "div",
            { class: "pages" },
            pageButton("Newer", -1, offset > 0),
            pageButton("Older", 1, offset + rows.length < total),
            h("span", { class: "hint", role: "status" }, range),
          ),
      ),
  ];
}

/** @param {AuditLog} log */
function filterFields(log) {
  const { text, action } = log.filter;
  const actions = [...new Set([action, ...(log.entries ?? []).map((entry) => entry.action)])].filter(Boolean).sort();
  const options = [["", "all"], ...actions.map((name) => [name, name])];
  return h(
    "div",
    { class: "card asked", role: "search" },
    h(
      "div",
      { class: "field", key: "text" },
      h("label", { for: "audit-text" }, "Filter"),
      h("input", {
        id: "audit-text",
        type: "search",
        autocomplete: "off",
        spellcheck: "false",
        placeholder: "Key, action, target or request ID",
        value: text,
        oninput: (/** @type {{target: HTMLInputElement}} */ event) => log.setFilter({ text: event.target.value }),
      }),
    ),
    selectField("audit-action", "Action", options, action, (chosen) => log.setFilter({ action: chosen })),
    h("span", { key: "refresh" }, h("button", { type: "button", onclick: () => log.load() }, "Refresh")),
  );
}
