/**
 * The scheduler's screen on a phone, which shows one view at a time. It measures the app's state, opens the views that
 * the scheduler chooses, and applies the user's actions to their deliveries.
 */
import { AppState, Keyboard } from "react-native";
import type { ViewClient } from "../../js/src/deliveries/for-views.ts";
import { accepting, mayOpen } from "../../js/src/deliveries/view-gate.ts";
import { keyOf } from "../../js/src/protocol/wire.ts";
import type { Facts, Presence, ViewFacts, ViewId } from "../../js/src/scheduler/facts.ts";
import type { Action } from "../../js/src/scheduler/plan.ts";
import type { Delivery, Notice } from "../../js/src/types.ts";
import { canDraw, type Payload, slotOf } from "../../js/src/ui/content/payload.ts";
import { hasInput } from "../../js/src/ui/drafts/answers.ts";
import { openEntry, userOf } from "../../js/src/ui/drafts/draft-list.ts";
import { createAttempts } from "../../js/src/ui/queue/attempts.ts";
import { countDelay } from "../../js/src/ui/queue/delay.ts";
import { describeClient, describeDelivery } from "../../js/src/ui/queue/describe.ts";
import { asDelivery } from "../../js/src/ui/queue/notice.ts";
import { isRequestNotice, requestNotice, type RequestOutcome } from "../../js/src/ui/queue/request-notice.ts";
import { createRunner, type Setbacks } from "../../js/src/ui/queue/runner.ts";
import { type Draft, isRenderable, type ViewEvent } from "../../js/src/webview/bridge.ts";
import type { Drafts } from "./drafts.ts";
import { inOfferOrder } from "./offer-order.ts";
import { belongsOn, keptByViews } from "./screens.ts";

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
  /** Reports whether the view hides for the app's keyboard. That time does not count as seen. */
  setYielding(isYielding: boolean): void;
  /** Sets the function that locks and unlocks the controls of an urgent view. */
  onLockChange(listener: (isLocked: boolean) => void): void;
  /** Whether the view has replaced a survey in which the user was typing. It must then swallow further keys. */
  takesFocus(): boolean;
  /** Closes the view without an ack. It is tried again on the next screen, or when the app returns. */
  abandon(): void;
  /** Acts like the close button, without the renderer. */
  dismiss(): void;
}

export interface ViewQueue {
  setScreen(screen: string | undefined): void;
  stop(): void;
}

/** A delivery or a notice, and what has happened to its view. */
interface Entry {
  readonly id: ViewId;
  readonly subject: Delivery;
  presence: Presence;
  wasSeen: boolean;
  wasActedOn: boolean;
  isFinished: boolean;
  /** It was hidden for another view, and returns even if it has settled. */
  isDisplaced: boolean;
}

/** One appearance of a view, from its opening until it is hidden or closed. */
interface Opening {
  readonly entry: Entry;
  isYielding?: boolean;
  takesFocus?: boolean;
  typedAt?: number;
  strayTextAt?: number;
  setLocked?(isLocked: boolean): void;
}

/** A message that settles when shown is acked before these. */
const ACTIONS: readonly ViewEvent["type"][] = ["complete", "dismiss", "open_url", "request"];

let viewCount = 0;

