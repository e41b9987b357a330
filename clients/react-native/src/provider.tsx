/**
 * The provider, which owns the signed-in user's connection and outbox.
 */
import { createContext, type ReactNode, useCallback, useEffect, useMemo, useRef } from "react";
import { AppState, Platform } from "react-native";
import { EngageProvider as ClientProvider, type PersonOptions } from "../../js/src/hooks.ts";
import type { SessionOptions } from "../../js/src/device/session.ts";
import type { EngageError, Environment, Options, Store } from "../../js/src/types.ts";
import { useClient } from "../../js/src/bindings/use-client.ts";
import { reportConnectionErrors } from "./connection-errors.ts";
import { type Drafts, useDrafts } from "./drafts.ts";
import { followLifecycle } from "./lifecycle.ts";
import { recordOffer } from "./offer-order.ts";
import { belongsOn, showOnlyFor } from "./screens.ts";
import { adaptStore, type MmkvStore } from "./storage.ts";

export interface EngageProviderProps extends Pick<Options, "url" | "token" | "getToken" | "device" | "when"> {
  /** Your app's ID for the signed-in user. Changing it creates a new client. With `null`, nothing connects. */
  readonly user: string | null;
  /** AsyncStorage or an MMKV instance. It holds the device ID, the drafts of surveys, and each user's unconfirmed answers and events. */
  readonly storage: Store | MmkvStore;
  /** Sent as `app_version`, for an engagement's `show_on` condition. */
  readonly appVersion?: string | undefined;
  /** More values for `show_on`. With `platform` and `app_version`, at most 8 keys and 256 bytes of JSON. */
  readonly context?: Options["context"];
  /** The name or path of the current screen, for a payload's `where`. */
  readonly screen?: string | undefined;
  /** Called for errors of the client and the views. By default they are logged as warnings. */
  readonly onError?: ((error: EngageError) => void) | undefined;
  readonly children?: ReactNode;
}

interface ProviderState {
  readonly screen: string | undefined;
  readonly report: (error: EngageError) => void;
  readonly drafts?: Drafts;
}

const warn = (error: EngageError): void => console.warn(`engage: ${error.message} (${error.code})`);

export const ProviderContext = createContext<ProviderState>({ screen: undefined, report: warn });

/** Connects the signed-in user, and provides the client to `EngageViews` and the hooks. */
export function EngageProvider(props: EngageProviderProps): ReactNode {
  const { storage, appVersion, context, screen, when, onError = warn, children, ...options } = props;
  const store = adaptStore(storage);
  const clientOptions: PersonOptions & SessionOptions = {
    ...options,
    storage: store,
    earlyEventsKey: options.user ? `engage:early-events:${options.user}` : undefined,
    context: { platform: Platform.OS, ...(appVersion && { app_version: appVersion }), ...context },
    // React Native's fetch cannot stream.
    transport: "websocket",
    environment: { appState: AppState as Environment["appState"] },
    when(delivery) {
      if (delivery.window) recordOffer(engage, delivery);
      return belongsOn(delivery, screen) && (when?.(delivery) ?? true);
    },
  };
  const engage = useClient(clientOptions);

  const latestOnError = useRef(onError);
  useEffect(() => {
    latestOnError.current = onError;
  });
  const report = useCallback((error: EngageError) => latestOnError.current(error), []);

  useEffect(() => followLifecycle(engage), [engage]);
  useEffect(() => reportConnectionErrors(engage, report), [engage, report]);
  useEffect(() => {
    showOnlyFor(engage, screen);
    return engage.on("update", () => showOnlyFor(engage, screen));
  }, [engage, screen]);

  const drafts = useDrafts(engage, options.user, store, report);
  const state = useMemo(() => ({ screen, report, drafts }), [screen, report, drafts]);
  return (
    <ClientProvider engage={engage}>
      <ProviderContext.Provider value={state}>{children}</ProviderContext.Provider>
    </ClientProvider>
  );
}
