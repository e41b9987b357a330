/**
 * What the fake server says of a delivery, from how it stands. It decides nothing.
 */
import type { WithdrawReason } from "../types.ts";
import type { DeferMessage, GrantMessage, Key, OfferMessage, ProgressMessage, UpdateMessage, WithdrawMessage } from "../protocol/wire.ts";
import type { Stored } from "./ledger.ts";
import { lifeOf } from "./life.ts";

const URGENT_MAX_MS = 300_000;

export const offerOf = ({ id, window, engagement, revision, offers, step, steps, settleOn, data, requested }: Stored, at: number): OfferMessage => ({
  type: "offer",
  id,
  window,
  scope: engagement.scope ?? "user",
  offer: offers,
  step: step + 1,
  steps,
  settle_on: settleOn,
  data,
  payload: engagement.payload ?? null,
  // A node leaves out a revision that is 0.
  revision: revision || undefined,
  requested,
  follows_tags: (engagement.match && !requested && step === 0 && data === null) || undefined,
  priority: engagement.priority ?? 0,
  urgent: (engagement.priority === 100 && lifeOf(engagement) <= URGENT_MAX_MS) || undefined,
  expires_in_ms: lifeOf(engagement),
  at,
});

export const updateOf = ({ id, window, engagement, revision }: Stored): UpdateMessage => ({ type: "update", id, window, payload: engagement.payload ?? null, revision });

export const progressOf = ({ id, window, step, data }: Stored): ProgressMessage => ({ type: "progress", id, window, step, data });

export const grantOf = ({ id, window, request }: DeferMessage): GrantMessage => ({ type: "grant", id, window, request });

export const withdrawOf = ({ id, window }: Key, reason: WithdrawReason): WithdrawMessage => ({ type: "withdraw", id, window, reason });
