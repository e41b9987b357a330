/**
 * The life cycle of a page or app, as a state machine. No other module of the client listens to these events.
 *
 * | State      | Event                                | Next state | Call           |
 * |------------|--------------------------------------|------------|----------------|
 * | `live`     | `visibilitychange`, `freeze`         | `live`     | `onVisibility` |
 * | `live`     | `focus`, `online`                    | `live`     | `onActivity`   |
 * | `live`     | `pagehide` into the cache            | `cached`   | `onLeave`      |
 * | `live`     | Any other `pagehide`                 | `unloaded` | `onLeave`      |
 * | Not `live` | `pageshow` from the cache            | `live`     | `onRestore`    |
 *
 * All other events are ignored. A page in the back/forward cache runs no code, so it could never release a lock or a
 * transaction. It therefore holds none, and reads the store again when it is restored.
 */
import type { Found } from "./environment.ts";

export type PageState = "live" | "cached" | "unloaded";

export interface LifeCycleEvents {
  /** The page became visible or hidden, or is about to be frozen. */
  onVisibility(): void;
  /** The window got the focus, or the network returned. */
  onActivity(): void;
  onLeave(): void;
  onRestore(): void;
}

export interface LifeCycle {
  pageState(): PageState;
  isVisible(): boolean;
  stop(): void;
}

const isPersisted = (event: unknown): boolean | undefined => (event as { readonly persisted?: boolean }).persisted;

export function watchLifeCycle({ document, window, appState }: Found, events: LifeCycleEvents): LifeCycle {
  let state: PageState = "live";

  const whileLive = (listener: (event: unknown) => void) => (event: unknown): void => {
    if (state === "live") listener(event);
  };
  const onVisibility = whileLive(events.onVisibility);
  const onActivity = whileLive(events.onActivity);
  const onPageHide = whileLive((event) => {
    state = isPersisted(event) ? "cached" : "unloaded";
    events.onLeave();
  });
  const onPageShow = (event: unknown): void => {
    if (state === "live" || !isPersisted(event)) return;
    state = "live";
    events.onRestore();
  };

  const listeners = [
    [document, "visibilitychange", onVisibility],
    [document, "freeze", onVisibility],
    [window, "focus", onActivity],
    [window, "online", onActivity],
    [window, "pagehide", onPageHide],
    [window, "pageshow", onPageShow],
  ] as const;
  for (const [target, name, listener] of listeners) target?.addEventListener(name, listener);
  const subscription = appState?.addEventListener("change", onVisibility);
  return {
    pageState: () => state,
    isVisible: () => (appState ? appState.currentState === "active" : document?.visibilityState !== "hidden"),
    stop() {
      for (const [target, name, listener] of listeners) target?.removeEventListener(name, listener);
      subscription?.remove();
    },
  };
}
