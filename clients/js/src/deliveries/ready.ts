/**
 * Waits for a client's connection.
 */
import { failure } from "../platform/error.ts";
import type { Engage, State, Welcome } from "../types.ts";

/** Resolves when the client is open, and rejects when it is closed. */
export const whenReady = (engage: Engage): Promise<Welcome> =>
  new Promise((resolve, reject) => {
    const settle = (state: State): void => {
      if (state.name === "open") resolve(state);
      else if (state.name === "closed") reject(failure(state.code, state.reason));
      else return;
      stop();
    };
    const stop = engage.on("state", settle);
    settle(engage.state);
  });
