/**
 * Computes how long an offer may still open and stay on the screen, so that it ends on time also without the server (S5).
 */
import type { OfferMessage } from "../protocol/wire.ts";
import type { Deadlines } from "./for-views.ts";

/** `serverNow` is unknown until the device has had a welcome. The server then decides alone. */
export function deadlinesOf(offer: OfferMessage, serverNow: number | undefined): Deadlines {
  if (serverNow === undefined) return { ttlLeftMs: Infinity, opensWithinMs: Infinity };
  const ageMs = Math.max(serverNow - offer.at, 0);
  const ttlLeftMs = (offer.ttl_ms ?? Infinity) - ageMs;
  const lifetimeLeftMs = offer.fixed_lifetime ? offer.expires_in_ms - ageMs : Infinity;
  return { ttlLeftMs, opensWithinMs: Math.min(ttlLeftMs, lifetimeLeftMs) };
}
