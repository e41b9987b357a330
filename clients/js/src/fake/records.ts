/**
 * The records that the fake ledger keeps.
 */
import type { DeliveryState } from "../types.ts";
import type { DeferMessage, Key, ServerMessage } from "../protocol/wire.ts";

/** An engagement to publish. The fields match the HTTP API. */
export interface Engagement {
  readonly id: string;
  readonly payload?: unknown;
  readonly steps?: number;
  readonly settle_on?: "shown" | "completed";
  readonly scope?: "user" | "device";
  readonly targets?: "active" | "all";
  readonly priority?: number;
  /** Like a campaign's `audience.match`. Until the delivery is begun, only devices whose token has these tags hold it. */
  readonly match?: Readonly<Record<string, string | number | boolean>>;
  /** A user sees one delivery of a group at a time. */
  readonly group?: string;
  /** If set, a dismissal snoozes the delivery until {@link FakeServer.wake}. */
  readonly snooze?: string;
  /** Delivery window, such as `"2m"` (1 s to 366 days, default 24 h). `"forever"` reserves the ID until a reset. */
  readonly window?: string;
  /** Expires the engagement earlier, even if it is on screen. */
  readonly ttl?: string;
}

/** A campaign that is offered only on request. */
export interface Requestable extends Engagement {
  /** After a completion, `once` gives the result `completed`, and `repeat` begins a new delivery. */
  readonly on_request: "once" | "repeat";
}

/** A connection that has said hello. */
export interface Attached {
  readonly device: string;
  /** The device's latest token. */
  token: string;
  visible: boolean;
  /** Grows: when it became visible. */
  order: number;
  readonly maxInFlight: number;
  /** Whether the hello announced support for `defer`. */
  readonly canDefer: boolean;
  send(message: ServerMessage): void;
  /** Replaced by a later connection of the same device. */
  replace(): void;
}

/** The fake server's record of a delivery. */
export interface Stored extends Key {
  /** The engagement, with its current payload. */
  engagement: Engagement;
  /** Number of payload edits. */
  revision: number;
  readonly steps: number;
  readonly settleOn: "shown" | "completed";
  /** The device ID, if the delivery is device-scoped. */
  readonly device?: string;
  state: DeliveryState;
  step: number;
  data: unknown;
  /** The payload revision that `data` answers. */
  answeredRevision?: number;
  /** The step of `data`, if it arrived after the delivery was dismissed, expired or withdrawn. */
  lateStep?: number;
  /** The device that reached `step`. */
  steppedBy?: string;
  offers: number;
  snoozed: boolean;
  /** Whether a device has acked or dismissed the delivery. */
  seen: boolean;
  /** Whether the delivery is still on screen after its window ended. */
  late: boolean;
  settledBy?: string;
  /** Whether the user has requested the delivery. */
  requested?: boolean;
  readonly holders: Set<string>;
  /** The latest request of each holder that has deferred the delivery. */
  readonly deferrals: Map<string, DeferMessage>;
}
