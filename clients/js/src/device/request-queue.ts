/**
 * The device's requests for campaigns that have no response yet. They are sent one at a time, and never stored.
 */
import type { Found } from "../platform/environment.ts";
import type { QueuedRequest, RequestResponse } from "../protocol/hub.ts";
import type { ClientMessage, ErrorMessage, RequestedMessage } from "../protocol/wire.ts";

export interface RequestQueue {
  size(): number;
  enqueue(requests: readonly QueuedRequest[]): void;
  /** Returns the oldest request unless it is in flight. If the server has no requests, all are `unavailable` instead. */
  nextBatch(isSupported: boolean | undefined): ClientMessage[];
  /** Makes the request in flight eligible for the next batch. */
  resend(): void;
  clear(): void;
  /** Applies a final response. Returns false if the response is not for a queued request. */
  respond(response: RequestedMessage | ErrorMessage): boolean;
}

/** `onResult` is called for each response. */
export function createRequestQueue({ now }: Found, onResult: (result: RequestResponse) => void): RequestQueue {
  const entries = new Map<unknown, QueuedRequest>();
  let sent: QueuedRequest | undefined;

  /** The page has stopped waiting for an expired request, so its view must not open any more. */
  const size = (): number => {
    for (const { ref, endsAt } of entries.values()) if (endsAt <= now()) entries.delete(ref);
    return entries.size;
  };

  const respond = (response: Omit<RequestResponse, "type">): boolean => {
    if (response.retry || !entries.delete(response.ref)) return false;
    onResult({ ...response, type: "requested" });
    return true;
  };

  return {
    size,
    respond,
    clear: () => entries.clear(),
    enqueue(requests) {
      for (const request of requests) entries.set(request.ref, request);
    },
    nextBatch(isSupported) {
      size();
      if (!isSupported) for (const { ref } of entries.values()) respond({ ref, result: "unavailable" });
      const [next] = entries.values();
      if (!next || next.ref === sent?.ref) return [];
      sent = next;
      return [{ type: "request", id: next.id, ref: next.ref }];
    },
    resend() {
      sent = undefined;
    },
  };
}
