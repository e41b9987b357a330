/**
 * Tracks the claims of this tab's latest token. Each tab calls its own `getToken`, so tabs can be in different
 * workspaces. The device compares their claims, and asks for a token only if they differ (`device/token-choice.ts`).
 */
import { UNKNOWN_CLAIMS } from "../protocol/hub.ts";
import { claimsOf, isToken, lastingClaimsOf } from "../protocol/token.ts";
import type { Options, TokenReason } from "../types.ts";

/** An older token is not passed on, because another tab may have switched the whole session since. */
const RECENT_MS = 1000;

type Fetched = string | null | undefined;

export interface TabToken {
  /** Undefined until the tab has a token. */
  claims(): string | undefined;
  /** Calls `getToken`. If a later call has overtaken this one, its token is returned instead. */
  fetchOwn(why: TokenReason): Promise<Fetched>;
  isLatest(token: string): boolean;
  /** Returns the latest token if it has just arrived. */
  recent(): string | undefined;
  /** The client's owner starts to fetch a token. The result takes it, unless it is overtaken or another user's. */
  expectToken(): (token: string) => void;
  /** The app has announced a change, so the claims are unknown until a new call of `getToken` returns. */
  invalidate(): void;
}

/** `onChange` is called when the claims have changed, with the new token if there is one. */
export function createTabToken(
  options: Options,
  now: () => number,
  acceptedUser: () => string | undefined,
  onChange: (token?: string) => void,
): TabToken {
  /** The user of the client's own tokens. It can change until the device has accepted one of them. */
  let user: string | undefined;
  let claims: string | undefined;
  let latest: string | undefined;
  let arrivedAt = 0;
  /** Numbers the calls of `getToken` and the announcements, in the order in which they start. */
  let started = 0;
  let newest = 0;

  const isOwn = (token: string): boolean => isToken(token) && claimsOf(token).sub === user;

  const update = (number: number, token?: string): void => {
    const before = claims;
    newest = number;
    latest = token;
    arrivedAt = now();
    claims = token ? lastingClaimsOf(token) : UNKNOWN_CLAIMS;
    if (before !== undefined && before !== claims) onChange(token);
  };

  return {
    claims: () => claims,
    async fetchOwn(why) {
      const number = ++started;
      const token = options.token ?? (await options.getToken?.(why));
      if (!token) return token;
      user = acceptedUser() ?? claimsOf(token).sub;
      if (!isOwn(token)) return token;
      if (number > newest) update(number, token);
      return latest ?? token;
    },
    isLatest: (token) => token === latest,
    recent: () => (Math.abs(now() - arrivedAt) < RECENT_MS ? latest : undefined),
    expectToken() {
      const number = ++started;
      return (token) => {
        if (isOwn(token) && number > newest) update(number, token);
      };
    },
    invalidate() {
      if (options.token === undefined) update(++started);
    },
  };
}
