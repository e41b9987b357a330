/**
 * Sends messages outside the connection. The response is ignored, so the messages stay queued until they are confirmed.
 */
import { inTime } from "../platform/deadline.ts";
import type { Found } from "../platform/environment.ts";
import { BATCH_MAX, trackMessageOf } from "./event-queue.ts";
import type { QueuedEvent, Word } from "../protocol/hub.ts";
import { fitting, messageOf } from "../protocol/outbox.ts";
import { addressOf } from "../connection/websocket.ts";
import { KEYS_MAX, sizeOf } from "../protocol/wire.ts";

const TIMEOUT_MS = 10_000;

/** Sends as many acks, dismissals and events as fit in one request. */
export function sendByBeacon(environment: Found, url: string, identity: object, words: readonly Word[], events: readonly QueuedEvent[]): void {
  const { sendBeacon, fetch, now } = environment;
  const all = [...words.map(messageOf), ...events.slice(0, BATCH_MAX).map((event) => trackMessageOf(event, now()))].slice(0, KEYS_MAX);
  const messages = fitting(all, sizeOf(JSON.stringify(identity)), (message) => message);
  const address = addressOf(url, "http", "messages");
  const body = JSON.stringify({ ...identity, messages });
  const abort = new AbortController();
  const post = async (keepalive: boolean): Promise<unknown> =>
    (await fetch?.(address, { method: "POST", body, keepalive, signal: abort.signal }))?.text();
  // A browser rejects `keepalive` above a quota that all scripts of the page share.
  const send = async (): Promise<unknown> => sendBeacon?.(address, body) || post(true).catch(() => post(false));
  if (messages.length) inTime(environment, TIMEOUT_MS, send()).catch(() => abort.abort());
}
