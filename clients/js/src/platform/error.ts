/**
 * The one kind of error that the client gives.
 */
import type { EngageError } from "../types.ts";

export function failure(code: string, message = "", retry = false): EngageError {
  return Object.assign(new Error(message || code), { name: "EngageError" as const, code, retry });
}

/** Marks a promise as handled, so that a caller may ignore it. The client also reports failures as `error` events. */
export function quiet<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

/** Runs a callback of the app. An exception is reported as an unhandled rejection and does not affect the client. */
export function guarded<T>(callback: () => T): T | undefined {
  try {
    return callback();
  } catch (thrown) {
    void Promise.reject(thrown);
    return undefined;
  }
}
