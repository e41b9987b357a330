/**
 * A page's `request` calls that have no response yet. The page reports the oldest one to the device, which sends it.
 */
import type { Found } from "./environment.ts";
import { failure } from "./error.ts";
import type { Engage, RequestResult } from "./types.ts";
import type { ErrorMessage, RequestedMessage, RequestMessage } from "./wire.ts";

/** A view that opens later than this would surprise the user. */
const TIMEOUT_MS = 20_000;

/** The `ref`s of requests start here, above those of acks and events. */
export const REQUEST_REF = 2e9;

export interface Requester {
  readonly request: Engage["request"];
  oldest(): RequestMessage | undefined;
  /** Settles the promise that waits for this response, if any. */
  settle(response: RequestedMessage | ErrorMessage): void;
  /** Rejects every promise because the client has closed. */
  abandon(code: string): void;
}

/** `onAdded` and `onRemoved` are called after the list of requests has changed. */
export function createRequester({ random, setTimeout, clearTimeout }: Found, onAdded: () => void, onRemoved: () => void): Requester {
  const pending = new Map<number | undefined, readonly [RequestMessage, end: (code: string, response?: RequestedMessage | ErrorMessage) => void]>();
  return {
    request: (id) =>
      new Promise((resolve, reject) => {
        // The number is random because every tab of the device receives every response.
        const ref = REQUEST_REF + Math.floor(random() * 2 ** 32);
        const end = (code: string, response?: Partial<Omit<RequestedMessage & ErrorMessage, "type">>): void => {
          clearTimeout(timer as never);
          pending.delete(ref);
          if (response?.result) resolve(response.result as RequestResult);
          else reject(failure(code, `request: ${response?.message ?? code}`, code === "timeout"));
          onRemoved();
        };
        const timer = setTimeout(() => end("timeout"), TIMEOUT_MS);
        pending.set(ref, [{ type: "request", id: `${id}`, ref }, end as never]);
        onAdded();
      }),
    oldest: () => [...pending.values()][0]?.[0],
    settle: (response) => pending.get(response.ref)?.[1]((response as ErrorMessage).code, response),
    abandon(code) {
      for (const [, end] of pending.values()) end(code);
    },
  };
}
