/**
 * Reports why the client cannot connect. A browser logs failed handshakes itself, but a phone does not.
 */
import { addEventListener as onNetworkChange } from "@react-native-community/netinfo";
import { failure } from "../../js/src/platform/error.ts";
import { isRefusal } from "../../js/src/connection/machine.ts";
import type { Engage, EngageError, State } from "../../js/src/types.ts";

/** A restarting node or a change of network causes fewer failed attempts in a row. */
const FAILURES_TO_REPORT = 5;

const HINT = "hint: check the url prop, and that your proxy passes on WebSocket upgrades and the Host header";

function causeOf(code: string, reason: string): string {
  if (code === "timeout") return reason === "token" ? "getToken did not return" : `no response; ${HINT}`;
  return code === "lost" ? `${reason}; ${HINT}` : reason;
}

/** Reports the client's errors, its close, and each outage once. Returns a function that stops reporting. */
export function reportConnectionErrors(engage: Engage, report: (error: EngageError) => void): () => void {
  let isOnline = true;
  let failures = 0;
  /** The URL of the attempt in progress. */
  let url: string | undefined;

  const stopNetwork = onNetworkChange(({ isConnected }) => {
    isOnline = isConnected !== false;
  });

  const stopErrors = engage.on("error", (error) => {
    // A renewal may still fix this rejection. Otherwise the client reports it once while it waits, or it closes.
    const isRenewable = isRefusal(error.code) && (engage.state.name === "connecting" || engage.state.name === "open");
    if (!isRenewable) report(error);
  });

  const onState = (state: State): void => {
    if (state.name === "open") failures = 0;
    // The client itself reports `no_token`, and `hidden` is not a failure.
    else if (state.name === "waiting" && url && isOnline && state.code !== "no_token" && state.code !== "hidden") {
      const message = `cannot connect to ${url}: ${causeOf(state.code, state.reason)}`;
      if (++failures === FAILURES_TO_REPORT) report(failure("cannot_connect", message, true));
    } else if (state.name === "closed" && state.code !== "closed" && state.code !== "other_user") {
      report(failure(state.code, `the client has closed: ${state.reason}`));
    }
    url = state.name === "connecting" ? state.url : undefined;
  };
  const stopState = engage.on("state", onState);
  // The client may have closed before React ran this effect.
  onState(engage.state);

  return () => {
    stopNetwork();
    stopErrors();
    stopState();
  };
}
