/**
 * The device's tracked events that have no response yet. They have their own storage key, because an entry of the
 * outbox without a step is a dismissal.
 */
import type { Found } from "../platform/environment.ts";
import type { EventError, EventResult, QueuedEvent } from "../protocol/hub.ts";
import { fitting } from "../protocol/outbox.ts";
import { PACE_MS, RETRY_MS } from "../protocol/pacing.ts";
import type { Kept } from "../storage/storage.ts";
import type { ClientMessage, ErrorMessage, TrackedMessage } from "../protocol/wire.ts";

/** The prefix of the storage key, which continues with the user and the device. */
export const EVENTS_KEY = "engage:events:";

export const EVENTS_MAX = 256;
export const QUEUE_FULL: EventError = ["outbox_full", "track: 256 events are unconfirmed", true];

/** The server deduplicates for 24 hours, so an older event could count twice. */
const AGE_MAX_MS = 23 * 3_600_000;
const EXPIRED: EventError = ["expired", "track: an event was unconfirmed for 23 hours"];

/** The most events in a frame or beacon. The server allows 64 unanswered events on a connection. */
export const BATCH_MAX = 32;
/** Acks count their `ref` from 1, so the two ranges never meet. */
const FIRST_REF = 1e9;

interface Entry {
  readonly queued: QueuedEvent;
  readonly ref: number;
  /** The number of the connection on which the event awaits a response, or 0. */
  sent: number;
}

export interface EventQueue {
  size(): number;
  /** Adds events, ignoring IDs that are already queued. */
  enqueue(events: readonly QueuedEvent[]): void;
  /** Adds the events that were stored under `keys`, and saves the queue there from now on. */
  restore(keys: readonly string[], stored: unknown[]): void;
  /** Returns up to `capacity` messages that fit in a frame after `usedBytes`, and marks them as in flight. */
  nextBatch(connection: number, capacity: number, usedBytes: number): ClientMessage[];
  /** Returns the unexpired events, oldest first. */
  unanswered(): QueuedEvent[];
  /** Makes the events in flight eligible for the next batch. */
  resend(): void;
  /** Applies a response. Returns false if the response is not for a queued event. */
  respond(response: TrackedMessage | ErrorMessage): boolean;
  save(): void;
  /** Cancels the retry timer. */
  cancel(): void;
}

/** A younger event counts at its arrival, so that it cannot seem older than an offer that preceded it. */
const AGE_MIN_MS = 1000;

export const trackMessageOf = ({ event, properties, id, at }: QueuedEvent, now: number): ClientMessage => ({
  type: "track",
  event,
  properties,
  id,
  age_ms: now - at < AGE_MIN_MS ? undefined : now - at,
});

/** `onResult` is called once for each event that leaves the queue, and `onDue` when a wait has ended. */
export function createEventQueue(
  { now, random, setTimeout, clearTimeout }: Found,
  store: Kept,
  onResult: (result: EventResult) => void,
  onDue: () => void,
): EventQueue {
  /** Oldest first. */
  let entries: Entry[] = [];
  let lastRef = FIRST_REF;
  let storageKeys: readonly string[] = [];
  let timer: unknown;

  const events = (): QueuedEvent[] => entries.map(({ queued }) => queued);

  const save = (): void => store.writeLists(storageKeys, events);

  const remove = (removed: readonly Entry[], error?: EventError): void => {
    if (!removed.length) return;
    entries = entries.filter((entry) => !removed.includes(entry));
    save();
    for (const { queued } of removed) onResult({ type: "tracked", id: queued.id, error });
  };

  // If the clock was set back by as much, the age is unknown.
  const expire = (): void => remove(entries.filter(({ queued }) => !(Math.abs(now() - queued.at) < AGE_MAX_MS)), EXPIRED);

  const pause = (ms: number): void => {
    timer ??= setTimeout(() => {
      timer = undefined;
      onDue();
    }, ms);
  };

  const enqueue = (added: readonly QueuedEvent[]): void => {
    for (const queued of added) {
      if (queued?.id && !entries.some((entry) => entry.queued.id === queued.id)) entries.push({ queued, ref: ++lastRef, sent: 0 });
    }
    entries.sort((one, other) => one.queued.at - other.queued.at);
    expire();
    remove(entries.slice(EVENTS_MAX), QUEUE_FULL);
    if (added.length) save();
  };

  return {
    size: () => entries.length,
    enqueue,
    save,
    restore(keys, stored) {
      storageKeys = keys;
      enqueue([stored as QueuedEvent[], events()].flat());
    },
    nextBatch(connection, capacity, usedBytes) {
      expire();
      // Only one batch is in flight, because the stream transport sends one request at a time and acks wait behind it.
      if (timer || !entries.length || entries.some(({ sent }) => sent === connection)) return [];
      const candidates = entries.slice(0, Math.max(0, Math.min(capacity, BATCH_MAX)));
      const batch = fitting(candidates, usedBytes, ({ queued }) => trackMessageOf(queued, now()));
      if (!batch.length) pause(PACE_MS);
      return batch.map((entry) => {
        entry.sent = connection;
        return { ...trackMessageOf(entry.queued, now()), ref: entry.ref };
      });
    },
    unanswered() {
      expire();
      return events();
    },
    resend() {
      for (const entry of entries) entry.sent = 0;
    },
    respond(response) {
      const entry = entries.find(({ ref }) => ref === response.ref);
      if (!entry) return false;
      if (response.type === "tracked") remove([entry]);
      else if (!response.retry) remove([entry], [response.code, `track: ${response.message}`]);
      else {
        entry.sent = 0;
        pause(RETRY_MS * (1 + random()));
      }
      return true;
    },
    cancel: () => clearTimeout(timer as never),
  };
}
