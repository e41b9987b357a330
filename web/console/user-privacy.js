// Exports and erases the data of one user.

import { Refused } from "./api.js";
import { h, handOver } from "./dom.js";
import { heading } from "./parts.js";
import { addressOf as pastAddress } from "./past.js";
import { isAdmin } from "./roles.js";

/**
 * @typedef {import("./api.js").Api} Api
 * @typedef {{user: string, merged_into?: string | null}} User
 * @typedef {{user: string, message: string, isBusy?: boolean, isError?: boolean}} ExportStatus
 * @typedef {{userExport: ExportStatus | null, caller: import("./roles.js").Caller | null}} State
 * @typedef {{exportUser: (id: string) => void, askForget: (user: User) => void}} Actions
 */

/** Both requests visit every shard, so they may take longer than others. */
const TIMEOUT_MS = 60_000;

/** @type {(id: string) => string} */
const pathOf = (id) => `v1/users/${encodeURIComponent(id)}`;

/**
 * Downloads everything that is stored about a user. The JSON is not parsed, so large numbers stay exact.
 * @param {Api} api
 * @param {string} user
 * @returns {Promise<ExportStatus>}
 */
export async function exportUser(api, user) {
  try {
    const response = await api.send("GET", `${pathOf(user)}/export`, { patience: TIMEOUT_MS });
    const name = `user-${user.replace(/[^\p{L}\p{N}._-]+/gu, "-").slice(0, 80)}.json`;
    handOver(await response.blob(), name);
    return { user, message: `Saved ${name}.` };
  } catch (error) {
    if (error instanceof Refused && error.status === 404) return { user, message: `No data is stored about ${user}.` };
    return { user, message: `Export failed: ${error instanceof Error ? error.message : error}.`, isError: true };
  }
}

/**
 * Returns the dialog that erases a user.
 * @param {User} user
 */
export function eraseUser({ user, merged_into: mergedInto }) {
  return {
    title: `Erase ${user}?`,
    verb: "Erase user",
    typed: user,
    isDanger: true,
    text: [
      mergedInto
        ? `This ID was merged into ${mergedInto}. Erasing it does not erase that user. To erase all of their data, ` +
          `erase ${mergedInto} instead.`
        : "This permanently deletes the user's responses, attributes, deliveries and history, and closes their " +
          "connections. Engagements that they have already seen may be shown again.",
      "Nodes remove the data from their files within privacy.erase_within (24 hours by default).",
      "Erasure can't reach earlier backups, exported files or data that webhook receivers already have. Delete " +
        "those copies separately.",
    ],
    act: (/** @type {Api} */ api) => api.send("DELETE", pathOf(user), { patience: TIMEOUT_MS }),
    done: (/** @type {Response} */ response) => {
      const warning = response.headers.get("engage-warning");
      return warning ? `Erased ${user}. Warning: ${decodeWarning(warning)}.` : `Erased ${user}.`;
    },
  };
}

/**
 * Restores the non-ASCII characters that the node percent-encodes. It leaves a literal `%` as it is, which
 * `decodeURIComponent` would reject.
 * @param {string} header
 */
function decodeWarning(header) {
  return header.replace(/(%[89A-F][0-9A-F])+/g, (run) =>
    new TextDecoder().decode(Uint8Array.from(run.slice(1).split("%"), (hex) => Number.parseInt(hex, 16))),
  );
}

/**
 * @param {User} user
 * @param {State} state
 * @param {Actions} actions
 */
export function userActions(user, { userExport: status, caller }, actions) {
  const id = user.user;
  const isBusy = status?.user === id && status.isBusy;
  return h(
    "span",
    { class: "buttons" },
    // The outcomes filter would read a comma as a separator between two users.
    !id.includes(",") && h("a", { href: pastAddress({ user: id }) }, "Past outcomes"),
    isAdmin(caller) && [
      h(
        "button",
        {
          type: "button",
          class: "small",
          "aria-disabled": isBusy ? "true" : undefined,
          onclick: () => isBusy || actions.exportUser(id),
        },
        "Export",
      ),
      h("button", { type: "button", class: "small danger", onclick: () => actions.askForget(user) }, "Erase…"),
    ],
  );
}

/**
 * @param {string} id
 * @param {ExportStatus | null} status
 */
export function exportStatus(id, status) {
  const { message = null, isError = false } = status?.user === id ? status : {};
  return h("p", { class: `export-status ${isError ? "bad" : "hint"}`, role: "status", key: "export" }, message);
}

/**
 * Offers export and erasure for an ID that the ledger no longer has.
 * @param {string} id
 * @param {State} state
 * @param {Actions} actions
 */
export function pastUser(id, state, actions) {
  // These are not valid IDs, and a URL would resolve them to a different route.
  if (id === "." || id === "..") return null;
  return h(
    "section",
    { class: "card past-user", key: "past user" },
    heading(id, userActions({ user: id }, state, actions)),
    h("p", {}, "Responses and past outcomes may still be stored under this exact ID. You can export or erase them."),
    exportStatus(id, state.userExport),
  );
}
