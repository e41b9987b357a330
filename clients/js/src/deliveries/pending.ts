/**
 * A page's acks and dismissals that have no response yet, and the promises that wait for them.
 */
import { failure } from "../platform/error.ts";
import type { Answer, Word } from "../protocol/outbox.ts";
import type { Confirmed, EngageError } from "../types.ts";
import { confirmedOf } from "../protocol/words.ts";

type Entry = readonly [word: Word, resolve: (confirmed: Confirmed) => void, reject: (error: EngageError) => void, onSaved: () => void];

/** The entries, by the page's sequence number. */
export type Pending = Map<number, Entry>;

/** Settles the promise that waits for this response, if any. `onError` is called after a rejection. */
export function settlePending(pending: Pending, n: number, answer: Answer, onError: (error: EngageError) => void): void {
  const entry = pending.get(n);
  if (!entry) return;
  pending.delete(n);
  const [, resolve, reject] = entry;
  if (answer.type === "error") {
    const error = failure(answer.code, answer.message, answer.retry);
    reject(error);
    onError(error);
  } else resolve(confirmedOf(answer));
}

/** Rejects every promise because the client has closed. The outbox keeps the acks for the next start. */
export function rejectPending(pending: Pending, code: string): void {
  for (const [, , reject] of pending.values()) reject(failure(code, "saved for retry", true));
  pending.clear();
}

/** Reports that the entries up to number `last` are in the store. */
export function reportSaved(pending: Pending, last: number): void {
  for (const [n, [, , , onSaved]] of pending) if (n <= last) onSaved();
}
