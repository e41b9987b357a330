/**
 * From the words of the wire to those of the interface.
 */
import type { Confirmed, Window } from "../types.ts";
import type { ConfirmedMessage, OfferMessage, WindowFields } from "./wire.ts";

export const windowOf = ({ id, opened_at, closes_at }: WindowFields): Window => ({ id, openedAt: opened_at, closesAt: closes_at });

/** What a delivery has of its offer. */
export const offeredOf = ({ type: _type, at: _at, resume: _resume, deferred: _deferred, moved: _moved, ttl_ms: _ttlMs, fixed_lifetime: _fixedLifetime, ends_in_ms: _endsInMs, repeats_after_ms: repeatsAfterMs, settle_on: settleOn, expires_in_ms: expiresInMs, step: nextStep, ...same }: OfferMessage) => ({
  ...same,
  ...(repeatsAfterMs !== undefined && { repeatsAfterMs }),
  settleOn,
  expiresInMs,
  nextStep,
});

export const confirmedOf = ({ type: _type, ref: _ref, data: _data, isOverruled: _isOverruled, ...same }: ConfirmedMessage): Confirmed => same;

/** Returns a message without its tokens. */
export const redacted = (message: object): Record<string, unknown> => {
  const copy: Record<string, unknown> = { ...message };
  for (const name of ["token", "visitor_token"]) if (copy[name]) copy[name] = "…";
  return copy;
};
