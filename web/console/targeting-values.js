// Converts a campaign's name, rules, percentage, trigger and recorded attributes to form values and back.

import { conditionForm, conditionOf, ruleField } from "./condition-form.js";
import { editableDuration } from "./condition-operators.js";
import { list, plural } from "./format.js";
import { isLike } from "./laid-over.js";
import { parseDuration } from "./parse-duration.js";
import { InputError, normalize } from "./parse-input.js";
import { parseDecimal } from "./parse-number.js";
import { DURATION, wholeNumber } from "./value-types.js";
import { formatList, parseList } from "./word-list.js";
import { parseField, WrongField } from "./wrong-field.js";

/** @typedef {import("./condition-form.js").ConditionForm} ConditionForm */
/** @typedef {import("./targeting-text.js").Condition} Condition */
/** @typedef {import("./targeting-text.js").Trigger} Trigger */
/**
 * @typedef {object} Campaign
 * @property {string | null} [name]
 * @property {string | {match?: Condition}} [audience]
 * @property {number | null} [percent]
 * @property {Trigger | null} [trigger]
 * @property {string[]} [record]
 */
/** @typedef {ReturnType<typeof targetingValues>} TargetingValues */

export const AUDIENCE_MATCH = "audience.match";
export const TRIGGER_MATCH = "trigger.match";
const RECORD_MAX = 16;
const WAIT_MAX_MS = parseDuration("30d");

export const EVENT_COUNT = wholeNumber(1, 1_000, "event");
export const TRIGGER_DELAY = wait("0s");
export const TRIGGER_EXPIRY = wait("1s");

/**
 * @param {string} min
 * @returns {import("./value-types.js").ValueType<string>}
 */
function wait(min) {
  return (text) => {
    const ms = parseDuration(text);
    if (ms < parseDuration(min)) throw new InputError(`must be at least ${editableDuration(min)}`);
    if (ms > WAIT_MAX_MS) throw new InputError("must be at most 30 days");
    return DURATION(text);
  };
}

/** @type {import("./value-types.js").ValueType<number>} */
export const PERCENT = (text) => {
  const value = parseDecimal(normalize(text).replace(/^%|(%|per ?cent)$/i, ""));
  if (value < 0 || value > 100) throw new InputError(`must be from 0 to 100, not ${value}`);
  if (Number(value.toFixed(2)) !== value) throw new InputError("use at most two decimal places");
  return { value, description: `${value} % of the audience${value === 0 ? ", so no one gets it" : ""}` };
};

/** @type {import("./value-types.js").ValueType<string[]>} */
export const ATTRIBUTE_NAMES = (text) => {
  const value = parseList(text);
  if (value.length > RECORD_MAX) throw new InputError(`enter at most ${RECORD_MAX} attributes, not ${value.length}`);
  return { value, description: `${plural(value.length, "attribute")}: ${list(value, RECORD_MAX)}` };
};

/** @param {Campaign | null} campaign */
const audienceCondition = (campaign) => (typeof campaign?.audience === "object" ? campaign.audience.match : undefined);

/**
 * Returns the form values for a campaign. A default is shown as an empty field.
 * @param {Campaign | null} campaign
 */
export function targetingValues(campaign) {
  const { event = "", match, count = 1, delay = "0s", expires = "1h" } = campaign?.trigger ?? {};
  const unlessDefault = (/** @type {string} */ text, /** @type {string} */ usual) =>
    editableDuration(text) === editableDuration(usual) ? "" : editableDuration(text);
  return {
    name: campaign?.name ?? "",
    match: conditionForm(audienceCondition(campaign)),
    percent: String(campaign?.percent ?? ""),
    record: formatList(campaign?.record ?? []),
    trigger: {
      isOn: Boolean(campaign?.trigger),
      event,
      match: conditionForm(match),
      count: count === 1 ? "" : String(count),
      delay: unlessDefault(delay, "0s"),
      expires: unlessDefault(expires, "1h"),
    },
  };
}

/**
 * Returns the audience that the rules select.
 * @param {TargetingValues} values
 * @param {Campaign | null} campaign The campaign that the form was filled from.
 */
export function ruleAudience(values, campaign) {
  const match = editedCondition(values.match, AUDIENCE_MATCH, audienceCondition(campaign));
  if (!match) throw new WrongField(AUDIENCE_MATCH, "add at least one rule, or choose “everyone”");
  return { match };
}

/**
 * Returns the request's other targeting fields. Unused fields are left out, because older nodes reject them.
 * @param {TargetingValues} values
 * @param {Campaign | null} campaign The campaign that the form was filled from.
 */
export function targetingBody({ name, percent, record, trigger }, campaign) {
  return {
    ...(name.trim() === "" ? {} : { name: name.trim() }),
    ...optional("percent", PERCENT, percent),
    ...(trigger.isOn ? { trigger: triggerOf(trigger, campaign?.trigger?.match) } : {}),
    ...optional("record", ATTRIBUTE_NAMES, record),
  };
}

/**
 * @param {TargetingValues["trigger"]} form
 * @param {Condition | null} [loaded]
 * @returns {Trigger}
 */
export function triggerOf(form, loaded) {
  const event = form.event.trim();
  if (event === "") throw new WrongField("trigger.event", "enter the name of an event, such as checkout");
  const match = editedCondition(form.match, TRIGGER_MATCH, loaded);
  return {
    event,
    ...(match ? { match } : {}),
    ...optional("trigger.count", EVENT_COUNT, form.count),
    ...optional("trigger.delay", TRIGGER_DELAY, form.delay),
    ...optional("trigger.expires", TRIGGER_EXPIRY, form.expires),
  };
}

/**
 * @param {ConditionForm} form
 * @param {string} path
 * @param {Condition | null | undefined} loaded
 */
function editedCondition(form, path, loaded) {
  return loaded && isLike(form, conditionForm(loaded)) ? loaded : conditionOf(form, path);
}

/**
 * Returns an object with the parsed field under the last part of its path, or an empty object for an empty field.
 * @param {string} path
 * @param {import("./value-types.js").ValueType<unknown>} type
 * @param {string} text
 */
function optional(path, type, text) {
  return text.trim() === "" ? {} : { [path.replace(/.*\./, "")]: parseField(path, type, text) };
}

/**
 * Returns the form's field for a field that the server rejected.
 * @param {TargetingValues} values
 * @param {string} field
 */
export function formField(values, field) {
  if (field.startsWith(AUDIENCE_MATCH)) return ruleField(values.match, AUDIENCE_MATCH, field);
  if (field.startsWith(TRIGGER_MATCH)) return ruleField(values.trigger.match, TRIGGER_MATCH, field);
  return field;
}
