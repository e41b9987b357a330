import type { Engagement } from "@/api/types";
import { asBuiltIn, CHECKLIST } from "@/features/content/payload";
import { isSameJson } from "@/lib/json";
import type { Condition } from "./rules/condition";

/** The common values of `show_on`, by label. */
export const DEVICE_PRESETS: Record<string, Condition> = {
  "All devices": {},
  "Web only": { platform: "web" },
  "iOS and Android apps": { platform: { $in: ["ios", "android"] } },
  "iOS app only": { platform: "ios" },
  "Android app only": { platform: "android" },
};

export const isForWeb = ({ payload }: Engagement): boolean =>
  ["tour", CHECKLIST].includes(asBuiltIn(payload)?.kind ?? "");

/** Returns the condition that the node applies without `show_on`. */
export const defaultDevices = (engagement: Engagement): Condition => (isForWeb(engagement) ? { platform: "web" } : {});

export function findDevicePreset(condition: Condition): string | undefined {
  return Object.keys(DEVICE_PRESETS).find((label) => isSameJson(DEVICE_PRESETS[label], condition));
}
