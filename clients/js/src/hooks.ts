/**
 * React hooks over a client. They connect only in effects, so never on a server. They need no DOM, and are the whole
 * `@engage/client/react` entry in React Native.
 */
import { createContext, createElement, type ReactNode, useContext, useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import type { ViewClient, ViewDelivery } from "./deliveries/for-views.ts";
import type { Delivery, Engage as Client, Notice, Options, State } from "./types.ts";
import { NONE, START, useClient, useRejectionLog } from "./bindings/use-client.ts";

const Context = createContext<Client | null>(null);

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
  const engage = useClient(options);
  useRejectionLog(engage);
  return engage;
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

/** Whether a delivery that has waited may appear now. After a sleep, the server must first confirm that it is still due. */
function mayAppear(engage: ViewClient, delivery: ViewDelivery): boolean {
  // An app's test may provide a client of its own.
  if (!engage.freshness) return true;
  const isCurrent = engage.state.name === "open" && engage.freshness() === "confirmed";
  const hasTime = delivery.resumed || (delivery.deadlines?.().opensWithinMs ?? Infinity) > 0;
  return isCurrent && hasTime && engage.isVisible();
}

/** The deliveries that `useDelivery` has returned. They stay on screen without a connection. */
const appeared = new WeakSet<Delivery>();

/** A delivery that awaits the token keeps its turn. Otherwise, it would replace the next one when the check ends. */
function findCurrent(engage: ViewClient, deliveries: readonly ViewDelivery[]): Delivery | undefined {
  const open = deliveries.filter((one) => !one.isCompleted?.());
  const first = open.find((one) => appeared.has(one) || mayAppear(engage, one));
  return first && engage.awaitsToken?.(first) ? open.find((one) => appeared.has(one)) : first;
}

/**
 * Returns the first of {@link useDeliveries} that the user has not completed, and acks it as shown once rendered. The next
 * delivery waits until the page is visible and connected.
 */
export function useDelivery(): Delivery | undefined {
  const engage = useEngage();
  const deliveries: readonly ViewDelivery[] = useDeliveries();
  const subscribe = useMemo(() => (changed: () => void) => engage.on("change", changed), [engage]);
  const delivery = useSyncExternalStore(
    subscribe,
    () => findCurrent(engage, deliveries),
    () => undefined,
  );
  useEffect(() => {
    if (delivery) appeared.add(delivery);
  }, [delivery]);
  useShown(delivery);
  return delivery;
}

/** Acks a delivery as shown, once, after the component has rendered it and while the page is visible. */
export function useShown(delivery: Delivery | undefined): void {
  const engage = useContext(Context);
  useEffect(() => {
    if (delivery?.state !== "offered") return undefined;
    let isAcked = false;
    const ackIfVisible = (): void => {
      if (isAcked || delivery.signal.aborted || engage?.isVisible?.() === false) return;
      isAcked = true;
      void delivery.shown();
    };
    ackIfVisible();
    return isAcked ? undefined : engage?.on("look", ackIfVisible);
  }, [engage, delivery]);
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
