/**
 * Recognizes repeated notices. The server stores no notice, so it sends one again if the publisher or a proxy retries.
 */
import { KEYS_MAX, type NoticeMessage } from "./wire.ts";

const REPEAT_MS = 60_000;

/** Returns a function that records a notice and returns whether it is new. */
export function createNoticeFilter(): (notice: NoticeMessage) => boolean {
  let recent: (readonly [key: string, at: number])[] = [];
  return ({ id, payload, at }) => {
    const key = JSON.stringify([id, payload]);
    recent = recent.filter((entry) => at - entry[1] < REPEAT_MS).slice(-KEYS_MAX);
    return !recent.some((entry) => entry[0] === key) && !!recent.push([key, at]);
  };
}
