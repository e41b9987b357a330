/**
 * Recognizes repeated notices. The server stores no notice, so it sends one again if the publisher or a proxy retries.
 */
import { KEYS_MAX, type NoticeMessage } from "../protocol/wire.ts";

const REPEAT_MS = 60_000;

/** Records a notice that arrived at the local time `at`, and returns whether it is new. */
export type NoticeFilter = (notice: NoticeMessage, at: number) => boolean;

export function createNoticeFilter(): NoticeFilter {
  let recent: (readonly [key: string, at: number])[] = [];
  return ({ id, payload }, at) => {
    const key = JSON.stringify([id, payload]);
    recent = recent.filter((entry) => at - entry[1] < REPEAT_MS).slice(-KEYS_MAX);
    return !recent.some((entry) => entry[0] === key) && !!recent.push([key, at]);
  };
}
