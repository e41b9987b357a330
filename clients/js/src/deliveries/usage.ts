/**
 * Tracks when the user last used this window and this device, so that deliveries stay with them (S1).
 *
 * Input is frequent, and mostly changes nothing. So a page reports it only if the server has asked for the next use, or
 * if another window was used last.
 */
import { createLatestTime } from "../platform/clock.ts";
import type { Found } from "../platform/environment.ts";
import { readFromTab, writeToTab } from "../platform/tab-storage.ts";
import type { Presence, Status } from "../protocol/hub.ts";
import { keyOf, type OfferMessage } from "../protocol/wire.ts";

/** A reload is no use, so the next page continues with these times. */
const USED_KEY = "engage:used";

/** Times in ms since the epoch (local clock), or 0 for never. */
type UseTimes = Pick<Presence, "usedAt" | "deviceUsedAt">;

export interface Usage {
  times(): UseTimes;
  /** The client starts. That is a use if the user has opened the page. */
  start(isVisible: boolean): void;
  /** The page is about to unload. */
  save(): void;
  /** Prefers this window to the device's others, unless one of those has the focus. */
  preferWindow(): void;
  /** The user has made the page visible, or has focused it. */
  arrive(): void;
  /** The user has acted in the page. Returns whether the use must be reported now. */
  act(): boolean;
  /** Like `act`, for an ack. The app may send that from another window, so it counts only for the device. */
  ack(): boolean;
  /** Takes the device's latest status into account. */
  update(status: Status): void;
  offered(offer: OfferMessage): void;
  /** Whether the delivery has moved here while the user was elsewhere. It then moves on to the next window that they use. */
  isUnattended(key: string): boolean;
  forget(key: string): void;
}

function wasReloaded({ window }: Found): boolean {
  const [navigation] = (window as Partial<Window> | undefined)?.performance?.getEntriesByType?.("navigation") ?? [];
  return (navigation as PerformanceNavigationTiming | undefined)?.type === "reload";
}

export function createUsage(environment: Found): Usage {
  const { now, document } = environment;
  let usedAt = 0;
  const deviceUse = createLatestTime(environment);
  /** The latest `usedAt` of any window, including those that have closed. */
  let anyWindowUsedAt = 0;
  let isUseWanted = false;
  const unattended = new Set<string>();

  const recordWindowUse = (): void => {
    // The clock may have been set back.
    usedAt = anyWindowUsedAt > usedAt ? Math.max(now(), anyWindowUsedAt + 1) : Math.max(now(), usedAt);
    unattended.clear();
  };

  /** Returns whether the server has asked for this use. */
  const recordDeviceUse = (): boolean => {
    const wasWanted = isUseWanted;
    isUseWanted = false;
    deviceUse.record(now());
    return wasWanted;
  };

  const preferWindow = (): void => {
    if (document?.hasFocus?.() !== false) recordWindowUse();
  };

  const arrive = (): void => {
    deviceUse.record(now());
    preferWindow();
  };

  const times = (): UseTimes => ({ usedAt, deviceUsedAt: deviceUse.get() });

  return {
    times,
    start(isVisible) {
      if (wasReloaded(environment)) {
        const before = readFromTab(environment, USED_KEY) as Partial<UseTimes> | undefined;
        usedAt = Number(before?.usedAt) || 0;
        deviceUse.record(Number(before?.deviceUsedAt) || 0);
      } else if (isVisible) arrive();
      else preferWindow();
    },
    save: () => writeToTab(environment, USED_KEY, times()),
    preferWindow,
    arrive,
    act() {
      const wasElsewhere = anyWindowUsedAt > usedAt;
      recordWindowUse();
      return recordDeviceUse() || wasElsewhere;
    },
    ack: recordDeviceUse,
    update(status) {
      isUseWanted = status.isUseWanted;
      anyWindowUsedAt = Math.max(anyWindowUsedAt, status.usedAt);
      deviceUse.record(status.deviceUsedAt);
    },
    offered(offer) {
      const hasMoved = offer.offer > 1 || offer.moved;
      if (hasMoved && anyWindowUsedAt > usedAt) unattended.add(keyOf(offer));
    },
    isUnattended: (key) => unattended.has(key),
    forget: (key) => void unattended.delete(key),
  };
}
