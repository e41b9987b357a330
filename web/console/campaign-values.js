// What stands in the form of a campaign, and what the node is sent of it. What nobody touched goes back as it came, also where the form can't show all of it. Pure.

import { COMPARISON } from "./condition-operators.js";
import { KINDS, LANG, draftOf, payloadOf, unfinished } from "./draft.js";
import { readJson } from "./json-text.js";
import { isLike } from "./laid-over.js";
import { attempt } from "./parse-input.js";
import { listProblem, pasted } from "./pasted-users.js";
import { isObject } from "./targeting-text.js";
import { ruleAudience, targetingBody, targetingValues } from "./targeting-values.js";
import { editableTime } from "./time-zone.js";
import { DURATION, FOREVER, PRIORITY, REPEAT_INTERVAL, SCHEDULE_TIME, STEPS, USER_COUNT } from "./value-types.js";
import { QUOTED, quoteIfNeeded, splitWords, unquote } from "./word-list.js";
import { WrongField, parseField } from "./wrong-field.js";

/** What people can do with it, after so many of whom it may stop. */
export const COUNTS = ["offered", "shown", "completed", "dismissed"];
/** Fields of an engagement that stand in the form as they are. */
const TEXTS = ["group", "spacing", "snooze", "unseen_after"];

/** What stands for a payload that no editor is for. */
export const JSON_KIND = "json";

/** How the form writes a payload: in the editor, `draft`, or as JSON, where that is null. `lang`, `item`: what is written there; `from`, `round`: where its preview begins, and begins anew. */
export function written(draft) {
  const item = (draft?.questions[0] ?? draft?.stops[0])?.key ?? null;
  return { draft, lang: draft?.lang ?? LANG, item, from: null, round: 0 };
}

/** What the form begins with. `campaign`: the one that it is filled with, or null. */
export function valuesOf(campaign) {
  const { engagement = {}, audience = "everyone", starts_at: starts, ends_at: ends, stop_after: stop } = campaign ?? {};
  return {
    id: campaign?.id ?? "",
    ...written(campaign && draftOf(engagement.payload)),
    payload: campaign ? JSON.stringify(engagement.payload, null, 2) : "",
    steps: String(engagement.steps ?? 1),
    settle_on: engagement.settle_on ?? "",
    audience: audience.tags ? "tags" : isObject(audience) ? "rules" : audience,
    tags: tagsText(audience),
    users: pasted(""),
    starts_at: localText(starts),
    ends_at: localText(ends),
    stop_after: Object.fromEntries(COUNTS.map((name) => [name, String(stop?.[name] ?? "")])),
    priority: String(engagement.priority ?? 0),
    window: (engagement.window ?? FOREVER) === FOREVER ? "" : engagement.window,
    ...Object.fromEntries(TEXTS.map((name) => [name, engagement[name] ?? ""])),
    ...targetingValues(campaign),
    again: false,
  };
}

const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** A duration, however it is written. */
function spanOf(text) {
  const [, number, unit] = /^(\d+)(d|h|m|s|ms)$/.exec(text) ?? [];
  return unit ? number * UNITS_MS[unit] : text;
}

/** Whether a campaign is what was sent as `body`. The node writes durations and tags its own way, and knows by itself what a payload asks of its engagement. Pure. */
export function isAsSent(campaign, body) {
  const meant = (one) => {
    const { id: _, steps: __, settle_on: ___, tags: ____, ...values } = valuesOf(withSortedConditions(one));
    const spans = ["window", "spacing", "snooze", "unseen_after"].map((name) => spanOf(values[name]));
    const tags = Object.entries(one.audience.tags ?? {}).map(([name, words]) => [name, [...new Set([words].flat().map(String))].sort()]);
    return { ...values, window: null, spacing: null, snooze: null, unseen_after: null, spans, tags: tags.sort(), isDraft: Boolean(one.draft) };
  };
  return isLike(meant(campaign), meant(body));
}

