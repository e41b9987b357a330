/**
 * What the built-in views know about a delivery beyond the public interface. Everything is optional, because an app's
 * tests may pass the views a client of their own.
 */
import type { Delivery } from "../types.ts";

export interface Deadlines {
  /** The time for which the view may still appear for the first time. */
  readonly opensWithinMs: number;
}

export interface ViewDelivery extends Delivery {
  deadlines?(): Deadlines;
}
