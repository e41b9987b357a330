// The dialogs that launch a draft and send a campaign to one user as a test.

import { audienceWords, PATIENCE_MS, pathOf, titleOf } from "./campaigns.js";
import { h } from "./dom.js";
import { rememberedUser, sendTest } from "./editor-test.js";
import { moment } from "./format.js";
import { describeTrigger } from "./targeting-text.js";

/**
 * @typedef {import("./api.js").Api} Api
 * @typedef {import("./results.js").Campaign & {name: string | null, state: string, audience: unknown,
 *   percent?: number | null, trigger?: Parameters<typeof describeTrigger>[0] | null, starts_at: number | null}} Campaign
 */

/** The fields of a campaign that a PUT does not accept, and the flag that a launch removes. */
const NOT_SETTINGS = new Set([
  ...["id", "kind", "state", "revision", "created_at", "deleted_at", "ended_by", "blocked_by", "responses", "totals"],
  "draft",
]);

/** @param {Campaign} campaign */
export function launchCampaign(campaign) {
  const { percent = null, trigger, starts_at: startsAt } = campaign;
  const title = titleOf(campaign);
  return {
    title: `Launch ${title}?`,
    verb: "Launch campaign",
    text: [
      startsAt !== null && startsAt > Date.now()
        ? `The campaign starts on ${moment(startsAt)}.`
        : "The campaign starts immediately.",
      `Audience: ${audienceWords(campaign)}.`,
      percent !== null && `Rollout: ${percent} % of the audience.`,
      trigger && `Trigger: shown ${describeTrigger(trigger)}.`,
      "After the first offer you can pause, edit or end the campaign, but it can't become a draft again.",
    ].filter(Boolean),
    act: (/** @type {Api} */ api) => launch(api, campaign),
    done: (/** @type {{warnings?: string[]}} */ { warnings = [] }) =>
      warnings.length > 0 ? { said: `Launched ${title}.`, warnings } : null,
  };
}

/**
 * Sends the stored settings back without `draft`.
 * @param {Api} api
 * @param {Campaign} confirmed The campaign as the dialog described it.
 */
async function launch(api, confirmed) {
  const path = pathOf(confirmed.id);
  const text = await (await api.send("GET", path)).text();
  /** @type {Campaign} */
  const current = JSON.parse(text);
  const isSame = current.created_at === confirmed.created_at;
  // An earlier attempt may have succeeded without a response.
  if (isSame && !["draft", "ended"].includes(current.state)) return current;
  if (!isSame || current.state === "ended" || current.revision !== confirmed.revision) {
    throw new Error("someone else changed this campaign. Close this dialog and review it");
  }
  const settings = Object.entries(parseExactly(text)).filter(([name]) => !NOT_SETTINGS.has(name));
  return api.call("PUT", path, { body: Object.fromEntries(settings), patience: PATIENCE_MS });
}

/**
 * Parses JSON so that `JSON.stringify` repeats each number's digits. Otherwise a 64-bit ID in a payload would be
 * rounded, as it still is in a browser without `JSON.rawJSON`.
 * @param {string} text
 * @returns {Record<string, unknown>}
 */
function parseExactly(text) {
  const { rawJSON } = /** @type {{rawJSON?: (text: string) => unknown}} */ (JSON);
  /** @type {(key: string, value: unknown, context?: {source: string}) => unknown} */
  const keepDigits = (_key, value, context) =>
    typeof value === "number" && rawJSON && context ? rawJSON(context.source) : value;
  return JSON.parse(text, keepDigits);
}

/** @param {Campaign} campaign */
export function testCampaign(campaign) {
  return {
    title: `Send a test of ${titleOf(campaign)}`,
    verb: "Send test",
    text: [
      "The user gets the campaign now, whatever its state, audience or trigger.",
      "A test does not count in totals or results, and is not sent to webhooks.",
    ],
    values: { user: rememberedUser() },
    /** @type {(values: {user: string}, fill: (change: {user: string}) => void) => unknown} */
    form: ({ user }, fill) =>
      h(
        "p",
        {},
        h("label", { for: "test-user" }, "User ID"),
        h("input", {
          id: "test-user",
          autocomplete: "off",
          autocapitalize: "off",
          spellcheck: "false",
          required: true,
          value: user,
          oninput: (/** @type {{target: HTMLInputElement}} */ event) => fill({ user: event.target.value }),
        }),
      ),
    act: (/** @type {Api} */ api, /** @type {{user: string}} */ { user }) => sendTest(api, campaign.id, user.trim()),
    done: (/** @type {{isSent: boolean, text: string}} */ { isSent, text }) => ({ isDone: isSent, said: text }),
  };
}
