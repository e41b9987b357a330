// The dialogs that end a campaign, which keeps its results, and delete a campaign, which removes them.

import { mayRepeat, PATIENCE_MS, pathOf } from "./campaigns.js";
import { exact, people, times } from "./format.js";

/**
 * @typedef {import("./results.js").Campaign} Campaign
 * @typedef {import("./api.js").Api} Api
 */

/** The API does not report the node's setting, so the console can only name it. */
export const RETENTION = "the retention period (outcomes.keep, 7 days by default)";

/** @type {(count: number | null) => string} */
const responsesText = (count) => `${count === null ? "All" : exact(count)} ${count === 1 ? "response" : "responses"}`;

/** @param {Campaign} campaign */
export function endCampaign(campaign) {
  const { id } = campaign;
  return {
    title: `End ${id}?`,
    verb: "End campaign",
    isDanger: true,
    text: [
      effectOnUsers(campaign),
      "The results are kept until you delete the campaign.",
      "An ended campaign can't be restarted. To stop the campaign temporarily, pause it instead.",
    ],
    act: (/** @type {Api} */ api) => api.call("PATCH", pathOf(id), { body: { ended: true }, patience: PATIENCE_MS }),
    done: (/** @type {Campaign} */ { totals: { completed, offered } }) =>
      mayRepeat(campaign)
        ? `Ended ${id}. It was offered ${times(offered)} and was completed ${times(completed)}.`
        : `Ended ${id}. ${exact(completed)} of ${people(offered)} reached completed it.`,
  };
}

/** @param {Campaign} campaign */
export function deleteCampaign(campaign) {
  const { id, responses } = campaign;
  const isEnded = campaign.ended_by === "publisher";
  const loss =
    responses !== 0
      ? `${responsesText(responses)} will be permanently lost after ${RETENTION}, or as soon as a new campaign ` +
        "reuses this ID. Until then you can view the results and save them as CSV."
      : `This campaign has no responses. It is removed after ${RETENTION}.`;
  return {
    title: `Delete ${id}?`,
    verb: "Delete campaign",
    typed: responses !== 0 ? id : undefined,
    isDanger: true,
    text: isEnded
      ? [loss]
      : [loss, effectOnUsers(campaign), "To stop the campaign and keep its results, end it instead."],
    act: (/** @type {Api} */ api) => api.call("DELETE", pathOf(id), { patience: PATIENCE_MS }),
    done: (/** @type {Campaign} */ deleted) =>
      deleted.responses !== 0
        ? `Deleted ${id}. ${responsesText(deleted.responses)} will be removed after ${RETENTION}.`
        : `Deleted ${id}.`,
  };
}

/** @param {Campaign} campaign */
function effectOnUsers({ engagement, totals: { open, waiting } }) {
  // A delivery that settles when shown can't be withdrawn from a screen. Its open deliveries have not been shown yet.
  const settlesWhenShown = engagement.settle_on === "shown";
  const unreached = waiting + (settlesWhenShown ? open : 0);
  let screens = "No users have an unfinished offer.";
  if (settlesWhenShown) {
    screens = "Users who are viewing this campaign keep it until they close it or leave the page.";
  } else if (open > 0) {
    const verb = open === 1 ? "has" : "have";
    screens = `${people(open)} ${verb} an unfinished offer. It will be withdrawn.`;
  }
  if (unreached === 0) return screens;
  return `${screens} ${people(unreached)} who ${unreached === 1 ? "is" : "are"} still waiting for it won't get it.`;
}
