/**
 * A page's `track` calls: validates each event, passes it to the device, and keeps it until there is a response, so
 * that it can be passed again when another tab becomes the leader.
 */
import type { Found } from "../platform/environment.ts";
import { failure, quiet } from "../platform/error.ts";
import { EVENTS_MAX, QUEUE_FULL } from "../device/event-queue.ts";
import type { EventResult, QueuedEvent } from "../protocol/hub.ts";
import type { Engage, EngageError, State } from "../types.ts";
import { DATA_MAX_BYTES, sizeOf } from "../protocol/wire.ts";

const NAME_MAX_BYTES = 128;

export interface Tracker {
  readonly track: Engage["track"];
  /** Returns the events that have no response yet. */
  unanswered(): QueuedEvent[];
  /** Settles the event's promise, if this page tracked it, and reports any error. */
  settle(result: EventResult): void;
  /** Rejects every promise because the client has closed. Stored events are kept for the next start. */
  abandon(code: string): void;
}

/** Validates an event and returns a copy of its properties, which later changes by the caller do not affect. */
function validate(event: string, properties: object | undefined): object {
  const invalid = (reason: unknown): EngageError => failure("invalid_event", `track: ${reason}`);
  let text: string;
  try {
    text = JSON.stringify([event, properties ?? {}]);
  } catch (thrown) {
    throw invalid(`properties must be JSON: ${thrown}`);
  }
  // JSON.stringify escapes half of a surrogate pair, which the server cannot decode.
  if (/\\ud[89a-f]/.test(text.replace(/\\\\/g, ""))) throw invalid("text must be valid Unicode");
  if (typeof event !== "string" || !/^[ -~\xa0-\uffff]+$/.test(event) || sizeOf(event) > NAME_MAX_BYTES) {
    throw invalid("the name must be 1 to 128 bytes without control characters");
  }
  const [, copy] = JSON.parse(text) as [string, object];
  text = JSON.stringify(copy);
  if (text[0] !== "{") throw invalid("properties must be an object");
  if (sizeOf(text) > DATA_MAX_BYTES) throw failure("too_large", "track: properties exceed 4 KiB");
  return copy;
}

/** `send` passes an event to the device. `onError` is called for each event that fails. */
export function createTracker(
  { now, random }: Found,
  state: () => State,
  send: (event: QueuedEvent) => void,
  onError: (error: EngageError) => void,
): Tracker {
  const pending = new Map<string, readonly [QueuedEvent, resolve: () => void, reject: (error: EngageError) => void]>();
  let count = 0;
  let isReporting = false;

  const report = (error: EngageError): void => {
    // An error listener that calls `track` would otherwise recurse until the stack overflows.
    if (isReporting) return;
    isReporting = true;
    onError(error);
    isReporting = false;
  };

  return {
    track: (event, properties) =>
      quiet(
        new Promise((resolve, reject) => {
          try {
            const id = random().toString(36).slice(2) + ++count;
            const queued = { event, properties: validate(event, properties), id, at: now() };
            const current = state();
            if (current.name === "closed") throw failure(current.code, "track: the client is closed");
            if (pending.size >= EVENTS_MAX) throw failure(...QUEUE_FULL);
            pending.set(id, [queued, resolve, reject]);
            send(queued);
          } catch (error) {
            reject(error);
            report(error as EngageError);
          }
        }),
      ),
    unanswered: () => [...pending.values()].map(([event]) => event),
    settle({ id, error: cause }) {
      const [, resolve, reject] = pending.get(id) ?? [];
      pending.delete(id);
      if (!cause) return resolve?.();
      const error = failure(...cause);
      reject?.(error);
      report(error);
    },
    abandon(code) {
      for (const [, , reject] of pending.values()) reject(failure(code, "track: the client is closed"));
      pending.clear();
    },
  };
}
