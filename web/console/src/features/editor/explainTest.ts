// Explains what a test still waits for. The node reports only whether a device has received it.

import type { Campaign, Schemas } from "@/api/types";
import { asBuiltIn } from "@/features/content/payload";
import { defaultDevices, findDevicePreset } from "@/features/targeting/devices";
import { describeCondition } from "@/features/targeting/rules/sentences";

/** Explains why none of the user's devices has received the test. */
export function explainQueued(user: string, devices: Schemas["DeviceAnswer"][], { engagement }: Campaign): string {
  if (devices.length === 0) return `${user} is not connected. Check the ID, and open your app as that user.`;
  if (!devices.some(({ visible }) => visible)) return `The app of ${user} is in the background. Switch to it.`;
  const busy = "already has as many open campaigns as it accepts";
  const condition = engagement?.show_on ?? defaultDevices({ payload: engagement?.payload });
  if (Object.keys(condition).length === 0) return `The device of ${user} ${busy}. Finish or close one there.`;
  const allowed = findDevicePreset(condition) ?? describeCondition(condition);
  return `The device that ${user} is using does not match the campaign's devices (${allowed}), or it ${busy}.`;
}

/** Lists what can hold back a test on a device that has received it. */
export function listConditions(payload: unknown): string[] {
  const view = asBuiltIn(payload);
  if (!view) return ["Your app displays this content itself, and decides when."];
  const stop = view.kind === "tour" ? view.stops[0] : undefined;
  const where = stop?.where ?? view.where;
  return [
    ...(where ? [`It waits until you open a page that matches ${where}.`] : []),
    ...(stop?.target && !stop.optional ? [`It waits until the page has the element ${stop.target}.`] : []),
    "It takes the place of a live campaign, but waits while your app shows its own dialog or holds campaigns back.",
  ];
}