/** The server may return the keys of a condition in another order. */
function withSortedConditions(campaign) {
  const sortKeys = (_, value) => (isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value);
  const { audience, trigger } = campaign;
  return { ...campaign, ...JSON.parse(JSON.stringify({ audience, trigger }, sortKeys)) };
}

/** Where somebody is in the form: nothing that they have written. */
const PLACES = ["lang", "item", "from", "round", "intent", "testUser"];

/** Whether somebody has written anything in a form that began with `values`. Pure. */
export function isWritten(typed, values) {
  // A list of users can be very large, and its text determines the rest.
  const isSame = (name) => (name === "users" ? typed.users.text === values.users.text : isLike(typed[name], values[name]));
  return Object.keys(values).some((name) => !PLACES.includes(name) && !isSame(name));
}

/** When one delivery is done, unless somebody says otherwise: as the node has it. */
export function settlesOn({ steps, settle_on: settleOn }) {
  return settleOn || (attempt(() => STEPS(steps).value).value === 1 ? "shown" : "completed");
}

/** The payload that the preview shows: from the question or stop on that somebody is writing. Null while the JSON is none. */
export function previewed({ draft, payload, from }) {
  if (draft === null) return readJson(payload).value ?? null;
  const whole = payloadOf(draft);
  const list = draft.kind === "tour" ? "stops" : "questions";
  const index = draft[list].findIndex(({ key }) => key === from);
  if (index < 1) return whole;
  const { title: _, text: __, ...rest } = whole;
  return { ...rest, [list]: whole[list].slice(index) };
}

function payloadFrom({ draft, payload: text }, campaign, ids) {
  if (draft !== null) {
    const before = campaign && draftOf(campaign.engagement.payload);
    // What the node has taken stays good enough for it.
    const missing = isLike(draft.questions, before?.questions) ? null : unfinished(draft);
    if (missing) throw new WrongField(missing.field, missing.said);
    const payload = payloadOf(draft, ids);
    return before && JSON.stringify(payloadOf(before)) === JSON.stringify(payload) ? campaign.engagement.payload : payload;
  }
  const { value, said, line, column } = readJson(text);
  if (said) throw new WrongField("payload", `line ${line}, column ${column}: ${said}`);
  return value;
}

/** Whether the steps of an existing campaign can still change. */
export const isUnoffered = (campaign) => campaign.totals?.offered === 0;

/** The parts of a payload that determine `steps` and `settle_on`. */
const shapeOf = (payload) => [payload?.kind, (payload?.questions ?? payload?.stops)?.length, payload?.buttons?.length > 0];

/**
 * What is sent. `campaign`: the one that the form was filled with, or null; of that all stays that the form doesn't have. `isNew`: it becomes one of its own; `ids`: those that questions and
 * choices have by now, by key.
 */
export function bodyOf(values, campaign, isNew, ids) {
  const payload = payloadFrom(values, campaign, ids);
  const isBuiltIn = KINDS.includes(payload?.kind);
  const setsSteps = isNew || (isUnoffered(campaign) && !(isBuiltIn && isLike(shapeOf(payload), shapeOf(campaign.engagement.payload))));
  const isDrawn = setsSteps && isBuiltIn;
  const own = ["id", "window", ...TEXTS, ...(isDrawn ? ["steps", "settle_on"] : [])];
  const kept = Object.entries(campaign?.engagement ?? {}).filter(([name, value]) => value !== null && !own.includes(name));
  const window = optional("window", REPEAT_INTERVAL, values.window) || (campaign?.engagement.window && FOREVER) || "";
  const textOf = (name) => (name === "group" ? values.group.trim() : optional(name, DURATION, values[name]));
  const texts = [["window", window], ...TEXTS.map((name) => [name, textOf(name)])].filter(([, text]) => text !== "");
  const fixed = !setsSteps ? {} : isDrawn ? stepsOf(payload) : { steps: parseField("steps", STEPS, values.steps), settle_on: settlesOn(values) };
  const stop = COUNTS.map((name) => [name, optional(`stop_after.${name}`, USER_COUNT, values.stop_after[name])]).filter(([, number]) => number !== "");
  const body = {
    engagement: { ...Object.fromEntries(kept), ...fixed, payload, priority: parseField("priority", PRIORITY, values.priority), ...Object.fromEntries(texts) },
    audience: values.audience === "tags" ? tagsOf(values.tags, campaign?.audience) : values.audience === "rules" ? ruleAudience(values, campaign) : values.audience,
    ...targetingBody(values, campaign),
    starts_at: timeOf("starts_at", values, campaign),
    ends_at: timeOf("ends_at", values, campaign),
    stop_after: stop.length > 0 ? Object.fromEntries(stop) : null,
    again: values.again || null,
  };
  return Object.fromEntries(Object.entries(body).filter(([, value]) => value !== null));
}

