// An NPS survey with generated responses in each month of the last quarter. A node stamps responses with its own clock,
// so it is restarted under libfaketime for each month.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { putCampaign } from "./console.mjs";
import { People } from "./console-people.mjs";
import { newNode } from "./node.mjs";

export const NPS_ID = "quarterly-nps";

const AREAS = { speed: "Speed", reports: "Reports", price: "Pricing", support: "Support" };
const SURVEY = {
  kind: "survey",
  lang: "en",
  questions: [
    {
      id: "nps",
      type: "rating",
      score: "nps",
      title: "How likely are you to recommend Acme?",
      low: "Not likely",
      high: "Very likely",
      next: [{ min: 9, to: "why" }],
    },
    {
      id: "area",
      type: "one",
      title: "What should we improve first?",
      choices: Object.entries(AREAS).map(([id, text]) => ({ id, text })),
    },
    { id: "why", type: "text", title: "What is the main reason for your score?", optional: true },
  ],
};

/** The ratings of each month, by plan. */
const RATINGS = [
  { free: [3, 5, 6, 6, 7, 8, 9, 10], pro: [4, 7, 8, 9, 9], team: [6, 9, 9, 10] },
  { free: [4, 6, 6, 7, 8, 9, 9, 10], pro: [6, 8, 9, 10, 10], team: [7, 8, 9, 10] },
  { free: [2, 6, 7, 8, 9, 9, 10, 10], pro: [5, 9, 9, 10, 10], team: [8, 9, 10, 10] },
];
const COMPLAINTS = [
  ["speed", "Dashboards take ten seconds to load on Monday mornings."],
  ["price", "The step from Free to Pro is too big for a team of three."],
  ["reports", "I can't schedule a report, so I export it by hand every week."],
  ["support", "Support took four days to answer a billing question."],
  ["speed", "Search got slow after we imported our archive."],
  ["reports", "Charts lose their filters when I share them."],
  ["speed", null],
];
const PRAISE = [
  "Setup took ten minutes.",
  null,
  "It replaced three spreadsheets.",
  "The new search is excellent.",
  "Our whole team uses it daily.",
];
const COUNTRIES = ["US", "DE", "GB", "US", "BR"];

/** Returns the environment variables that start a node's wall clock at this time. */
export function clockAt(ms) {
  const folders = ["/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64"];
  const library = folders.map((folder) => `${folder}/faketime/libfaketimeMT.so.1`).find(existsSync);
  assert.ok(library, "libfaketime is missing; hint: apt-get install faketime");
  const offsetS = Math.round((ms - Date.now()) / 1000);
  const FAKETIME = offsetS < 0 ? `${offsetS}` : `+${offsetS}`;
  return { LD_PRELOAD: library, FAKETIME, FAKETIME_DONT_FAKE_MONOTONIC: "1", FAKETIME_DISABLE_SHM: "1" };
}

function responsesOf(month) {
  const ratings = Object.entries(RATINGS[month]).flatMap(([plan, all]) => all.map((nps) => ({ plan, nps })));
  return ratings.map(({ plan, nps }, index) => {
    const [area, why] = COMPLAINTS[(index + 4 * month) % COMPLAINTS.length];
    const details = nps >= 9 ? { why: PRAISE[(index + month) % PRAISE.length] } : { area, why };
    const leavesEarly = nps === 7;
    return {
      user: `user-${100 * (month + 1) + index}`,
      tags: { plan, country: COUNTRIES[index % COUNTRIES.length] },
      step: leavesEarly ? 1 : 3,
      data: { nps, ...(!leavesEarly && details), $lang: "en" },
    };
  });
}

async function respond(node, responses) {
  const people = new People(node);
  const answers = responses.map(async ({ user, tags, step, data }) => {
    people.setTags(user, tags);
    await people.answer(user, NPS_ID, step, data);
    if (step < 3) await people.dismiss(user, NPS_ID);
  });
  await Promise.all(answers).finally(() => people.close());
}

/**
 * Starts a node that has the survey, and returns it with the responses of the quarter before `now` and their dates.
 * The node ends up on the real clock, with one more response from today.
 */
export async function startNodeWithNpsQuarter(now = new Date()) {
  const node = await newNode();
  const firstMonth = Math.floor(now.getUTCMonth() / 3) * 3 - 3;
  const dates = RATINGS.map((_, month) => Date.UTC(now.getUTCFullYear(), firstMonth + month, 14, 10, 30));
  try {
    for (const [month, date] of dates.entries()) {
      node.variables = clockAt(date);
      await node.start();
      if (month === 0) await putCampaign(node.api, NPS_ID, SURVEY, { name: "Quarterly NPS" });
      const silent = Array.from({ length: 12 }, (_, index) => ({ user: `silent-${month}-${index}`, step: 0 }));
      await respond(node, [...responsesOf(month), ...silent]);
      await node.stop();
    }
    node.variables = {};
    await node.start();
    const data = { nps: 6, area: "price", why: "The renewal cost more than I expected.", $lang: "en" };
    await respond(node, [{ user: "user-400", tags: { plan: "pro", country: "US" }, step: 3, data }]);
  } catch (error) {
    await node.remove();
    throw error;
  }
  return { node, dates, responses: RATINGS.flatMap((_, month) => responsesOf(month)) };
}
