// The state of the Settings page, and how it is saved without undoing a colleague's change.

import { api, bodyOf } from "@/api/client";
import { fetchSettings, type Settings } from "@/api/settings";
import { checkTheme } from "@/features/content/appearance/theme";
import type { Theme } from "@/features/content/payload";
import { describeDuration, parseDuration, parseInteger, tryParse } from "@/features/targeting/values";
import { plural } from "@/lib/format";
import { isSameJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";

export interface SettingsForm {
  theme: Theme;
  cap: { isOn: boolean; max: string; per: string };
}

type SettingName = keyof SettingsForm;

const NAMES: SettingName[] = ["theme", "cap"];
const CAP_MAX = 20;

export const NEEDS_UPGRADE = "Team settings are available once all nodes are upgraded.";

export function toSettingsForm({ theme, cap }: Settings): SettingsForm {
  return { theme: theme ?? {}, cap: { isOn: Boolean(cap), max: String(cap?.max ?? 2), per: cap?.per ?? "1d" } };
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

export function applySettings({ theme, cap }: SettingsForm): { settings: Settings; problems: Problem[] } {
  const problems = checkTheme({ value: theme, path: "theme", set: () => {} });
  const settings = { theme: Object.keys(theme).length > 0 ? { ...theme } : null, cap: buildCap(cap, problems) };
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

export interface SaveResult {
  /** The settings that the node has now. */
  stored: Settings;
  /** The edited settings that a colleague has changed too. If there are any, nothing was saved. */
  conflicts: SettingName[];
}

/** Saves the settings that differ between `base` and `form`, and keeps the node's current value of the others. */
export async function saveSettings(base: SettingsForm, form: SettingsForm): Promise<SaveResult> {
  const current = await fetchSettings();
  if (!current) throw new Error(NEEDS_UPGRADE);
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
