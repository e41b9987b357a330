// “Send me a test”: remembers the author's user ID in this tab, and sends a campaign to that user.

import { notDone } from "./api.js";
import { PATIENCE_MS, pathOf } from "./campaigns.js";

const STORAGE_KEY = "engage-console-test-user";

/** The user ID of a browser that has no session storage. */
let unstoredUser = "";

/** Returns the user who got this tab's last test, or an empty string. */
export function rememberedUser() {
  try {
    return sessionStorage.getItem(STORAGE_KEY) ?? unstoredUser;
  } catch {
    return unstoredUser;
  }
}

/** @param {string} user */
function rememberUser(user) {
  try {
    sessionStorage.setItem(STORAGE_KEY, user);
  } catch {
    unstoredUser = user;
  }
}

/**
 * Sends the test. A failure is returned and not thrown, because the draft may have been saved just before.
 * @param {import("./api.js").Api} api
 * @param {string} id The campaign's ID.
 * @param {string} user
 * @returns {Promise<{isSent: boolean, text: string}>}
 */
export async function sendTest(api, id, user) {
  try {
    const { state } = await api.call("POST", pathOf(id, "test"), { body: { user }, patience: PATIENCE_MS });
    rememberUser(user);
    const text =
      state === "queued"
        ? `Test queued: ${user} doesn't have your app open. Open it as ${user} within an hour to see the test.`
        : `Test sent to ${user}. Switch to your app to see it.`;
    return { isSent: true, text };
  } catch (error) {
    return { isSent: false, text: notDone(error, "The test") };
  }
}
