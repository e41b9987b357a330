/**
 * Holds answers until a check has shown who is signed in, so that the next user of a shared browser does not answer as
 * the previous one. Held answers are only in memory, so the wait is short.
 */

/** After this time, an answer goes to the last known user. */
const HOLD_MAX_MS = 3000;

/** Passes one message to its client. */
type Send = () => void;

export interface HeldAnswers {
  /** Returns the messages that wait, oldest first. */
  list(): Send[];
  add(send: Send): void;
  /** Sends those of `sends` that still wait, or all. */
  release(sends?: readonly Send[]): void;
  /** Calls `closeClient` without sending the messages. Their promises then reject with `closed`. */
  discard(closeClient: () => void): void;
}

export function createHeldAnswers(): HeldAnswers {
  const held = new Set<Send>();
  const list = (): Send[] => [...held];
  const release = (sends: readonly Send[] = list()): void => {
    for (const send of sends) if (held.delete(send)) send();
  };
  return {
    list,
    release,
    add(send) {
      held.add(send);
      setTimeout(() => release([send]), HOLD_MAX_MS);
    },
    discard(closeClient) {
      const sends = list();
      held.clear();
      closeClient();
      for (const send of sends) send();
    },
  };
}
