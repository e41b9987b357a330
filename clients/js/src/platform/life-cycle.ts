/**
 * The life cycle of a page or app, as a state machine. No other module of the client listens to these events.
 *
 * | State      | Event                                | Next state | Call           |
 * |------------|--------------------------------------|------------|----------------|
 * | `live`     | `visibilitychange`, `freeze`         | `live`     | `onVisibility` |
 * | `live`     | `focus`                              | `live`     | `onFocus`      |
 * | `live`     | `online`                             | `live`     | `onOnline`     |
 * | `live`     | A key, press, click or wheel         | `live`     | `onInput`      |
 * | `live`     | `pagehide` into the cache            | `cached`   | `onLeave`      |
 * | `live`     | Any other `pagehide`                 | `unloaded` | `onLeave`      |
 * | Not `live` | `pageshow` from the cache            | `live`     | `onRestore`    |
 *
 * `freeze` and `resume` also set `isFrozen`, in any state.
 *
 * All other events are ignored. A page in the back/forward cache runs no code, so it could never release a lock or a
 * transaction. It therefore holds none, and reads the store again when it is restored.
 */
import type { Found } from "./environment.ts";

export type PageState = "live" | "cached" | "unloaded";

export interface LifeCycleEvents {
  /** The page became visible or hidden, or is about to be frozen. */
  onVisibility(): void;
  onFocus(): void;
  onOnline(): void;
  onInput(): void;
  onLeave(): void;
  onRestore(): void;
}

export interface LifeCycle {
  pageState(): PageState;
  isVisible(): boolean;
  isFrozen(): boolean;
  stop(): void;
}

export const INPUT_EVENTS = ["keydown", "pointerdown", "click", "wheel"];

/** In the capture phase, the app cannot stop the event first. */
const INPUT_OPTIONS = { capture: true, passive: true };

/** Pages click their own buttons, for example to advance a slideshow. */
export const isFromUser = ({ type, isTrusted }: Event): boolean => type !== "click" || isTrusted;

const isPersisted = (event: unknown): boolean | undefined => (event as { readonly persisted?: boolean }).persisted;

export function watchLifeCycle({ document, window, appState }: Found, events: LifeCycleEvents): LifeCycle {
  let state: PageState = "live";
  let isFrozen = false;

  const whileLive = (listener: (event: unknown) => void) => (event: unknown): void => {
    if (state === "live") listener(event);
  };
  const onVisibility = whileLive(events.onVisibility);
  const onInput = whileLive((event) => isFromUser(event as Event) && events.onInput());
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
    [document, "freeze", () => (isFrozen = true)],
    [document, "resume", () => (isFrozen = false)],
    [window, "focus", whileLive(events.onFocus)],
    [window, "online", whileLive(events.onOnline)],
    [window, "pagehide", onPageHide],
    [window, "pageshow", onPageShow],
  ] as const;
  for (const [target, name, listener] of listeners) target?.addEventListener(name, listener);
  const inputSource = window as EventTarget | undefined;
  for (const name of INPUT_EVENTS) inputSource?.addEventListener(name, onInput, INPUT_OPTIONS);
  const subscription = appState?.addEventListener("change", onVisibility);
  return {
    pageState: () => state,
    isVisible: () => (appState ? appState.currentState === "active" : document?.visibilityState !== "hidden"),
    isFrozen: () => isFrozen,
    stop() {
      for (const [target, name, listener] of listeners) target?.removeEventListener(name, listener);
      for (const name of INPUT_EVENTS) inputSource?.removeEventListener(name, onInput, INPUT_OPTIONS);
      subscription?.remove();
    },
  };
}
