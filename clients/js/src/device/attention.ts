/**
 * Tells the server whether the device is visible, and when the user uses it (S1).
 *
 * The hello has the time since the last use. After that, the device reports one use for each `report_use`. The server
 * sends that only if the user has another device, so a user with one connection causes no messages.
 */
import { createLatestTime } from "../platform/clock.ts";
import type { Found } from "../platform/environment.ts";
import type { Presence, Status } from "../protocol/hub.ts";
import type { ClientMessage } from "../protocol/wire.ts";

/** The idle time of a device on which no use is known. */
const IDLE_MAX_MS = 30 * 86_400_000;

/** A `released` device is hidden because the app has said so. The server then moves its deliveries immediately. */
export type Visibility = "visible" | "hidden" | "released";

export interface Attention {
  record(presence: Presence): void;
  /** The server has sent `report_use`. */
  requestUse(): void;
  /** The server may have dropped the latest messages, so they are sent again. */
  repeat(): void;
  /** Returns the fields of a hello. */
  greet(visibility: Visibility): { readonly visible: boolean; readonly idle_ms: number };
  /** Returns the messages that are due, which then count as sent. */
  takeMessages(visibility: Visibility): ClientMessage[];
  status(): Pick<Status, "usedAt" | "deviceUsedAt" | "isUseWanted">;
}

export function createAttention(environment: Found): Attention {
  const { now } = environment;
  let reported: Visibility | undefined = "visible";
  let use: "not_wanted" | "wanted" | "due" | "sent" = "not_wanted";
  let usedAt = 0;
  const deviceUse = createLatestTime(environment);

  return {
    record(presence) {
      usedAt = Math.max(usedAt, presence.usedAt);
      deviceUse.record(presence.deviceUsedAt);
      if (presence.isUse && use === "wanted") use = "due";
    },
    requestUse() {
      if (use !== "due") use = "wanted";
    },
    repeat() {
      reported = undefined;
      // A late `used` could take the turn from a device that the user has used since.
      if (use === "sent") use = "wanted";
    },
    greet(visibility) {
      reported = visibility;
      use = "not_wanted";
      return { visible: visibility === "visible", idle_ms: Math.round(Math.min(Math.max(now() - deviceUse.get(), 0), IDLE_MAX_MS)) };
    },
    takeMessages(visibility) {
      const messages: ClientMessage[] = [];
      const isKnown = visibility === reported || (visibility === "hidden" && reported === "released");
      if (!isKnown) messages.push({ type: "visible", visible: visibility === "visible", ...(visibility === "released" && { release: true }) });
      reported = visibility;
      if (use === "due") {
        messages.push({ type: "used" });
        use = "sent";
      }
      return messages;
    },
    status: () => ({ usedAt, deviceUsedAt: deviceUse.get(), isUseWanted: use === "wanted" }),
  };
}
