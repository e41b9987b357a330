/**
 * React hooks over a client. They connect only in effects, so never on a server. They need no DOM, and are the whole
 * `@engage/client/react` entry in React Native.
 */
import { createContext, createElement, type ReactNode, useContext, useEffect, useInsertionEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";
import { failure, quiet } from "./error.ts";
import { connect } from "./index.ts";
import type { Delivery, Engage as Client, Notice, Options, State } from "./types.ts";

const Context = createContext<Client | null>(null);

/** Until there is a client. The server renders the same, and so does the page until it has taken over. */
const START: State = { name: "connecting", url: "", transport: "websocket" };
const NONE: readonly Delivery[] = [];
const nothing = (): void => {};

/** Stands in for a client that is not there yet. */
const NOBODY: Client = {
  state: START,
  user: undefined,
  device: "",
  deliveries: NONE,
  pending: 0,
  ready: () => new Promise(nothing),
  on: () => nothing,
  track: () => quiet(Promise.reject(failure("unauthorized", "track: no user is signed in"))),
  request: () => Promise.reject(failure("unauthorized", "request: no user is signed in")),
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
 * placeholder's `track` waits for the client. The client gets the same function, so that those effects do not run again.
 */
function createSlot(): { readonly placeholder: Client; fill(client: Client): void } {
  let target: { readonly client: Client; readonly track: Client["track"] } | undefined;
  let onFilled = nothing;
  const filled = new Promise<void>((resolve) => {
    onFilled = resolve;
  });
  // Strict Mode closes the first client and creates another one before the next microtask.
  const track: Client["track"] = (...call) =>
    target && target.client.state.name !== "closed" ? target.track(...call) : quiet(filled.then(() => target?.track(...call)));
  return {
    placeholder: { ...NOBODY, track, request: (id) => filled.then(() => (target?.client ?? NOBODY).request(id)) },
    fill(client) {
      target = { client, track: client.track };
      client.track = track;
      onFilled();
    },
  };
}

/** The options of `connect`, plus the signed-in user. */
export interface PersonOptions extends Options {
  /** Your app's ID for the signed-in user. Changing it creates a new client. With `null`, nothing connects. */
  user?: string | null | undefined;
}

/**
 * Creates a client when the component mounts and closes it on unmount. The client is replaced when `user`, `token`,
 * `url` or `device` changes. Other options do not need to be memoized. Until the client exists, the hook returns a
 * placeholder that receives no offers and passes tracked events and requests on to the client.
 */
export function useConnect(options: PersonOptions): Client {
  const [engage, setEngage] = useState(NOBODY);
  const [round, setRound] = useState(0);
  const latest = useRef(options);
  useEffect(() => {
    latest.current = options;
  });
  // A child may call `look` in an effect, and its effects run before this component's. Insertion effects run earlier.
  const latestWhen = useRef(options.when);
  useInsertionEffect(() => {
    latestWhen.current = options.when;
  });
  const { url, token, device, user } = options;
  const slot = useMemo(createSlot, [[url].flat().join(), token, device, user, round]);
  useEffect(() => {
    if (user === null) return undefined;
    const { getToken } = latest.current;
    const made = connect({
      ...latest.current,
      getToken: getToken && ((why) => latest.current.getToken?.(why)),
      when: (delivery) => latestWhen.current?.(delivery) ?? true,
    });
    // Somebody else has signed in, and only their token tells.
    made.on("state", (state) => state.name === "closed" && state.code === "other_user" && setRound(round + 1));
    slot.fill(made);
    setEngage(made);
    return () => {
      setEngage(NOBODY);
      void made.close();
    };
  }, [slot]);
  if (user === null) return NOBODY;
  // In the first render after a change of user, the state still holds the previous user's client.
  return engage.track === slot.placeholder.track ? engage : slot.placeholder;
}

/** Provides a client to the hooks in its children. */
export function EngageProvider({ engage, children }: { readonly engage: Client; readonly children?: ReactNode }): ReactNode {
  return createElement(Context.Provider, { value: engage }, children);
}

/** Returns the client of the nearest {@link EngageProvider}. */
export function useEngage(): Client {
  const engage = useContext(Context);
  if (!engage) throw new Error("this component must be rendered inside an EngageProvider");
  return engage;
}

/** Returns the client's `track` function. It changes only when the client is replaced, so effects can depend on it. */
export function useTrack(): Client["track"] {
  return useEngage().track;
}

/** Returns the connection state. */
export function useEngageState(): State {
  const engage = useEngage();
  const subscribe = useMemo(() => (changed: () => void) => engage.on("state", changed), [engage]);
  return useSyncExternalStore(
    subscribe,
    () => engage.state,
    () => START,
  );
}

/** Returns the deliveries to show, in offer order. The component renders again whenever a delivery changes. */
export function useDeliveries(): readonly Delivery[] {
  const engage = useEngage();
  const subscribe = useMemo(
    () => (changed: () => void) => {
      const stops = [engage.on("change", changed), engage.on("offer", changed)];
      return () => stops.forEach((stop) => stop());
    },
    [engage],
  );
  return useSyncExternalStore(
    subscribe,
    () => engage.deliveries,
    () => NONE,
  );
}

/** Returns the first of {@link useDeliveries} (the only one with `show: 1`) and acks it as shown once rendered. */
export function useDelivery(): Delivery | undefined {
  const delivery = useDeliveries()[0];
  useShown(delivery);
  return delivery;
}

/** Acks a delivery as shown, once, after the component has rendered it. */
export function useShown(delivery: Delivery | undefined): void {
  useEffect(() => {
    if (delivery?.state === "offered") void delivery.shown();
  }, [delivery]);
}

/** Calls `listener` for each notice. */
export function useNotices(listener: (notice: Notice) => void): void {
  const engage = useEngage();
  const latest = useRef(listener);
  useEffect(() => {
    latest.current = listener;
  });
  useEffect(() => engage.on("notice", (notice) => latest.current(notice)), [engage]);
}
