// Campaigns: all of them, or one with the newest of what people answered; read again every few seconds while their view is open.

import { Refused } from "./api.js";
import { FOREVER } from "./campaign-values.js";
import { exact, list, people } from "./format.js";
import { Tally, askedOf } from "./tally.js";

/** How long the node may take to write a campaign in every shard, in ms. */
export const PATIENCE_MS = 30_000;
/** So many answers are shown. */
export const ANSWERS_SHOWN = 50;
/** So many people's answers are counted. The file has them all. */
const ANSWERS_READ = 500_000;
/** While answers change they are read again after so long at the earliest, in ms, and after so many times as long as that took: the node looks through all outcomes for them. */
const ANSWERS_EVERY_MS = 2_000;
const ANSWERS_REST = 20;
/** The page goes on drawing and answering while they are counted: after so long, in ms, though not before so many are counted, so that it comes to an end on a busy machine, too. */
const WORK_MS = 25;
const WORK_PEOPLE = 500;
/** What is counted so far is told so often, in ms. */
const TOLD_EVERY_MS = 1_000;

/**
 * Nothing was read. `id`: the one that is open, or null; `all`: all of them; `one`: the open one; `said`: why what is there is old or missing; `answers`: `{rows, people, counts, isCut, isBusy, said, at, took, of, steps}`,
 * where `of`, and `steps`, the totals of each step when the count began, are missing until all were counted once; `saving`, `saved`: a file on its way, and what came of it; `refused`: `{said, paused}`, what became of a pause or a resume that failed, and which it was.
 */
export function nothing(id = null) {
  return { id, all: null, one: null, said: "", answers: null, saving: null, saved: "", refused: null, filter: "" };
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
export async function read(api, { id }) {
  try {
    if (id === null) return { all: (await api.get("v1/campaigns")).campaigns, said: "" };
    return { one: await api.get(pathOf(id)), said: "" };
  } catch (error) {
    if (error instanceof Refused && error.status === 401) throw error;
    const isFinal = error instanceof Refused && [403, 404].includes(error.status);
    return { ...(isFinal ? { all: null, one: null, answers: null } : {}), said: whyNot(error, (await isMissing(api, id, error)) ? id : null) };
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
  if (missing !== null) return `Campaign ${missing} was not found. Ended campaigns are removed after the retention period.`;
  if (error instanceof Refused && error.status === 404) return "This node runs an older version that does not support campaigns. Upgrade it to use them.";
  if (error instanceof Refused && error.status === 403)
    return `Your key can't view campaigns: ${error.message}. Log in with another key.`;
  return `Could not load campaigns: ${error.message}.`;
}

/** What answers were counted of: there may be others, or other questions, once it is another. */
export function versionOf({ revision, totals }) {
  return JSON.stringify([revision, totals]);
}

/** Whether answers are to be read again: there may be others than those that are shown. */
export function isAnswersDue({ one, answers }, now) {
  if (one === null || answers?.isBusy) return false;
  if (answers === null) return true;
  const isRested = now - answers.at >= Math.max(ANSWERS_EVERY_MS, ANSWERS_REST * answers.took);
  return isRested && (answers.said !== "" || answers.of !== versionOf(one));
}

/**
 * What people answered: `{rows, people, counts, isCut, said}`: the newest, how many there are, and what a `Tally` makes of what is `asked`. They come shard by shard, so the newest are picked
 * here. `told` gets the same of those that have come so far; `most` are counted.
 */
export async function readAnswers(api, id, { asked, signal, told, most = ANSWERS_READ }) {
  const tally = new Tally(asked);
  let rows = [],
    people = 0,
    rested = performance.now(),
    toldAt = rested;
  const newest = () => rows.sort((one, other) => other.at - one.at).slice(0, ANSWERS_SHOWN);
  const result = (isCut) => ({ rows: newest(), people, counts: tally.result(), isCut, said: "" });
  for await (const one of api.lines(pathOf(id, "answers"), { signal })) {
    if (one.data !== null && one.data !== undefined) rows.push(one);
    if (rows.length > 20 * ANSWERS_SHOWN) rows = newest();
    tally.take(one);
    people += 1;
    if (people === most) return result(true);
    if (people % WORK_PEOPLE > 0 || performance.now() - rested < WORK_MS) continue;
    await new Promise((resolve) => setTimeout(resolve, 0));
    rested = performance.now();
    if (rested - toldAt < TOLD_EVERY_MS) continue;
    toldAt = rested;
    told(result(false));
  }
  return result(false);
}

/** Why answers can't be shown or saved. Pure. */
export function answersNot(error) {
  if (error instanceof Refused && error.status === 403) return `Your key can't view answers: ${error.message}. Log in with another key.`;
  return `Could not load answers: ${error.message}.`;
}

/** Whether people may press its buttons, and nobody counts that: it was over for each of them once it was shown. Pure. */
export function isUncounted({ payload, settle_on: settleOn }) {
  return settleOn === "shown" && askedOf(payload).length > 0;
}

/** Whether people may have been asked again, each month or by an edit: then totals count times, and not people. Pure. */
export function mayRepeat({ revision, engagement }) {
  return revision > 1 || (engagement.window ?? FOREVER) !== FOREVER;
}

/** What their file is called. Pure. */
export function fileName(id) {
  return `answers-${id.replace(/[^\p{L}\p{N}._-]+/gu, "-").slice(0, 80)}.csv`;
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

/** All answers, as a file; `progress` is told the bytes that have come. */
export function saveAnswers(api, { id, engagement }, { signal, progress }) {
  return api.table(`${pathOf(id, "answers")}?columns=questions`, { asked: askedOf(engagement.payload), signal, progress });
}

/**
 * How far people came: `{name, people, part, left}`, a part of those who were reached. A single step is the same as completing it. `answers`: theirs, as they were read, if they answer questions:
 * who was led past one did not answer it, though its step counts as done. Pure.
 */
export function stagesOf({ offered, shown, steps, completed }, answers = null) {
  const questions = answers?.counts?.questions ?? [];
  const answered = questions.map((one, index) => [`question ${index + 1}`, one.answered + one.skipped, one.left, one.title]);
  const known = questions.length > 0 ? [["started", steps[0]], ...(isComparable(answers) ? answered : [])] : steps.map((number, index) => [`step ${index + 1}`, number]);
  return staged([["reached", offered], ["shown", shown], ...(steps.length > 1 ? known : []), ["completed", completed]]);
}

/**
 * Whether answers count the same as the totals: these count who is asked again each time, and of their answers there is one line. More may have answered since the count began, and in a large
 * campaign the answers of a few may be gone with them.
 */
function isComparable({ counts, isCut, steps }) {
  return steps !== undefined && !isCut && steps[0] - counts.begun <= steps[0] / 20;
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
  return `users with ${list(Object.entries(audience.tags).map(([name, values]) => `${name} ${[values].flat().join(" or ")}`))}`;
}

/** When it ends by itself, in words; empty where nothing is set. Pure. */
export function stopWords(stopAfter) {
  return list(Object.entries(stopAfter ?? {}).map(([name, number]) => `${exact(number)} ${name === "offered" ? "reached" : name}`)).replace(" and ", " or ");
}
