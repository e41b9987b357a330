/**
 * Records what an observer beside a device would know: what was on its screen, when the user used it, and whether it
 * could reach the server. All times are true times.
 */
import type { Device, Page } from "./device.ts";
import { LATENCY_MAX_MS } from "./network.ts";
import type { View } from "./views.ts";

/** Enough for a few round trips. */
export const SETTLE_MS = 8 * LATENCY_MAX_MS;

export const NEVER = 0;

export interface Changes {
  readonly opened: readonly View[];
  /** Only views that have left a page which is still there. */
  readonly closed: readonly View[];
}

export class Witness {
  usedAt = NEVER;
  /** When the server can have learned of that use, or infinity. */
  useKnownAt = NEVER;
  lastKeyAt = NEVER;
  lastTapAt = NEVER;
  /** The latest end of a sleep. */
  wokeAt = NEVER;
  /** The latest end of a sleep, return to the foreground, or restore from the back/forward cache. */
  resumedAt = NEVER;
  /** When the clock was last set forward, which a device cannot tell from a sleep. */
  clockAdvancedAt = NEVER;
  clockChangedAt = NEVER;
  /** When the device was last asleep, frozen, or on a failing network. */
  troubledAt = NEVER;
  /** Since when the page has had a working connection, or infinity. The next three fields are similar. */
  connectedSince = Infinity;
  offlineSince = Infinity;
  visibleSince = Infinity;
  hiddenSince = Infinity;
  wasConnectedWhenHidden = false;
  /** The latest time at which the device had been visible and connected for long enough that the server knew it. */
  presentAt = NEVER;
  /** The views that the user can see, and since when. */
  readonly onScreen = new Map<View, number>();
  /** The longest time for which each view was on the screen without a break. */
  readonly longestShowingMs = new Map<string, number>();
  /** When the server last had this device as each delivery's holder. */
  readonly heldAt = new Map<string, number>();
  readonly answered = new Set<string>();
  private open: readonly View[] = [];
  private page: Page | undefined;

  constructor(readonly device: Device) {}

  use(): void {
    this.usedAt = this.device.time.now;
    this.useKnownAt = Infinity;
  }

  /** For how long the page has been visible and connected. */
  presentForMs(): number {
    return this.device.time.now - Math.max(this.visibleSince, this.connectedSince, this.troubledAt);
  }

  /** Call this after each event. */
  observe(): Changes {
    this.observeConnection();
    this.observeScreen();
    const { page } = this.device;
    const before = this.open;
    const isSamePage = page === this.page;
    this.page = page;
    this.open = page?.views.open() ?? [];
    return {
      opened: this.open.filter((view) => !before.includes(view)),
      closed: isSamePage ? before.filter((view) => !this.open.includes(view)) : [],
    };
  }

  private observeConnection(): void {
    const { time, network, page } = this.device;
    const since = (isTrue: boolean, before: number): number => (isTrue ? Math.min(before, time.now) : Infinity);
    const isSocketDead = !!network.socket?.isDead && !network.socket.isClosed;
    const isTroubled = network.isAsleep || network.state !== "up" || isSocketDead || page?.state === "frozen";
    if (isTroubled) this.troubledAt = time.now;
    if (this.visibleSince < Infinity) this.wasConnectedWhenHidden = this.connectedSince < Infinity;
    this.connectedSince = since(!isTroubled && page?.engage.state.name === "open" && !network.socket?.isClosed, this.connectedSince);
    this.offlineSince = since(network.state === "down" && !!page?.isRunning(), this.offlineSince);
    this.visibleSince = since(this.device.isVisible(), this.visibleSince);
    this.hiddenSince = since(!this.device.isVisible(), this.hiddenSince);
    if (this.presentForMs() >= SETTLE_MS) this.presentAt = time.now;
    if (time.now - Math.max(this.usedAt, this.connectedSince) >= SETTLE_MS) this.useKnownAt = Math.min(this.useKnownAt, time.now);
  }

  private observeScreen(): void {
    const { time, page } = this.device;
    const visible = page && this.device.isVisible() ? page.views.uncovered() : [];
    for (const [view, since] of this.onScreen) {
      const { id } = view.delivery;
      this.longestShowingMs.set(id, Math.max(this.longestShowingMs.get(id) ?? 0, time.now - since));
      if (!visible.includes(view)) this.onScreen.delete(view);
    }
    for (const view of visible) if (!this.onScreen.has(view)) this.onScreen.set(view, time.now);
  }
}
