/**
 * Chooses the one delivery or notice that is on screen, and applies the user's actions to it.
 */
import { AppState, Keyboard } from "react-native";
import type { Delivery, Engage, Notice } from "../../js/src/types.ts";
import { hasInput } from "../../js/src/ui/drafts/answers.ts";
import { countDelay, delayLeftMs, delayMs } from "../../js/src/ui/queue/delay.ts";
import { openEntry, userOf } from "../../js/src/ui/drafts/draft-list.ts";
import { asDelivery, NOTICE_WAIT_MS } from "../../js/src/ui/queue/notice.ts";
import { isRequestNotice, REQUEST_NOTICE_MS, requestNotice } from "../../js/src/ui/queue/request-notice.ts";
import { displaces, hasEnded, inTurn } from "../../js/src/ui/queue/turns.ts";
import { accepting, mayOpen, usesCap } from "../../js/src/deliveries/view-gate.ts";
import { type Draft, isRenderable, type ViewEvent } from "../../js/src/webview/bridge.ts";
import { keyOf } from "../../js/src/protocol/wire.ts";
import type { Drafts } from "./drafts.ts";
import { belongsOn } from "./screens.ts";

/** The longest wait before a message's end is compared with the clock again. Longer timers can overflow. */
const END_CHECK_MAX_MS = 30_000;

