/**
 * Chooses the one delivery or notice that is on screen, and applies the user's actions to it.
 */
import { Keyboard } from "react-native";
import type { Delivery, Engage, Notice } from "../../js/src/types.ts";
import { type Draft, isRenderable, type ViewEvent } from "../../js/src/webview/bridge.ts";
import { keyOf } from "../../js/src/wire.ts";
import { belongsOn } from "./screens.ts";

/** A notice is discarded if it cannot be shown within this time. */
const NOTICE_WAIT_MS = 60_000;

/** A delivery, or a notice in the form of one. */
export type Subject = Pick<Delivery, "id" | "window" | "payload" | "revision" | "nextStep" | "steps" | "settleOn" | "data" | "priority" | "on"> &
  Record<"shown" | "close" | "release", () => unknown> &
  Record<"complete" | "dismiss", (data: unknown) => unknown> & { step(step: number, data: unknown): unknown };

export interface OpenView {
  /** Differs for every view that opens. */
  readonly key: number;
  readonly subject: Subject;
  readonly linkSchemes: readonly string[];
  draft(): Draft | undefined;
  /** Whether the user has completed or dismissed the view. A thank-you message may still be on screen. */
  isFinished(): boolean;
  apply(event: ViewEvent): void;
  /** Closes the view without an ack. It is tried again on the next screen, or when the app returns. */
  abandon(): void;
}

export interface ViewQueue {
  setScreen(screen: string | undefined): void;
  stop(): void;
}

let viewCount = 0;

/** Calls `onChange` with the view that must be on screen. */
export function createViewQueue(engage: Engage, onChange: (view: OpenView | undefined) => void): ViewQueue {
  let screen: string | undefined;
  let current: { readonly subject: Subject; isShown: boolean; isFinished: boolean } | undefined;
  /** The waiting notices and their deadlines. */
  const notices = new Map<Subject, number>();
  /** The input of the last unfinished survey, which returns if the user comes back to its screen. */
  let lastDraft: { readonly key: string; readonly draft: Draft } | undefined;

  /** Without a connection, another device may already have shown a delivery. */
  const canOpen = (): boolean => engage.state.name === "open" && engage.isVisible();
  const candidates = (): Subject[] =>
    [...engage.deliveries, ...notices.keys()].filter(({ payload }) => isRenderable(payload) && belongsOn(payload, screen));

  const mayStay = ({ subject, isShown, isFinished }: NonNullable<typeof current>): boolean => {
    // A thank-you message outlives its delivery, but not its user or screen.
    if (isFinished) return engage.state.name !== "closed" && belongsOn(subject.payload, screen);
    return candidates().includes(subject) && (isShown || canOpen());
  };

  const open = (subject: Subject): void => {
    const state = { subject, isShown: false, isFinished: false };
    current = state;
    const end = (method: "close" | "release"): void => {
      if (current !== state) return;
      state.isFinished = true;
      subject[method]();
      current = undefined;
      onChange(undefined);
      update();
    };
    onChange({
      key: ++viewCount,
      subject,
      linkSchemes: (engage.state.name === "open" && engage.state.linkSchemes) || [],
      draft: () => (lastDraft?.key === keyOf(subject) ? lastDraft.draft : undefined),
      isFinished: () => state.isFinished,
      abandon: () => end(state.isFinished ? "close" : "release"),
      apply(event) {
        if (event.type === "shown") {
          if (event.step === 0 && !state.isShown) subject.shown();
          state.isShown = true;
        } else if (event.type === "step") subject.step(event.step, event.data);
        else if (event.type === "draft") lastDraft = { key: keyOf(subject), draft: event.draft };
        else if (event.type === "closed") end("close");
        else if (event.type === "complete" || event.type === "dismiss") {
          state.isFinished = true;
          lastDraft = undefined;
          subject[event.type](event.data);
        }
      },
    });
  };

  const update = (): void => {
    for (const [notice, deadline] of notices) if (deadline < Date.now() && notice !== current?.subject) notices.delete(notice);
    if (current && !mayStay(current)) {
      if (current.isShown) notices.delete(current.subject);
      current = undefined;
      onChange(undefined);
    }
    // A new view must not cover the field in which the user is typing.
    if (current || !canOpen() || Keyboard.isVisible()) return;
    const [next] = candidates().filter(({ nextStep, steps }) => nextStep <= steps).sort((one, other) => other.priority - one.priority);
    if (next) open(next);
  };

  const addNotice = ({ id, payload, seen }: Notice): void => {
    // A notice has no acks, so a survey's answers would be lost.
    if (!isRenderable(payload) || payload.kind === "survey") return;
    const ignore = (): void => {};
    const close = (): boolean => notices.delete(subject);
    const fields = { id, window: "", payload, nextStep: 1, steps: 1, settleOn: "shown", data: null, priority: 0 } as const;
    const subject: Subject = { ...fields, on: () => ignore, shown: seen, step: ignore, complete: close, dismiss: close, close, release: close };
    notices.set(subject, Date.now() + NOTICE_WAIT_MS);
    update();
  };

  const keyboard = Keyboard.addListener("keyboardDidHide", update);
  // The client counts as visible only while it has an `offer` listener.
  const stops = [engage.on("offer", update), engage.on("change", update), engage.on("notice", addNotice)];
  return {
    setScreen(next) {
      screen = next;
      update();
    },
    stop() {
      keyboard.remove();
      for (const stop of stops) stop();
      // A banner that has settled must not reappear when the views are mounted again.
      if (current?.isShown) current.subject[current.isFinished ? "close" : "release"]();
      onChange(undefined);
    },
  };
}
