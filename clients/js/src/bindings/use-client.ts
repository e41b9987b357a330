/**
 * Owns a component's client, for `useConnect`, `<Engage>` and the React Native provider.
 */
import { useEffect, useInsertionEffect, useMemo, useRef, useState } from "react";
import { failure, quiet } from "../platform/error.ts";
import type { PersonOptions } from "../hooks.ts";
import { connect } from "../index.ts";
import type { Delivery, Engage as Client, State } from "../types.ts";
import type { GetToken, watchUser } from "../users/user-watch.ts";
import { type Calls, withCalls } from "../users/with-calls.ts";

/** Until there is a client. The server renders the same, and so does the page until it has taken over. */
export const START: State = { name: "connecting", url: "", transport: "websocket" };
export const NONE: readonly Delivery[] = [];
const nothing = (): void => {};

/** Stands in for a client that is not there yet. */
export const NOBODY: Client = {
  state: START,
  user: undefined,
  device: "",
  deliveries: NONE,
  pending: 0,
  ready: () => new Promise(nothing),
  on: () => nothing,
  track: () => quiet(Promise.reject(failure("unauthorized", "track: no user is signed in"))),
  request: () => Promise.reject(failure("unauthorized", "request: no user is signed in")),
  refreshToken: nothing,
  allows: () => false,
  look: nothing,
  setVisible: nothing,
  isVisible: () => false,
  disconnect: nothing,
  reconnect: nothing,
  close: () => Promise.resolve(),
};

/**
 * Creates the placeholder for one user's client. Effects of child components run before the client exists, so the
 * placeholder's calls wait for it. Components keep the same functions afterwards, so those effects do not rerun.
 */
function createSlot(): { readonly placeholder: Client; fill(client: Client, calls: Calls): Client } {
  let client = NOBODY;
  let calls: Calls = NOBODY;
  let onFilled = nothing;
  const filled = new Promise<void>((resolve) => {
    onFilled = resolve;
  });
  // Strict Mode closes the first client and creates another one before the next microtask.
  const whenFilled = <T>(call: () => Promise<T>): Promise<T> =>
    client === NOBODY || client.state.name === "closed" ? filled.then(call) : call();
  const placeholder: Client = {
    ...NOBODY,
    track: (...call) => quiet(whenFilled(() => calls.track(...call))),
    request: (id) => whenFilled(() => calls.request(id)),
  };
  return {
    placeholder,
    fill(...target) {
      [client, calls] = target;
      onFilled();
      return withCalls(client, placeholder);
    },
  };
}

/** Implements `useConnect`. With `startWatch`, the client also follows the user that `getToken` identifies. */
export function useClient(options: PersonOptions, startWatch?: typeof watchUser): Client {
  const [current, setCurrent] = useState<{ readonly slot: object; readonly engage: Client }>();
  const [round, setRound] = useState(0);
  const latest = useRef(options);
  // The app may call `look` or `refreshToken` in a layout effect or in a child's effect. Insertion effects run earlier.
  useInsertionEffect(() => {
    latest.current = options;
  });
  const { url, token, device, user } = options;
  // biome-ignore lint/correctness/useExhaustiveDependencies: each identity needs its own slot
  const slot = useMemo(createSlot, [[url].flat().join(), token, device, user, round]);
  useEffect(() => {
    if (user === null) return undefined;
    let client = NOBODY;
    const getToken: GetToken = (why) => latest.current.getToken?.(why);
    const replaceClient = (): void => {
      void client.close();
      client = connect({
        ...latest.current,
        getToken,
        ...watch?.clientOptions,
        when: (delivery) => latest.current.when?.(delivery) ?? true,
      });
      // Another user has signed in, and only the token shows it.
      client.on("state", (state) => state.name === "closed" && state.code === "other_user" && setRound(round + 1));
      setCurrent({ slot, engage: slot.fill(client, watch ?? client) });
    };
    const watch = token === undefined ? startWatch?.(getToken, () => client, replaceClient) : undefined;
    replaceClient();
    return () => {
      watch?.stop();
      setCurrent(undefined);
      void client.close();
    };
  }, [slot, user, token, round, startWatch]);
  if (user === null) return NOBODY;
  // In the first render after a change of user, the state still holds the previous user's client.
  return current?.slot === slot ? current.engage : slot.placeholder;
}

/** Logs why the server has closed the client, as it does after rejecting a fixed `token`. */
export function useRejectionLog(engage: Client): void {
  useEffect(() => {
    const log = (state: State): void => {
      if (state.name !== "closed" || state.reason === "there is no token") return;
      if (!["unauthorized", "token_expired", "forbidden"].includes(state.code)) return;
      console.error(`engage: the server rejected the connection: ${state.code}, ${state.reason}`);
    };
    log(engage.state);
    return engage.on("state", log);
  }, [engage]);
}
