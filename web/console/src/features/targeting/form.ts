// The state of the Audience and Timing steps, and its conversion to and from a definition.

import type { Definition, Engagement, Schemas } from "@/api/types";
import { isSameJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";
import { QUOTAS } from "./describe";
import { DEVICE_PRESETS, defaultDevices, findDevicePreset } from "./devices";
import {
  buildCondition,
  buildTags,
  type Condition,
  type ConditionForm,
  MATCH_NOTHING,
  namesIn,
  newRule,
  toConditionForm,
  toTagsForm,
} from "./rules/condition";
import { parseDuration, parseInteger, parseLocalTime, parsePercent, toLocalTime, tryParse } from "./values";

/** The form is JSON, and opaque to the editor. Its keys are those of the settings in the API. */
export interface TargetingForm {
  audience: { kind: "everyone" | "rules" | "listed" | "tags"; match: ConditionForm; tags: ConditionForm };
  percent: string;
  visitors?: boolean;
  /** False, or undefined for the default. */
  automatic?: boolean;
  on_request?: NonNullable<Definition["on_request"]>;
  /** `preset` is a key of `DEVICE_PRESETS`, `custom`, or null for the payload's default. */
  show_on: { preset: string | null; custom: ConditionForm };
  /**
   * The attributes of the audience's rules are recorded too, unless they are `excluded`. The properties of a removed
   * trigger are `suspended`.
   */
  record: { included: string[]; excluded: string[]; suspended?: string[] };
  trigger: {
    kind: "none" | "event";
    event: string;
    match: ConditionForm;
    count: string;
    delay: string;
    expires: string;
  };
  starts_at: string;
  ends_at: string;
  /** `preset` is a key of `REPEAT_PRESETS`. */
  window: { preset: string; custom: string };
  stop_after: Record<string, string>;
  snooze: string;
  ignore_cap?: boolean;
  priority: string;
  group: string;
  spacing: string;
  unseen_after: string;
}

export interface TargetingStepProps {
  form: TargetingForm;
  onChange: (form: TargetingForm) => void;
  /** The current result of all steps. */
  definition: Definition;
}

export const RECORD_MAX = 16;
/** Starts a name in `record` that is a property of the trigger's event. */
export const EVENT_PREFIX = "$event.";
export const REPEAT_PRESETS: Record<string, string> = {
  forever: "Once per user",
  "7d": "Weekly",
  "30d": "Monthly (30 days)",
  "90d": "Quarterly (90 days)",
  "365d": "Yearly",
  custom: "Custom interval",
};
const APP_VERSION_RULES: ConditionForm = {
  join: "all",
  rules: [
    { name: "platform", operator: "is one of", value: "ios, android" },
    { name: "app_version", operator: "is at least version", value: "" },
  ],
};

export function toAudienceForm(audience: Definition["audience"]): TargetingForm["audience"] {
  const match: ConditionForm = { join: "all", rules: [newRule()] };
  const tags: ConditionForm = { join: "all", rules: [newRule("is one of")] };
  if (typeof audience === "string") return { kind: audience, match, tags };
  if ("match" in audience) return { kind: "rules", match: toConditionForm(audience.match), tags };
  return { kind: "tags", match, tags: toTagsForm(audience.tags) };
}

export function toTargetingForm(definition: Definition): TargetingForm {
  const { engagement, trigger } = definition;
  const audience = toAudienceForm(definition.audience);
  const included = definition.record ?? [];
  const window = engagement.window ?? "forever";
  const preset = engagement.show_on ? (findDevicePreset(engagement.show_on) ?? "custom") : null;
  return {
    audience,
    percent: String(definition.percent ?? ""),
    visitors: definition.visitors || undefined,
    automatic: definition.automatic === false ? false : undefined,
    on_request: definition.on_request ?? undefined,
    show_on: { preset, custom: preset === "custom" ? toConditionForm(engagement.show_on ?? {}) : APP_VERSION_RULES },
    record: { included, excluded: namesIn(audience.match).filter((name) => !included.includes(name)) },
    trigger: {
      kind: trigger ? "event" : "none",
      event: trigger?.event ?? "",
      match: toConditionForm(trigger?.match ?? {}),
      count: String(trigger?.count ?? ""),
      // A unit without an amount is an empty duration.
      delay: trigger?.delay ?? "s",
      expires: trigger?.expires ?? "h",
    },
    starts_at: toLocalTime(definition.starts_at),
    ends_at: toLocalTime(definition.ends_at),
    window: window in REPEAT_PRESETS ? { preset: window, custom: "d" } : { preset: "custom", custom: window },
    stop_after: Object.fromEntries(QUOTAS.map((key) => [key, String(definition.stop_after?.[key] ?? "")])),
    snooze: engagement.snooze ?? "d",
    ignore_cap: definition.ignore_cap || undefined,
    priority: String(engagement.priority ?? ""),
    group: engagement.group ?? "",
    spacing: engagement.spacing ?? "d",
    unseen_after: engagement.unseen_after ?? "h",
  };
}

/** Returns `base` with the settings of both steps. Untouched settings stay as they are. Never throws. */
export function applyTargeting(form: TargetingForm, base: Definition): { definition: Definition; problems: Problem[] } {
  const problems: Problem[] = [];
  const initial = toTargetingForm(base);
  const editorOf =
    <T>(target: T, prefix: string) =>
    <Key extends keyof T & keyof TargetingForm>(key: Key, build: (value: TargetingForm[Key]) => T[Key]): void => {
      if (isSameJson(form[key], initial[key])) return;
      const value = tryParse(problems, prefix + key, () => build(form[key]));
      if (value === undefined) delete target[key];
      else target[key] = value;
    };
  const engagement = { ...base.engagement };
  const definition = { ...base, engagement };
  const edit = editorOf(definition, "");
  const editEngagement = editorOf(engagement, "engagement.");

  edit("audience", (audience) => buildAudience(audience, problems));
  edit("percent", parsePercent);
  edit("visitors", (isOn) => isOn || undefined);
  edit("automatic", (isOn) => isOn);
  edit("on_request", (mode) => mode);
  editEngagement("show_on", (devices) => buildDevices(devices, engagement, problems));
  edit("trigger", (trigger) => buildTrigger(trigger, base.trigger, problems));
  edit("starts_at", parseLocalTime);
  edit("ends_at", parseLocalTime);
  editEngagement("window", parseWindow);
  editEngagement("snooze", parseDuration);
  edit("ignore_cap", (isOn) => isOn || undefined);
  edit("stop_after", (quotas) => buildQuotas(quotas, problems));
  editEngagement("priority", (text) => parseInteger(text, -100, 100));
  editEngagement("group", (text) => text.trim() || undefined);
  editEngagement("spacing", (text) => parseDuration(text, { max: "90d" }));
  editEngagement("unseen_after", parseDuration);
  const record = recordedNames(form);
  if (!isSameJson(record, base.record ?? [])) definition.record = record;

  if (definition.starts_at && definition.ends_at && definition.ends_at <= definition.starts_at) {
    problems.push({ path: "ends_at", message: "The end must be after the start." });
  }
  if (engagement.spacing && !engagement.group) {
    problems.push({ path: "engagement.group", message: "Enter a group, or clear the spacing." });
  }
  return { definition, problems };
}

/** Returns the step that has the field at `path`, or null if it is not a targeting field. */
export function targetingStepOf(path: string): "audience" | "timing" | "review" | null {
  if (/^record\b/.test(path)) return "review";
  if (/^(audience|percent|visitors|engagement\.show_on)\b/.test(path)) return "audience";
  if (/^(automatic|on_request|trigger|starts_at|ends_at|stop_after|ignore_cap)\b/.test(path)) return "timing";
  return /^engagement\.(window|snooze|priority|group|spacing|unseen_after)\b/.test(path) ? "timing" : null;
}

export const ruleAttributes = ({ audience }: TargetingForm): string[] =>
  audience.kind === "rules" ? namesIn(audience.match) : [];

export function recordedNames(form: TargetingForm): string[] {
  const { included, excluded } = form.record;
  const automatic = ruleAttributes(form).filter((name) => !included.includes(name) && !excluded.includes(name));
  return [...included, ...automatic.slice(0, Math.max(0, RECORD_MAX - included.length))];
}

export const isEventProperty = (name: string): boolean => name.startsWith(EVENT_PREFIX);

export const recordedLabel = (name: string): string =>
  isEventProperty(name) ? `${name.slice(EVENT_PREFIX.length)} (event)` : name;

/** Adds or removes the trigger. Its recorded properties go with it, and return with it. */
export function withTriggerKind(form: TargetingForm, kind: TargetingForm["trigger"]["kind"]): TargetingForm {
  const { included, excluded, suspended = [] } = form.record;
  const properties = [...suspended, ...included.filter(isEventProperty)];
  const record =
    kind === "none" && properties.length > 0
      ? { included: included.filter((name) => !isEventProperty(name)), excluded, suspended: properties }
      : { included: [...new Set([...included, ...suspended])], excluded };
  return { ...form, trigger: { ...form.trigger, kind }, record };
}

const isEmpty = (value: object): boolean => Object.keys(value).length === 0;

function buildRequiredCondition(form: ConditionForm, path: string, problems: Problem[]): Condition {
  const condition = buildCondition(form, path, problems) ?? MATCH_NOTHING;
  if (!isEmpty(condition)) return condition;
  problems.push({ path, message: "Add at least one rule." });
  return MATCH_NOTHING;
}

function buildAudience({ kind, match, tags }: TargetingForm["audience"], problems: Problem[]): Definition["audience"] {
  if (kind === "rules") return { match: buildRequiredCondition(match, "audience.match", problems) };
  if (kind !== "tags") return kind;
  const problemsBefore = problems.length;
  const audience = { tags: buildTags(tags, "audience.tags", problems) };
  return problems.length === problemsBefore ? audience : { match: MATCH_NOTHING };
}

function buildDevices(form: TargetingForm["show_on"], base: Engagement, problems: Problem[]): Condition | undefined {
  if (form.preset === null) return undefined;
  const condition = DEVICE_PRESETS[form.preset] ?? buildRequiredCondition(form.custom, "engagement.show_on", problems);
  return isSameJson(condition, defaultDevices(base)) ? undefined : condition;
}

export function buildTrigger(
  form: TargetingForm["trigger"],
  base: Definition["trigger"],
  problems: Problem[],
): Schemas["Trigger"] | undefined {
  if (form.kind === "none") return undefined;
  // Rewriting `event` or `match` would restart every user's count.
  const event = form.event === base?.event ? form.event : form.event.trim();
  if (event === "") problems.push({ path: "trigger.event", message: "Enter the name of an event." });
  const isUntouched = isSameJson(form.match, toConditionForm(base?.match ?? {}));
  const match = buildCondition(form.match, "trigger.match", problems) ?? MATCH_NOTHING;
  const editedMatch = isEmpty(match) ? undefined : match;
  return {
    ...base,
    event,
    match: isUntouched ? base?.match : editedMatch,
    count: tryParse(problems, "trigger.count", () => parseInteger(form.count, 1, 1000)),
    delay: tryParse(problems, "trigger.delay", () => parseDuration(form.delay, { min: "0s", max: "30d" })),
    expires: tryParse(problems, "trigger.expires", () => parseDuration(form.expires, { max: "30d" })),
  };
}

function parseWindow({ preset, custom }: TargetingForm["window"]): string | undefined {
  if (preset === "forever") return undefined;
  const window = preset === "custom" ? parseDuration(custom) : preset;
  if (!window) throw new Error("Enter an interval.");
  return window;
}

function buildQuotas(form: TargetingForm["stop_after"], problems: Problem[]): Definition["stop_after"] {
  const quotas = Object.entries(form)
    .filter(([, text]) => text !== "")
    .map(([key, text]) => [key, tryParse(problems, `stop_after.${key}`, () => parseInteger(text, 1))]);
  return quotas.length > 0 ? Object.fromEntries(quotas) : undefined;
}
