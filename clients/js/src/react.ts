/**
 * The React entry for the web: the hooks, and a component that shows engagements with the built-in views.
 */
import { createElement, type ReactNode, useEffect } from "react";
import { EngageProvider, type PersonOptions, useConnect } from "./hooks.ts";
import type { ShowOptions } from "./ui/show.ts";

export * from "./hooks.ts";

/** Props of {@link Engage}: the options of `connect` and of the built-in views. */
export interface EngageProps extends PersonOptions {
  /** Options for the built-in views: `lang`, `path` and `other`. Read when a client is created. */
  views?: ShowOptions | undefined;
  /** Children can use the client, as inside an {@link EngageProvider}. */
  children?: ReactNode;
}

/**
 * Connects and shows the signed-in user's engagements with the built-in views. Loads `@engage/client/ui` after
 * mounting.
 */
export function Engage({ views, children, ...options }: EngageProps): ReactNode {
  // What waits for another page must not keep others waiting.
  const engage = useConnect({ maxInFlight: 256, ...options });
  useEffect(() => {
    // The placeholder, which has no URL, stands in until the client exists.
    if (engage.state.name === "connecting" && !engage.state.url) return undefined;
    let stop: (() => void) | undefined = () => {};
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
