/**
 * Builds the hello, which carries as much of the outbox as fits in a frame.
 */
import { type Entry, fieldsOf, fitting, isDismissal, messageOf } from "./outbox.ts";
import type { Options } from "../types.ts";
import { CLIENT, type ClientMessage, KEYS_MAX, sizeOf } from "./wire.ts";

/** Returns the hello, and the `ref`s of its acks followed by those of its dismissals. */
export function buildHello(options: Options, fields: object, entries: readonly Entry[]): [ClientMessage, refs: number[]] {
  // Offers that `when` holds back must not keep other offers waiting at the server.
  const max_in_flight = options.maxInFlight ?? (options.when && KEYS_MAX);
  const hello = { type: "hello", ...fields, max_in_flight, context: options.context, visitor_token: options.visitorToken, defer: true, client: CLIENT };
  const first = fitting(entries, sizeOf(JSON.stringify(hello)), messageOf);
  const acks = first.filter((entry) => !isDismissal(entry));
  const dismissals = first.filter(isDismissal);
  const refs = [...acks, ...dismissals].map(({ ref }) => ref);
  return [{ ...hello, acks: acks.map(fieldsOf), dismissals: dismissals[0] && dismissals.map(fieldsOf) }, refs];
}
