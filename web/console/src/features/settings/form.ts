// The state of the Settings page, and how it is saved without undoing a colleague's change.

import { api, bodyOf } from "@/api/client";
import { fetchSettings, type Settings } from "@/api/settings";
import { checkTheme } from "@/features/content/appearance/theme";
import type { Theme } from "@/features/content/payload";
import { describeDuration, parseDuration, parseInteger, toMs, tryParse } from "@/features/targeting/values";
import { plural } from "@/lib/format";
import { isSameJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";

export interface SettingsForm {
  theme: Theme;
  cap: { isOn: boolean; max: string; per: string };
  keep_responses: { isOn: boolean; period: string };
}

type SettingName = keyof SettingsForm;

const NAMES: SettingName[] = ["theme", "cap", "keep_responses"];
const CAP_MAX = 20;
/** The console must accept any period that the node has stored. */
const RETENTION_MAX = `${Number.MAX_SAFE_INTEGER}ms`;

export function toSettingsForm({ theme, cap, keep_responses }: Settings): SettingsForm {
  return {
    theme: theme ?? {},
    cap: { isOn: Boolean(cap), max: String(cap?.max ?? 2), per: cap?.per ?? "1d" },
    keep_responses: { isOn: Boolean(keep_responses), period: keep_responses ?? "365d" },
  };
}

function required<T>(value: T | undefined, message: string): T {
  if (value === undefined) throw new Error(message);
  return value;
}

function buildCap(form: SettingsForm["cap"], problems: Problem[]): Settings["cap"] {
  if (!form.isOn) return null;
  const max = tryParse(problems, "cap.max", () => required(parseInteger(form.max, 1, CAP_MAX), "Enter a number."));
  const per = tryParse(problems, "cap.per", () =>
    required(parseDuration(form.per, { max: "365d" }), "Enter a period."),
  );
  return max && per ? { max, per } : null;
}

function buildRetention({ isOn, period }: SettingsForm["keep_responses"], problems: Problem[]): string | null {
  if (!isOn) return null;
  const parse = (): string => required(parseDuration(period, { min: "30d", max: RETENTION_MAX }), "Enter a period.");
  return tryParse(problems, "keep_responses.period", parse) ?? null;
}

export function applySettings({ theme, cap, keep_responses }: SettingsForm): {
  settings: Settings;
  problems: Problem[];
} {
  const problems = checkTheme({ value: theme, path: "theme", set: () => {} });
  const settings = {
    theme: Object.keys(theme).length > 0 ? { ...theme } : null,
    cap: buildCap(cap, problems),
    keep_responses: buildRetention(keep_responses, problems),
  };
  return { settings, problems };
}

/** Returns the settings that differ. An empty theme equals none. */
export function changedNames(before: SettingsForm, after: SettingsForm): SettingName[] {
  const [old, current] = [applySettings(before), applySettings(after)];
  return NAMES.filter((name) => !isSameJson(old.settings[name], current.settings[name]));
}

/** `at most 2 new campaigns per user in 1 day` */
export function describeCap(cap: Settings["cap"]): string {
  return cap ? `at most ${plural(cap.max, "new campaign")} per user in ${describeDuration(cap.per)}` : "no limit";
}

/** `for 90 days` */
export function describeRetention(period: Settings["keep_responses"]): string {
  return period ? `for ${describeDuration(period)}` : "until their campaign is deleted";
}

/** Returns the new retention period if saving switches it on or shortens it, and so deletes responses. */
export function shortenedRetention(before: SettingsForm, after: SettingsForm): string | null {
  const old = applySettings(before).settings.keep_responses;
  const period = applySettings(after).settings.keep_responses;
  return period && (!old || toMs(period) < toMs(old)) ? period : null;
}

export interface SaveResult {
  /** The settings that the node has now. */
  stored: Settings;
  /** The edited settings that a colleague has changed too. If there are any, nothing was saved. */
  conflicts: SettingName[];
}

/** Saves the settings that differ between `base` and `form`, and keeps the node's current value of the others. */
export async function saveSettings(base: SettingsForm, form: SettingsForm): Promise<SaveResult> {
  const current = await fetchSettings();
  const theirs = toSettingsForm(current.settings);
  const edited = changedNames(base, form);
  const conflicts = edited.filter(
    (name) => changedNames(base, theirs).includes(name) && changedNames(form, theirs).includes(name),
  );
  if (conflicts.length > 0) return { stored: current.settings, conflicts };
  const { settings } = applySettings(form);
  const body = { ...current.settings, ...Object.fromEntries(edited.map((name) => [name, settings[name]])) };
  const stored = await bodyOf(api.PUT("/v1/settings", { headers: { "if-match": current.etag }, body }));
  return { stored, conflicts };
}

/** Returns the form for `stored`, with the edits that `form` has made to `base`. */
export function rebase(base: SettingsForm, form: SettingsForm, stored: Settings): SettingsForm {
  const edits = changedNames(base, form).map((name) => [name, form[name]]);
  return { ...toSettingsForm(stored), ...Object.fromEntries(edits) };
}
