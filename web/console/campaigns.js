// Campaigns: all of them, or one; read again every few seconds while their view is open.

import { Refused } from "./api.js";
import { FOREVER } from "./value-types.js";
import { exact, list, people } from "./format.js";
import { questionsOf } from "./payload-questions.js";
import { readStore } from "./response-store.js";
import { describeCondition } from "./targeting-text.js";

/** How long the node may take to write a campaign in every shard, in ms. */
export const PATIENCE_MS = 30_000;

/**
 * Nothing was read. `id`: the one that is open, or null; `all`: all of them; `one`: the open one; `said`: why what is there is old or missing; `results`: its `Results`;
 * `store`: the status of the response store; `saving`, `saved`: a file on its way, and what came of it; `refused`: `{said, paused}`, what became of a pause or a resume that failed, and which it was.
 */
export function nothing(id = null) {
  return { id, all: null, one: null, said: "", results: null, store: null, saving: null, saved: "", refused: null, filter: "", copied: "" };
}

/** Returns the campaign's name, or its ID if it has none. */
export function titleOf({ id, name }) {
  return name ?? id;
}

/** The path of a campaign. */
export function pathOf(id, call) {
  return `v1/campaigns/${encodeURIComponent(id)}${call ? `/${call}` : ""}`;
}

/** The address of a campaign in the console. */
export function addressOf(id) {
  return `#campaigns/${encodeURIComponent(id)}`;
}

/** Reads what is shown anew: what changes of what is known. That stays where the node can't be reached. */
export async function read(api, { id, store }) {
  try {
    if (id === null) {
      const { campaigns, storage } = await api.get("v1/campaigns");
      return { all: campaigns, store: { usage: storage, at: Date.now() }, said: "" };
    }
    const one = await api.get(pathOf(id));
    return { one, store: await readStore(api, store, one), said: "" };
  } catch (error) {
    if (error instanceof Refused && error.status === 401) throw error;
    const isFinal = error instanceof Refused && [403, 404].includes(error.status);
    return { ...(isFinal ? { all: null, one: null } : {}), said: whyNot(error, (await isMissing(api, id, error)) ? id : null) };
  }
}

/** Whether the node knows campaigns, but not this one: both are answered 404. */
async function isMissing(api, id, error) {
  if (id === null || !(error instanceof Refused && error.status === 404)) return false;
  return api.get("v1/campaigns").then(
    () => true,
    () => false,
  );
}

/** Why campaigns can't be shown; `missing`: the id of one that isn't there. Pure. */
export function whyNot(error, missing = null) {
  if (missing !== null) return `Campaign ${missing} was not found. Deleted campaigns are removed after the retention period.`;
  if (error instanceof Refused && error.status === 404) return "This node runs an older version that does not support campaigns. Upgrade it to use them.";
  if (error instanceof Refused && error.status === 403)
    return `Your key can't view campaigns: ${error.message}. Log in with another key.`;
  return `Could not load campaigns: ${error.message}.`;
}

/** Why answers can't be shown or saved. Pure. */
export function answersNot(error) {
  if (error instanceof Refused && error.status === 403) return `Your key can't view results: ${error.message}. Log in with another key.`;
  return `Could not load results: ${error.message}.`;
}

/** Whether people may press its buttons, and nobody counts that: it was over for each of them once it was shown. Pure. */
export function isUncounted({ payload, settle_on: settleOn }) {
  return settleOn === "shown" && questionsOf(payload).length > 0;
}

/** Whether people may have been asked again, each month or by an edit: then totals count times, and not people. Pure. */
export function mayRepeat({ revision, engagement }) {
  return revision > 1 || (engagement.window ?? FOREVER) !== FOREVER;
}

/** Holds a campaign, or lets it go on: gives what it is now. */
export function pause(api, id, paused) {
  return api.call("PATCH", pathOf(id), { body: { paused }, patience: PATIENCE_MS });
}

/** What is to be said of a pause or a resume that failed, now that the campaign was read: nothing once it is as was wanted. Pure. */
export function stillRefused(refused, one) {
  const wanted = refused?.paused ? ["paused"] : ["running", "scheduled"];
  return wanted.includes(one?.state) ? null : refused;
}

/**
 * How far people came: `{name, people, part, left}`, a part of those who were reached. A single step is the same as completing it. `questions`: see `funnelAnswers`; null if the payload has none:
 * who was led past one did not answer it, though its step counts as done. Pure.
 */
export function stagesOf({ offered, shown, steps, completed }, questions = null) {
  const answered = (questions ?? []).map(({ number, result, skipped, left, title }) => [`question ${number}`, result.count + result.invalid + skipped, left, title]);
  const known = questions ? [["started", steps[0]], ...answered] : steps.map((number, index) => [`step ${index + 1}`, number]);
  return staged([["reached", offered], ["shown", shown], ...(steps.length > 1 ? known : []), ["completed", completed]]);
}

/** The same in a few words, for a list. Who was led past a question has done its step, too: a number for each would be another one than on the campaign's page. Pure. */
export function briefStagesOf({ offered, shown, steps, completed }) {
  return staged([["reached", offered], ["shown", shown], ...(steps.length > 1 ? [["started", steps[0]]] : []), ["completed", completed]]);
}

function staged(stages) {
  const [[, offered]] = stages;
  return stages.map(([name, number, left = 0, title]) => ({ name, people: number, part: offered > 0 ? Math.min(1, number / offered) : 0, left, title }));
}

/** What became of the others, and how that is to be understood. */
const OTHERS = [
  ["waiting", "not reached yet"],
  ["open", "not finished yet"],
  ["dismissed", "closed by the user"],
  ["expired", "not finished in time"],
  ["withdrawn", "removed before completion"],
  ["dropped", "limit reached or user erased"],
];

/** Those who did not complete it, by what became of them: `{name, words, people}`; none where nobody is. Pure. */
export function othersOf(totals) {
  return OTHERS.map(([name, words]) => ({ name, words, people: totals[name] })).filter((one) => one.people > 0);
}

/** Whom it is for, in words. Pure. */
export function audienceWords({ audience, totals }) {
  if (audience === "everyone") return "everyone";
  if (audience === "listed") return `a list of ${people(totals.listed)}`;
  if (audience.match) return `users where ${describeCondition(audience.match)}`;
  return `users with ${list(Object.entries(audience.tags).map(([name, values]) => `${name} ${[values].flat().join(" or ")}`))}`;
}

/** When it ends by itself, in words; empty where nothing is set. Pure. */
export function stopWords(stopAfter) {
  return list(Object.entries(stopAfter ?? {}).map(([name, number]) => `${exact(number)} ${name === "offered" ? "reached" : name}`)).replace(" and ", " or ");
}
