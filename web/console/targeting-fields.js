// The campaign form's fields for rules, the percentage, the trigger and recorded attributes.

import { conditionFields } from "./condition-fields.js";
import { conditionOf } from "./condition-form.js";
import { h } from "./dom.js";
import { control } from "./field.js";
import { describeCondition, describeTrigger } from "./targeting-text.js";
import {
  ATTRIBUTE_NAMES,
  AUDIENCE_MATCH,
  EVENT_COUNT,
  PERCENT,
  TRIGGER_DELAY,
  TRIGGER_EXPIRY,
  TRIGGER_MATCH,
  triggerOf,
} from "./targeting-values.js";
import { valueField } from "./value-field.js";
import { WrongField } from "./wrong-field.js";

/** @typedef {import("./targeting-values.js").TargetingValues} Values */
/** @typedef {import("./condition-fields.js").Fault} Fault */
/** @typedef {(change: (now: Values) => Partial<Values>, fault?: Fault) => void} Fill */
/** @typedef {(values: Values, fill: Fill, fault: Fault) => unknown} Fields */

/** @type {Fields} */
export const audienceRules = (values, fill, fault) => [
  conditionFields({
    path: AUDIENCE_MATCH,
    legend: "Audience rules",
    subject: "Attribute",
    example: "plan",
    hint: "Use stored attributes or token tags. Names and values are case-sensitive.",
    form: values.match,
    fault,
    edit: (change, error) => fill((now) => ({ match: { ...now.match, ...change(now.match) } }), error),
  }),
  summary("audience", () => {
    const condition = conditionOf(values.match, AUDIENCE_MATCH);
    return condition && `Sent to users where ${describeCondition(condition)}.`;
  }),
];

/** @type {Fields} */
export const percentField = (values, fill, fault) =>
  valueField("percent", "Percentage of users", fault, {
    type: PERCENT,
    placeholder: "100 %",
    hint: "Raising it keeps the users already selected",
    isWhole: true,
    class: "short",
    value: values.percent,
    change: (percent) => fill(() => ({ percent })),
  });

/** @type {Fields} */
export const recordField = (values, fill, fault) =>
  valueField("record", "Attributes to record", fault, {
    type: ATTRIBUTE_NAMES,
    placeholder: "plan, seats",
    hint: "Saved with each response",
    value: values.record,
    change: (record) => fill(() => ({ record })),
  });

/** @type {Fields} */
export const triggerFields = ({ trigger }, fill, fault) => {
  /** @type {(change: (now: Values["trigger"]) => Partial<Values["trigger"]>, fault?: Fault) => void} */
  const edit = (change, error) => fill((now) => ({ trigger: { ...now.trigger, ...change(now.trigger) } }), error);
  const choice = (/** @type {boolean} */ isOn, /** @type {string} */ label) => {
    const onchange = () => edit(() => ({ isOn }));
    return h("label", {}, h("input", { type: "radio", name: "when", checked: trigger.isOn === isOn, onchange }), ` ${label}`);
  };
  /**
   * @param {"count" | "delay" | "expires"} name
   * @param {string} label
   * @param {{type: import("./value-field.js").ValueType, placeholder: string, hint: string}} props
   */
  const parsed = (name, label, props) =>
    valueField(`trigger.${name}`, label, fault, {
      ...props,
      value: trigger[name],
      change: (text) => edit(() => ({ [name]: text })),
    });
  const event = {
    placeholder: "checkout",
    hint: "The name that your app tracks",
    value: trigger.event,
    oninput: (/** @type {{target: HTMLInputElement}} */ { target }) => edit(() => ({ event: target.value })),
  };
  const choices = [choice(false, "as soon as possible"), choice(true, "after an event")];
  return [
    h("fieldset", { class: "boxes whole", key: "when" }, h("legend", {}, "Show it"), choices),
    trigger.isOn && [
      control("trigger.event", "Event", fault, /** @type {never} */ (event)),
      parsed("count", "Number of events", { type: EVENT_COUNT, placeholder: "1", hint: "Counted per user" }),
      conditionFields({
        path: TRIGGER_MATCH,
        legend: "Event rules",
        subject: "Property",
        example: "total",
        hint: "Only events whose properties match are counted. Without rules, every event counts.",
        form: trigger.match,
        fault,
        edit: (change, error) => edit((now) => ({ match: { ...now.match, ...change(now.match) } }), error),
      }),
      parsed("delay", "Delay", { type: TRIGGER_DELAY, placeholder: "none", hint: "Time to wait after the event" }),
      parsed("expires", "Expires after", {
        type: TRIGGER_EXPIRY,
        placeholder: "1 hour",
        hint: "If not shown, waits for the next event",
      }),
      summary("trigger", () => `Shown ${describeTrigger(triggerOf(trigger))}.`),
    ],
  ];
};

/**
 * Restates the fields as a sentence once they are valid. Errors are shown at their fields.
 * @param {string} name
 * @param {() => string | null} describe
 */
function summary(name, describe) {
  try {
    return h("p", { class: "restated whole", key: `${name} summary` }, describe());
  } catch (error) {
    if (error instanceof WrongField) return null;
    throw error;
  }
}
