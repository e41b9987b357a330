/**
 * The client's internal interface for the built-in views and the hooks. Every member is optional, because an app's
 * tests may pass the views a client of their own.
 */
import type { Delivery, Engage, Notice } from "../types.ts";

/** A notice does not open later than this after it was sent, plus its `delay`. */
export const NOTICE_WAIT_MS = 60_000;

export interface Deadlines {
  /** The time until the `ttl` removes the view. */
  readonly ttlLeftMs: number;
  /** The time for which the view may still appear for the first time. */
  readonly opensWithinMs: number;
}

export interface ViewDelivery extends Delivery {
  /** Whether other tags would change the view. They do not change a requested one, or a begun survey or tour. */
  followsTags?(): boolean;
  deadlines?(): Deadlines;
  /** Whether the user has typed, selected or answered anything. */
  hasInput?(): boolean;
  /** Whether the view has called `markStarted`. */
  isStarted?(): boolean;
  /** Whether the user has completed the delivery in this page. It stays in `deliveries` until its confirm. */
  isCompleted?(): boolean;
  /** Whether its view waits for a page or for its turn. */
  isWaiting?(): boolean;
  /** Counts this page's requests for the campaign since the delivery arrived. An offer may merely repeat an earlier one. */
  repeatedRequests?: number;
}

export interface ViewNotice extends Notice {
  /** The time since the server sent the notice, including sleep. */
  ageMs?(): number;
}

/** `returned` and `slept` last until the server has confirmed that the page's deliveries are still due. A switch of claims counts as `returned`. */
export type Freshness = "confirmed" | "returned" | "slept";

export interface ViewClient extends Engage {
  /** Checks the clock, so call it just before a view opens. A change fires `change`. */
  freshness?(): Freshness;
  /** The number of sleeps that the clock has revealed. */
  sleepCount?(): number;
  /** Reports input that the client cannot notice itself, such as input inside a view. */
  noteInput?(): void;
  /**
   * Whether a closed view must wait, because it depends on tags that may be outdated. The end of a token check calls
   * `recheck`, or fires `change` without one.
   */
  awaitsToken?(delivery: ViewDelivery, recheck?: () => void): boolean;
  /** The client's owner starts to fetch a token. The result takes that token, which is sent if its claims have changed. */
  expectToken?(): ((token: string) => void) | undefined;
}