export interface OpenView {
  /** Differs for every view that opens. */
  readonly key: number;
  /** A delivery, or a notice in the form of one. */
  readonly subject: Delivery;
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

/** Calls `onChange` with the view that must be on screen. `language` returns the language that the app has chosen. */
export function createViewQueue(
  engage: Engage,
  drafts: Drafts,
  onChange: (view: OpenView | undefined) => void,
  language: () => string | undefined,
): ViewQueue {
  let screen: string | undefined;
  let current: { readonly subject: Delivery; isShown: boolean; isFinished: boolean } | undefined;
  /** The waiting notices and their deadlines. */
  const notices = new Map<Delivery, number>();
  /** The views that were hidden for another. They return even if they have settled. */
  const displaced = new WeakSet<Delivery>();
  let isStopped = false;
  let endTimer: ReturnType<typeof setTimeout> | undefined;
  let delayTimer: ReturnType<typeof setTimeout> | undefined;

  const canOpen = (subject: Delivery): boolean => {
    // Without a connection, another device may already have shown a delivery.
    const isCurrent = engage.state.name === "open" || isRequestNotice(subject);
    const interruptsTyping = Keyboard.isVisible() && !subject.requested;
    return isCurrent && !interruptsTyping && engage.isVisible() && drafts.isLoaded();
  };
  const candidates = (): Delivery[] =>
    [...engage.deliveries, ...notices.keys()].filter((one) => isRenderable(one.payload) && belongsOn(one, screen) && !hasEnded(engage, one));
  const waiting = (): Delivery[] =>
    candidates().filter((one) => one !== current?.subject && (one.nextStep <= one.steps || displaced.has(one)));

  const watchEnd = (): void => {
    clearTimeout(endTimer);
    const leftMs = (current?.subject.endsAt ?? 0) - Date.now();
    if (leftMs > 0) endTimer = setTimeout(update, Math.min(leftMs, END_CHECK_MAX_MS));
  };

  /** Counts the delays, and defers the deliveries that still wait. */
  const watchDelays = (): void => {
    clearTimeout(delayTimer);
    const renderable = [...engage.deliveries, ...notices.keys()].filter((one) => isRenderable(one.payload));
    for (const one of renderable) countDelay(one, belongsOn(one, screen), engage.isVisible());
    const delayed = waiting().filter(delayLeftMs);
    if (delayed.length && engage.isVisible()) delayTimer = setTimeout(update, Math.min(...delayed.map(delayLeftMs)));
    for (const one of delayed) one.defer();
  };

  const mayStay = ({ subject, isShown, isFinished }: NonNullable<typeof current>): boolean => {
    // A thank-you message outlives its delivery, but not its user or screen.
    if (isFinished) return engage.state.name !== "closed" && belongsOn(subject, screen);
    return candidates().includes(subject) && (isShown || canOpen(subject));
  };

  const open = (subject: Delivery): void => {
    const state = { subject, isShown: false, isFinished: false };
    current = state;
    displaced.delete(subject);
    watchEnd();
    // The keyboard would hide the view that the user has asked for.
    if (Keyboard.isVisible()) Keyboard.dismiss();
    const draft = openEntry(drafts.update, userOf(engage), keyOf(subject));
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
      draft: () => draft.read() as Draft | undefined,
      isFinished: () => state.isFinished,
      abandon: () => end(state.isFinished ? "close" : "release"),
      apply(event) {
        if (event.type === "shown") {
          if (event.step === 0 && !state.isShown) subject.shown();
          state.isShown = true;
        } else if (event.type === "step") subject.step(event.step, event.data);
        else if (event.type === "draft") {
          // A message that crosses a withdrawal must not store the draft again.
          if (engage.deliveries.includes(subject)) draft.write(event.draft);
          if (hasInput(event.draft.input)) subject.markStarted();
        } else if (event.type === "request") void openCampaign(event.campaign);
        else if (event.type === "closed") end("close");
        else if (event.type === "complete" || event.type === "dismiss") {
          state.isFinished = true;
          void subject[event.type](event.data);
          // A dismissed survey keeps its draft until it settles, because it may only be snoozed.
          if (event.type === "complete") draft.write();
        }
      },
    });
  };

  const update = (): void => {
    if (isStopped) return;
    // The timer comes first, so that the end cannot pass between the check and the timer.
    watchEnd();
    for (const one of engage.deliveries) if (one.state === "completed" && hasEnded(engage, one)) one.close();
    for (const [notice, deadline] of notices) if (deadline < Date.now() && notice !== current?.subject) notices.delete(notice);
    if (current && !mayStay(current)) {
      if (current.isShown) notices.delete(current.subject);
      current = undefined;
      onChange(undefined);
    }
    // A delivery that `when` holds back must not block its group. `look` offers it again.
    for (const subject of waiting()) if (!notices.has(subject) && !mayOpen(engage, subject, update)) subject.release();
    watchDelays();
    // Only a requested view may replace a thank-you message.
    const isBusy = current?.isFinished;
    const order = inTurn(candidates());
    const ready = waiting().filter((one) => canOpen(one) && !delayLeftMs(one) && (one.requested || !isBusy) && mayOpen(engage, one, update));
    const fitting = order.filter((one) => ready.includes(one) && (!current || current.isFinished || displaces(order, one, current.subject)));
    // A new view that cannot open yet must not hold the global cap.
    for (const one of waiting()) if (usesCap(one) && one.state === "offered" && !fitting.includes(one)) one.defer();
    const next = fitting.find((one) => one.resume());
    if (!next) return;
    if (current && !current.isFinished) displaced.add(current.subject);
    open(next);
  };

  const addNotice = (notice: Notice): void => {
    // A notice has no acks, so a survey's answers would be lost.
    if (!isRenderable(notice.payload) || notice.payload.kind === "survey") return;
    const subject = asDelivery(notice, () => notices.delete(subject));
    notices.set(subject, Date.now() + NOTICE_WAIT_MS + delayMs(notice.payload));
    update();
  };

  /** Tells the user if the campaign does not open. */
  const openCampaign = async (id: string): Promise<void> => {
    const outcome = await engage.request(id).catch(() => "error" as const);
    if (outcome === "offered" || isStopped) return;
    const subject = requestNotice(outcome, [language() ?? Intl.DateTimeFormat().resolvedOptions().locale], () => notices.delete(subject));
    notices.set(subject, Date.now() + REQUEST_NOTICE_MS);
    update();
  };

  if (!drafts.isLoaded()) void drafts.loaded.then(update);
  const keyboard = [Keyboard.addListener("keyboardDidShow", update), Keyboard.addListener("keyboardDidHide", update)];
  const appState = AppState.addEventListener("change", update);
  const watchGrants = (delivery: Delivery): void => void delivery.on("resume", update);
  engage.deliveries.forEach(watchGrants);
  // Each `offer` follows a `change`, which updates the views.
  const stops = [engage.on("offer", accepting(isRenderable, watchGrants)), engage.on("change", update), engage.on("look", update), engage.on("notice", addNotice)];
  return {
    setScreen(next) {
      screen = next;
      update();
    },
    stop() {
      isStopped = true;
      for (const subscription of [...keyboard, appState]) subscription.remove();
      clearTimeout(endTimer);
      clearTimeout(delayTimer);
      for (const one of candidates()) countDelay(one, true, false);
      for (const stop of stops) stop();
      // A banner that has settled must not reappear when the views are mounted again.
      if (current?.isShown) current.subject[current.isFinished ? "close" : "release"]();
      onChange(undefined);
    },
  };
}
