/**
 * A page's `request` calls. It keeps each one until there is a response, so that it can be passed again when another tab
 * becomes the leader.
 */
import type { Found } from "../platform/environment.ts";
import { failure } from "../platform/error.ts";
import type { QueuedRequest, RequestResponse } from "../protocol/hub.ts";
import type { Engage } from "../types.ts";

/** A view that opens later than this would surprise the user. */
const TIMEOUT_MS = 20_000;

/** Above the `ref`s of acks and events. */
const FIRST_REF = 2 ** 32;

type Outcome = Omit<RequestResponse, "type">;

export interface Requester {
  readonly request: Engage["request"];
  /** Returns the requests that have no response yet. */
  unanswered(): QueuedRequest[];
  /** Settles the request's promise, if this page made the request. */
  settle(response: RequestResponse): void;
  /** Rejects every promise because the client has closed. */
  abandon(code: string): void;
}

/** `send` passes a request to the device. */
export function createRequester({ now, random, setTimeout, clearTimeout }: Found, send: (request: QueuedRequest) => void): Requester {
  const pending = new Map<unknown, readonly [QueuedRequest, end: (outcome: Outcome) => void]>();
  return {
    request: (id) =>
      new Promise((resolve, reject) => {
        // The number is random because every tab of the device receives every response.
        const ref = Math.floor(random() * 2 ** 32) + FIRST_REF;
        const queued = { id: `${id}`, ref, endsAt: now() + TIMEOUT_MS };
        const end = ({ result, code, message = code, retry }: Outcome): void => {
          clearTimeout(timer as never);
          pending.delete(ref);
          if (result) resolve(result);
          else reject(failure(code as string, `request: ${message}`, retry));
        };
        const timer = setTimeout(() => end({ code: "timeout", retry: true }), TIMEOUT_MS);
        pending.set(ref, [queued, end]);
        send(queued);
      }),
    unanswered: () => [...pending.values()].map(([request]) => request),
    settle: (response) => pending.get(response.ref)?.[1](response),
    abandon(code) {
      for (const [, end] of pending.values()) end({ code });
    },
  };
}
