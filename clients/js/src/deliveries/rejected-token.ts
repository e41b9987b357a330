/**
 * Detects mistakes in the app's setup: a token that the server keeps rejecting, or a value that is not a token.
 */
import { failure } from "../platform/error.ts";
import { isRefusal } from "../connection/machine.ts";
import { INVALID_TOKEN } from "../protocol/token.ts";
import type { EngageError, State } from "../types.ts";

/** The first rejection may be an ordinary expiry. The second one is of the renewed token. */
const REJECTIONS_TO_REPORT = 2;

/** Returns a `state` listener that calls `report` once, and again only after a successful connection. */
export function detectRejectedToken(report: (error: EngageError) => void): (state: State) => void {
  let rejections = 0;
  /** The URL of the attempt in progress. */
  let url: string | undefined;
  return (state) => {
    if (state.name === "open") rejections = 0;
    if (url && state.name === "waiting" && isRefusal(state.code) && ++rejections === REJECTIONS_TO_REPORT) {
      report(failure(state.code, `${url} rejected the token: ${state.reason}`, true));
    }
    url = state.name === "connecting" ? state.url : undefined;
  };
}

/** Returns a `state` listener that calls `report` the first time that `getToken` returns something else. */
export function detectInvalidToken(report: (message: string) => void): (state: State) => void {
  let isReported = false;
  return (state) => {
    if (isReported || state.name !== "waiting" || state.reason !== INVALID_TOKEN) return;
    isReported = true;
    report(`${INVALID_TOKEN}; hint: return the JWT itself, not JSON or an error page`);
  };
}