/** Calls `onChange` with the view that must be on screen. `language` returns the language that the app has chosen. */
export function createViewQueue(
  engage: ViewClient,
  drafts: Drafts,
  onChange: (view: OpenView | undefined) => void,
  language: () => string | undefined,
): ViewQueue {
  let screen: string | undefined;
  let entries: Entry[] = [];
  let current: Opening | undefined;
  let lastKeyAt = -Infinity;
  let lastTapAt = -Infinity;
  const notices = new Set<Delivery>();
  let isStopped = false;
  const attempts = createAttempts(() => !isStopped && engage.isVisible());

  const find = (id: ViewId): Entry | undefined => entries.find((entry) => entry.id === id);

  const entryOf = (subject: Delivery): Entry => {
    const known = entries.find((entry) => entry.subject === subject);
    return known ?? { id: ++viewCount, subject, presence: "closed", wasSeen: false, wasActedOn: false, isFinished: false, isDisplaced: false };
  };

  const hide = (entry: Entry): void => {
    entry.presence = "closed";
    if (current?.entry !== entry) return;
    current = undefined;
    onChange(undefined);
  };

  /** Follows the client's deliveries. A thank-you message outlives its delivery, but not its user. */
  const updateEntries = (): void => {
    // The app draws its own payloads.
    for (const { id, payload } of engage.deliveries) if (!canDraw(payload)) attempts.appeared(id);
    entries = [...inOfferOrder(engage), ...notices].filter(({ payload }) => isRenderable(payload)).map(entryOf);
    if (!current) return;
    const { entry } = current;
    if (entry.isFinished && engage.state.name !== "closed") entries = [...new Set([...entries, entry])];
    else if (!entries.includes(entry)) hide(entry);
  };

  /** A delivery whose last step is done only waits for its confirm. */
  const isScheduled = ({ subject, presence, isFinished, isDisplaced }: Entry): boolean =>
    presence !== "closed" || (!isFinished && (isDisplaced || subject.nextStep <= subject.steps));

  const measureView = (entry: Entry, { awaitingGrant }: Setbacks): ViewFacts => {
    const { id, subject, presence, wasSeen, wasActedOn, isFinished } = entry;
    const hasPlace = belongsOn(subject, screen);
    countDelay(subject, hasPlace, engage.isVisible());
    const facts = describeDelivery(engage, subject);
    const opening = current?.entry === entry ? current : undefined;
    if (presence === "visible" && !isFinished) attempts.appeared(subject.id);
    return {
      ...facts,
      id,
      presence: presence === "visible" && current?.isYielding ? "covered" : presence,
      wasSeen,
      wasActedOn,
      isFinished,
      isAllowed: presence !== "closed" || !hasPlace || mayOpen(engage, subject, runner.run),
      hasPlace,
      isBlocked: !drafts.isLoaded(),
      awaitsGrant: awaitingGrant.has(id),
      isExpected: attempts.isWaiting(subject.id),
      wantsFocus: false,
      isCramped: false,
      typedAt: opening?.typedAt ?? -Infinity,
      strayTextAt: opening?.strayTextAt ?? -Infinity,
      hasFocus: opening?.typedAt !== undefined,
      hasPointer: false,
    };
  };

  const measure = (setbacks: Setbacks): Facts => {
    updateEntries();
    return {
      ...describeClient(engage),
      now: performance.now(),
      layout: "single",
      isTyping: Keyboard.isVisible(),
      lastKeyAt,
      lastTapAt,
      views: entries.filter(isScheduled).map((entry) => measureView(entry, setbacks)),
    };
  };

  const markVisible = (entry: Entry): void => {
    // A replaced WebView has drawn the view again, so its times and its lock start again.
    if (entry.presence === "visible") {
      entry.presence = "covered";
      runner.run();
    }
    if (entry.presence === "closed") return;
    entry.presence = "visible";
    entry.wasSeen = true;
    runner.run();
  };

  const open = (entry: Entry): void => {
    const { subject } = entry;
    const opening: Opening = { entry };
    current = opening;
    entry.presence = "covered";
    keptByViews.add(subject);
    // The keyboard would hide a requested view or a modal. Other urgent views appear above it.
    if (Keyboard.isVisible() && (subject.requested || slotOf(subject.payload as Payload) === "center")) Keyboard.dismiss();
    const draft = openEntry(drafts.update, userOf(engage), keyOf(subject));

    const end = (method: "close" | "release"): void => {
      if (current !== opening) return;
      entry.isFinished = true;
      hide(entry);
      subject[method]();
      runner.run();
    };

    const applyEvent = (event: ViewEvent): void => {
      if (ACTIONS.includes(event.type)) {
        entry.wasActedOn = true;
        runner.run();
      }
      switch (event.type) {
        case "shown":
          if (current === opening) markVisible(entry);
          break;
        case "input":
          if (event.kind === "key") lastKeyAt = performance.now();
          else lastTapAt = performance.now();
          engage.noteInput?.();
          if (event.text) {
            opening.strayTextAt = lastKeyAt;
            runner.run();
          }
          break;
        case "step":
          void subject.step(event.step, event.data);
          break;
        case "draft":
          // The renderer also repeats a draft that it has restored.
          if (hasInput(event.draft.input) && JSON.stringify(event.draft.input) !== JSON.stringify(draft.read()?.input)) {
            opening.typedAt = performance.now();
          }
          // A message that crosses a withdrawal must not store the draft again.
          if (engage.deliveries.includes(subject)) draft.write(event.draft);
          if (hasInput(event.draft.input)) {
            subject.markStarted();
            engage.noteInput?.();
          }
          break;
        case "complete":
        case "dismiss":
          entry.isFinished = true;
          void subject[event.type](event.data);
          // A dismissed survey keeps its draft until it settles, because it may only be snoozed.
          if (event.type === "complete") draft.write();
          break;
        case "request":
          attempts.start(event.campaign, requestCampaign(event.campaign), reportRequest);
          break;
        case "closed":
          end("close");
          break;
      }
    };

    onChange({
      key: ++viewCount,
      subject,
      linkSchemes: (engage.state.name === "open" && engage.state.linkSchemes) || [],
      draft: () => draft.read() as Draft | undefined,
      isFinished: () => entry.isFinished,
      abandon: () => end(entry.isFinished ? "close" : "release"),
      dismiss() {
        if (current !== opening) return;
        if (!entry.isFinished) applyEvent({ type: "dismiss", step: subject.nextStep - 1 });
        end("close");
      },
      apply: applyEvent,
      setYielding(isYielding) {
        if (isYielding === !!opening.isYielding) return;
        opening.isYielding = isYielding;
        runner.run();
      },
      onLockChange(listener) {
        opening.setLocked = listener;
      },
      takesFocus: () => !!opening.takesFocus,
    });
  };

  const apply = (action: Action): void => {
    const entry = find(action.id);
    if (!entry) return;
    const { subject } = entry;
    switch (action.type) {
      case "open":
        for (const id of action.hides) apply({ type: "hide", id });
        for (const id of action.closes) apply({ type: "close", id });
        open(entry);
        break;
      case "hide":
        entry.isDisplaced = true;
        hide(entry);
        break;
      case "close":
        hide(entry);
        if (!entry.isFinished) subject.close();
        break;
      case "ack":
        void subject.shown();
        break;
      case "lock":
      case "unlock":
        current?.setLocked?.(action.type === "lock");
        break;
      case "focus":
        if (current) current.takesFocus = true;
        break;
      case "defer":
        subject.defer();
        break;
    }
  };

  const runner = createRunner({ measure, apply, resume: (id) => !!find(id)?.subject.resume() });
  const update = runner.run;

  const addNotice = (notice: Notice): void => {
    // A notice has no acks, so a survey's answers would be lost.
    if (!isRenderable(notice.payload) || notice.payload.kind === "survey") return;
    const subject = asDelivery(notice, () => notices.delete(subject));
    notices.add(subject);
    update();
  };

  const requestCampaign = (id: string): Promise<RequestOutcome> => engage.request(id).catch(() => "error");

  /** Tells the user if a requested campaign does not open, and removes that toast if it opens after all. */
  const reportRequest = (outcome: RequestOutcome): void => {
    if (isStopped) return;
    for (const notice of notices) if (isRequestNotice(notice)) notices.delete(notice);
    if (outcome !== "offered") {
      const subject = requestNotice(outcome, [language() ?? Intl.DateTimeFormat().resolvedOptions().locale], () => notices.delete(subject));
      notices.add(subject);
    }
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
      runner.stop();
      for (const subscription of [...keyboard, appState]) subscription.remove();
      for (const stop of stops) stop();
      for (const { subject } of entries) {
        countDelay(subject, belongsOn(subject, screen), false);
        if (keptByViews.delete(subject) && !belongsOn(subject, screen)) subject.release();
      }
      // A banner that has settled must not reappear when the views are mounted again.
      if (current?.entry.wasSeen) current.entry.subject[current.entry.isFinished ? "close" : "release"]();
      onChange(undefined);
    },
  };
}