const optional = (field, type, text) => (text.trim() === "" ? "" : parseField(field, type, text));

/** What a payload of a known kind asks of its engagement. A node takes that from it by itself, unless it is of an earlier version: there, a survey would end once it was shown. */
function stepsOf({ questions, stops }) {
  const steps = questions ?? stops;
  return Array.isArray(steps) && steps.length > 0 ? { steps: steps.length, settle_on: "completed" } : {};
}

/** The people to list with it. */
export function usersOf({ audience, users }) {
  if (audience !== "listed") return [];
  const problem = listProblem(users);
  if (problem) throw new WrongField(problem.field, problem.message);
  return users.ids;
}

/** What stands for itself in a line of tags. The rest is in quotes, as in JSON: what parts words from each other there, and what would be lost. */
const PLAIN_KEY = /^[^\s":=]([^:=\r\n]*[^\s:=])?$/;

function tagsText({ tags = {} }) {
  const keyText = (key) => (PLAIN_KEY.test(key) && !/[<>!]$/.test(key) ? key : JSON.stringify(key));
  const valueText = (value) => (COMPARISON.test(value) ? JSON.stringify(value) : quoteIfNeeded(value));
  const line = ([key, values]) => `${keyText(key)}: ${[values].flat().map(valueText).join(", ")}`;
  return Object.entries(tags).map(line).join("\n");
}

function tagsOf(text, known = "everyone") {
  if (known.tags && text === tagsText(known)) return known;
  const tags = new Map();
  for (const line of text.split("\n").filter((one) => one.trim() !== "")) {
    const [, word, values = ""] = /^\s*("(?:[^"\\]|\\.)*"|[^:=]*[^:=\s])\s*[:=](.*)$/.exec(line) ?? [];
    const list = splitWords(values);
    if (word ? /[<>!]$/.test(word) || list.some((one) => COMPARISON.test(one)) : /[<>≤≥]/.test(line))
      throw new WrongField("tags", `tags match exact text, so “${line.trim()}” would match no one. To compare values, choose “users who match rules”`);
    if (!word || list.includes("")) throw new WrongField("tags", `“${line.trim()}” is not a valid tag line; use the format plan: pro, team`);
    // Somebody takes it for the sign between two values.
    if (list.some((one) => one.includes(";") && !QUOTED.test(one)))
      throw new WrongField("tags", `separate the values in “${line.trim()}” with commas, as in plan: pro, team; quote any value that contains a semicolon`);
    const key = unquote(word);
    tags.set(key, [...(tags.get(key) ?? []), ...list.map(unquote)]);
  }
  if (tags.size === 0) throw new WrongField("tags", "enter at least one tag, such as plan: pro, team");
  return { tags: Object.fromEntries(tags) };
}

/** As a field for day and time has it, in the time of this browser. */
function localText(at) {
  return at === null || at === undefined ? "" : editableTime(at);
}

/** A time that is none must not be left out: a campaign without a start begins at once. */
function timeOf(name, { [name]: text }, campaign) {
  const known = campaign?.[name] ?? null;
  if (text === localText(known)) return known;
  return text.trim() === "" ? null : parseField(name, SCHEDULE_TIME, text);
}
