/**
 * What the built-in views know about the client beyond its public interface. Everything is optional, because an app's
 * tests may pass the views a client of their own.
 */
import type { Delivery, Engage } from "../types.ts";

export interface Deadlines {
  /** The time for which the view may still appear for the first time. */
  readonly opensWithinMs: number;
}

export interface ViewDelivery extends Delivery {
  deadlines?(): Deadlines;
}

export interface ViewClient extends Engage {
  /** Reports input that the client cannot notice itself, such as input inside a view. */
  noteInput?(): void;
}
