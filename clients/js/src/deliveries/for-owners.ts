/**
 * The client's internal interface for the code that creates it. Unlike the views, that code is always in the same bundle.
 */
import type { Word } from "../protocol/outbox.ts";
import type { Delivery } from "../types.ts";

/** Lets the owner of a client delay its acks and dismissals. */
export interface AnswerGate {
  /** Calls `send` now or later, in the order of the calls. `isFinal` is true for a completion or a dismissal. */
  pass(word: Word, isFinal: boolean, send: () => void): void;
  /** Sends everything that waits, because the client is closing. */
  flush(): void;
}

/** The options of `connect` that only the client's owners in this package set. */
export interface OwnerOptions {
  readonly answerGate?: AnswerGate | undefined;
  /** Whether the user may have switched workspaces since the latest token. If so, `recheck` is called when the wait ends. */
  awaitsCheck?(recheck: () => void): boolean;
  /** Whether an offer must wait for one of those that are `held` only for the token. `freePlaces` is what remains of `show`. */
  yieldsToHeld?(delivery: Delivery, held: readonly Delivery[], freePlaces: number): boolean;
}
