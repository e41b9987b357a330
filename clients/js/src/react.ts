/**
 * The React entry: hooks over a client, and a component that has one and draws what it is offered. Nothing here connects while it is rendered, nor on a server.
 */
import { createContext, createElement, type ReactNode, useContext, useEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";
import { connect } from "./index.ts";
import type { Delivery, Engage as Client, Notice, Options, State } from "./types.ts";
import type { ShowOptions } from "./ui/show.ts";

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
  look: nothing,
  setVisible: nothing,
  isVisible: () => false,
  reconnect: nothing,
  close: () => Promise.resolve(),
};

/** How to connect, and for whom. */
export interface PersonOptions extends Options {
  /** Who is signed in, as your app knows them: when it changes, there is a new client, with a token of its own. `null`: nobody, and nothing connects. */
  user?: string | null | undefined;
}

/**
 * A client that belongs to the component: made when it is on the page, closed when it leaves it, and made anew when `user`, `token`, `url` or `device` change. Other options can be
 * given anew each time. Until there is one, a stand-in that is offered nothing.
 */
export function useConnect(options: PersonOptions): Client {
  const [engage, setEngage] = useState(NOBODY);
  const [round, setRound] = useState(0);
  const latest = useRef(options);
  useEffect(() => {
    latest.current = options;
  });
  const { url, token, device, user } = options;
  useEffect(() => {
    if (user === null) return undefined;
    const { getToken, when } = latest.current;
    const made = connect({
      ...latest.current,
      getToken: getToken && ((why) => latest.current.getToken?.(why)),
      when: when && ((delivery) => latest.current.when?.(delivery) ?? true),
    });
    // Somebody else has signed in, and only their token tells.
    made.on("state", (state) => state.name === "closed" && state.code === "other_user" && setRound(round + 1));
    setEngage(made);
    return () => {
      setEngage(NOBODY);
      void made.close();
    };
  }, [[url].flat().join(), token, device, user, round]);
  return engage;
}

/** What {@link Engage} needs: the options of `connect`, and those of the ready-made views. */
export interface EngageProps extends PersonOptions {
  /** For the views: `lang`, `path`, `other`. Read when a client is made. */
  views?: ShowOptions | undefined;
  /** What is drawn inside has the client, as in an {@link EngageProvider}. */
  children?: ReactNode;
}

/** Shows the person who is signed in what is published, with the ready-made views of `@engage/client/ui`, which are loaded when it is on the page. */
export function Engage({ views, children, ...options }: EngageProps): ReactNode {
  // What waits for another page must not keep others waiting.
  const engage = useConnect({ maxInFlight: 256, ...options });
  useEffect(() => {
    if (engage === NOBODY) return undefined;
    let stop: (() => void) | undefined = nothing;
    void import("@engage/client/ui").then(({ show }) => {
      if (stop) stop = show(engage, views).stop;
    });
    return () => {
      stop?.();
      stop = undefined;
    };
  }, [engage]);
  return createElement(EngageProvider, { engage, children });
}

/** Gives a client to all that is drawn inside. */
export function EngageProvider({ engage, children }: { readonly engage: Client; readonly children?: ReactNode }): ReactNode {
  return createElement(Context.Provider, { value: engage }, children);
}

/** The client of the nearest {@link EngageProvider}. */
export function useEngage(): Client {
  const engage = useContext(Context);
  if (!engage) throw new Error("this component must be rendered inside an EngageProvider");
  return engage;
}

/** What the client is doing. */
export function useEngageState(): State {
  const engage = useEngage();
  const subscribe = useMemo(() => (changed: () => void) => engage.on("state", changed), [engage]);
  return useSyncExternalStore(
    subscribe,
    () => engage.state,
    () => START,
  );
}

/** What is to be on the screen, in the order in which it was offered. Draws anew whenever something about one of them changes. */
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

/** The first of {@link useDeliveries}; for a client with `show: 1` the only one. It says that it is shown as soon as it is drawn. */
export function useDelivery(): Delivery | undefined {
  const delivery = useDeliveries()[0];
  useShown(delivery);
  return delivery;
}

/** Says that a delivery is shown, once, when the component that draws it is on the screen. */
export function useShown(delivery: Delivery | undefined): void {
  useEffect(() => {
    if (delivery?.state === "offered") void delivery.shown();
  }, [delivery]);
}

/** Calls back for each notice. */
export function useNotices(listener: (notice: Notice) => void): void {
  const engage = useEngage();
  const latest = useRef(listener);
  useEffect(() => {
    latest.current = listener;
  });
  useEffect(() => engage.on("notice", (notice) => latest.current(notice)), [engage]);
}
