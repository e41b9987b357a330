/**
 * The React entry for the web: the hooks, and a component that shows engagements with the built-in views.
 */
import { createElement, type ReactNode, useEffect, useRef } from "react";
import { keepEarlyClick } from "./bindings/early-click.ts";
import { EngageProvider, type PersonOptions } from "./hooks.ts";
import type { Engage as Client } from "./types.ts";
import type { ShowOptions } from "./ui/show.ts";
import { NOBODY, useClient, useRejectionLog } from "./bindings/use-client.ts";
import { watchUser } from "./users/user-watch.ts";

export * from "./hooks.ts";

/** The views also run while nobody is signed in, so that a click on `data-engage-request` has a visible result. */
const SIGNED_OUT: Client = {
  ...NOBODY,
  state: { name: "closed", code: "unauthorized", reason: "there is no token" },
  allows: () => true,
  isVisible: () => true,
};

/** Props of {@link Engage}: the options of `connect` and of the built-in views. */
export interface EngageProps extends PersonOptions {
  /**
   * Options for the built-in views: `lang`, `path`, `other` and `navigate`. Read when a client is created, but the
   * views always call the latest version of each function.
   */
  views?: ShowOptions | undefined;
  /** Children can use the client, as inside an {@link EngageProvider}. */
  children?: ReactNode;
}

/**
 * Connects and shows the signed-in user's engagements with the built-in views. Loads `@engage/client/ui` after
 * mounting. Calls `getToken` after navigation, on input while a view is open, and before an answer or a request.
 * Replaces the client if the user has changed.
 */
export function Engage({ views, children, ...options }: EngageProps): ReactNode {
  // What waits for another page must not keep others waiting.
  const engage = useClient({ maxInFlight: 256, ...options }, watchUser);
  useRejectionLog(engage);
  const latest = useRef(views);
  useEffect(() => {
    latest.current = views;
  });
  useEffect(() => {
    const client = engage === NOBODY ? SIGNED_OUT : engage;
    // The placeholder, which has no URL, stands in until the client exists.
    if (client.state.name === "connecting" && !client.state.url) return undefined;
    const mounted = new AbortController();
    const replayClick = keepEarlyClick(mounted.signal);
    void import("@engage/client/ui").then(({ show }) => {
      if (mounted.signal.aborted) return;
      const { lang, path, navigate } = latest.current ?? {};
      const forwarded: ShowOptions = {
        lang,
        path: path && (() => (latest.current?.path ?? path)()),
        get other() {
          return latest.current?.other;
        },
        navigate: navigate && ((url) => (latest.current?.navigate ?? navigate)(url)),
      };
      mounted.signal.addEventListener("abort", show(client, forwarded).stop);
      replayClick();
    });
    return () => mounted.abort();
  }, [engage]);
  // Capped offers with a custom payload wait until the app can draw them.
  const hasOther = !!views?.other;
  useEffect(() => {
    if (hasOther) engage.look();
  }, [engage, hasOther]);
  return createElement(EngageProvider, { engage, children });
}
