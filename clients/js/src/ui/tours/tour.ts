/**
 * A tour: one stop after the other, each beside what it is about. That stays usable: it is drawn around, and nothing is laid over it. A stop whose place isn't there yet waits, and leaves the
 * screen free.
 */
import { findBackdrop } from "../host-page/backdrop.ts";
import { chooseTarget, isBehindDialog } from "./choose.ts";
import { heading, make, redraw } from "../frame/dom.ts";
import type { Stop, Tour } from "../content/payload.ts";
import { place } from "./place.ts";
import { watchControls, watchPopup } from "./popup.ts";
import { watchPresses } from "./press.ts";
import { scrollToward, uncover, viewport, visibleBox } from "../host-page/sight.ts";
import { closest, focused, openModal } from "../host-page/target.ts";
import { cardContent } from "./tour-card.ts";
import { isOwnPage, isStopOn, mayLeaveOwnPage, openPage, withPage } from "./tour-pages.ts";
import { type Marks, readMarks, type StopEvent, withEvent } from "./tour-record.ts";
import { allowsRescue, type Rescue, showsIfMissing } from "./tour-rescue.ts";
import { isFree, type Placement, watchStuckStop } from "./stuck-stop.ts";
import { createTrail } from "./tour-trail.ts";
import type { Stage, View } from "../frame/view.ts";

/** The card comes when its place has rested for so long, or after so much time in any case. */
const [REST_MS, PATIENCE_MS] = [90, 1500];

/** The card stays in place this long after its target is gone, because a re-render usually brings the target back. */
const GRACE_MS = 1000;

/** A target that is absent from its page for this long is reported as missing. */
const MISSING_AFTER_MS = 5000;

/** An optional stop is skipped once its target has been absent from its page for this long. */
const SKIP_AFTER_MS = 1500;

/** After a click that should open a stop's page, the stop waits this long before it uses a target on another page. */
const OPENING_MS = 1500;

/** An overlay can appear without moving the target, so its visible part is also measured at this interval. */
const MEASURE_EVERY_MS = 200;

/** Also a frame: nobody can tell what is done in it. */
const EDITABLE = "input,textarea,select,[contenteditable],iframe";

/** The IDs of the tours that have been on this page. A tour gets a new view each time it returns from another tab. */
const earlierTours = new Set<Stage["subject"]["id"]>();

export function createTour(stage: Stage): View {
  const { subject, panel, speech: speechOf, isPreview, activity, over, look, announce } = stage;
  const ring = make("div", { class: "ring", part: "ring" });
  const card = make("div", { class: "panel card", part: "panel tour" });
  let at = 0;
  /** Steps never go back. */
  let highest = 0;
  let target: Element | undefined;
  /** As it was looked up last. */
  let found: Element | undefined;
  /** The card is on the screen. */
  let isThere = false;
  /** The focus comes to each stop once. */
  let wasFocused = false;
  /** The stop before this one could come up here: nobody is led back to where there is nothing. */
  let hasBack = isPreview;
  let frame = 0;
  let stopWatching: (() => void) | undefined;
  let [seen, restsSince, began, placedAt] = ["", 0, 0, 0];
  /** The matches of this stop that scrolling did not reveal. */
  let failed: Element[] = [];
  /** When the target of the open stop disappeared, or 0. */
  let lostAt = 0;
  /** Since when the stop has waited for its target on a visible page, or 0. */
  let absentAt = 0;
  /** Whether the target was in sight when it was last measured. */
  let wasVisible = false;
  /** Which part of the stop had the focus in the last frame. A re-render that removes that part drops the focus. */
  let focusHolder: "card" | "target" | undefined;
  let isReplaced = false;
  /** The path at the last look. */
  let here = "";
  /** Whether a stop has appeared, here or on an earlier page. */
  let hasStarted = subject.nextStep > 1;
  /** Whether the user has advanced the tour since this page loaded. Only then may the tour open another page. */
  let isLeading = false;
  /** What is shown while the stop cannot appear. */
  let rescue: Rescue | undefined;
  /** The app's overlay in which a card without a target is. */
  let overlay: Element | undefined;
  /** Whether the stop's card has appeared without its target, and whether that target was reported as missing. */
  let wasDetached = false;
  let wasReported = false;
  /** Whether the card had the focus when its rescue began or ended. */
  let keepsFocus = false;
  let measurePopup: ReturnType<typeof watchPopup> | undefined;
  let marks: Marks = [];
  /** Whether this page has acked that the tour is on screen. */
  let isAcked = false;
  /** Until when the app may still be opening the current stop's page. */
  let openingUntil = 0;
  /** Only later events advance the stop. */
  let eventsBefore = Infinity;
  const trail = isPreview ? undefined : createTrail(`${subject.id}`, () => `${subject.window} ${highest}`);
  const measureControls = watchControls();
  const rescuer = trail && watchStuckStop(trail);

  const payload = (): Tour => subject.payload as Tour;
  const stop = (): Stop => payload().stops[at] as Stop;
  /** The position of the stop whose card is drawn. */
  const drawnAt = (): number => (rescue === "repeat" ? at - 1 : at);
  const drawnStop = (): Stop => payload().stops[drawnAt()] as Stop;
  const page = (): string => stage.pageToRecord?.() ?? "";
  /** A request overrides the tour's `where`. A stop's own page still applies, because its target is there. */
  const isOn = (path: string, index: number): boolean => isStopOn(subject.requested ? { ...payload(), where: "*" } : payload(), index, path);

  const mayAppear = (path: string, index: number): boolean =>
    isOn(path, index) || (mayLeaveOwnPage(payload(), index) && performance.now() > openingUntil);

  /** In what a stop can stand now, and beside what. */
  const spotOf = (path: string, index: number): Placement => {
    if (!mayAppear(path, index)) return {};
    const candidate = payload().stops[index] as Stop;
    const isCurrent = index === at || index === drawnAt();
    const beside = chooseTarget(candidate, isCurrent ? target : undefined, isCurrent ? failed : []);
    const modal = openModal();
    if ((candidate.target && !beside) || (modal && !closest(beside, (one) => one === modal))) return {};
    // A dialog that isn't modal, or doesn't say so, may close by a click outside of it.
    return { parent: modal ?? closest(beside, (one) => one.matches("[role$=dialog]")) ?? document.documentElement, anchor: beside };
  };

  /** Returns the card's current parent while it may wait there for a replacement of its target. */
  const parentDuringGrace = (): Element | undefined => {
    const parent = (card.getRootNode() as ShadowRoot).host.parentElement;
    const modal = openModal();
    if (!parent?.isConnected || parent.checkVisibility?.() === false) return undefined;
    lostAt ||= performance.now();
    const isBlocked = modal && !closest(parent, (one) => one === modal);
    return !isBlocked && performance.now() - lostAt < GRACE_MS ? parent : undefined;
  };

  const catchUp = (): void => {
    at = highest = Math.min(subject.nextStep, payload().stops.length) - 1;
  };

  const recordsStops = (): boolean => payload().record_stops === true && subject.settleOn === "completed" && !isPreview;
  const data = (): { $stops: Marks } | undefined => (recordsStops() ? { $stops: readMarks(subject.data, marks) } : undefined);
  const ack = (): void => void subject.step(Math.min(highest, subject.steps - 1), data());

  /** Records an event at the current stop. Returns whether the server lacks it. */
  const record = (event: StopEvent): boolean => {
    const before = readMarks(subject.data, marks);
    marks = withEvent(before, at, event);
    return marks !== before && recordsStops();
  };

  /** Records that the card has appeared. Returns whether the server lacks that. */
  const recordCard = (): boolean => {
    if (rescue && isTargetBehindDialog(here)) return rescue === "detach" && record("seen");
    if (rescue === "repeat" || (rescue && stop().target)) return !wasSeen() && record("missing");
    if (stop().target) trail?.markSeen(at);
    return record("seen");
  };

  /** Whether the current stop has appeared, also on an earlier page or another device. */
  const wasSeen = (): boolean => wasFocused || !!trail?.hasSeen(at) || readMarks(subject.data, marks)[at] === "seen";

  const isTargetBehindDialog = (path: string): boolean => isOn(path, at) && isBehindDialog(stop());

  /** Whether a click on the stop's target has opened this page. */
  const hasFollowedClick = (): boolean => {
    trail?.visit(page());
    return !!trail?.isOpenedByTarget(page()) && showsIfMissing(payload(), at);
  };

  const startTrail = (options: { isOpening?: boolean; hasDeclined?: boolean }): void => {
    if (allowsRescue(payload(), at, highest) || stop().event) trail?.start(page(), options);
  };

  const close = (): void => {
    if (payload().closable === false) return;
    void subject.dismiss(data());
    trail?.clear();
    over();
  };

  /** `isOpening`: the app or the tour may now open another page. */
  const go = (to: number, isOpening = false): void => {
    const { length } = payload().stops;
    // An ack calls `refresh`.
    eventsBefore = Infinity;
    if (to >= length) {
      void subject.complete(data());
      trail?.clear();
      return over();
    }
    rescuer?.finishAt(found ?? overlay);
    const { where } = drawnStop();
    at = to;
    openingUntil = isOpening && where !== stop().where ? performance.now() + OPENING_MS : 0;
    if (to > highest) {
      highest = to;
      if (hasStarted) subject.markStarted?.();
      if (subject.settleOn === "completed" && subject.steps > 1) ack();
    }
    startTrail({ isOpening });
    restart();
    draw(true);
    look();
  };

  /** Whether a request has started the tour outside its pages, and the stop cannot appear there. */
  const isOffPage = (path: string): boolean =>
    !!subject.requested && !spotOf(path, at).parent && !isStopOn(payload(), at, path);

  const openStopPage = (hasDeclined: boolean): void => {
    const inheritsPage = !stop().where && isOffPage(here);
    if (inheritsPage) stage.expectReturn?.();
    // The trail must be stored before the page starts to load.
    const prepare = (): void => startTrail({ isOpening: true, hasDeclined });
    openPage(inheritsPage ? withPage(payload(), at) : stop(), here, prepare);
  };

  const goToNext = (): void => {
    const from = at;
    isLeading = true;
    go(from + 1);
    if (at !== from && !isPreview) openStopPage(false);
  };

  /** Next on a repeated stop leads to the awaited one, with or without its target. */
  const decline = (): void => {
    isLeading = true;
    startTrail({ hasDeclined: true });
    openStopPage(true);
    look();
  };

  const pressSkip = (): void => {
    record("skipped");
    goToNext();
  };

  /** Acks nothing before a stop has appeared, because the tour would count as seen. */
  const skip = (): void => {
    record("passed");
    if (isLeading) goToNext();
    else if (hasStarted) go(at + 1);
    else {
      at++;
      restart();
      draw(true);
    }
  };

  /** Forgets the previous stop. */
  const restart = (): void => {
    [target, wasFocused, failed, absentAt] = [undefined, false, [], 0];
    [rescue, overlay, wasDetached, wasReported, keepsFocus] = [undefined, undefined, false, false, false];
    rescuer?.reset();
    eventsBefore = hasStarted ? (activity?.count() ?? 0) : Infinity;
    begin();
  };

  /** Hides the card until the page has scrolled to the target and the target has stopped moving. */
  const begin = (): void => {
    [isThere, measurePopup] = [isPreview, undefined];
    card.style.visibility = ring.style.visibility = isPreview ? "" : "hidden";
    [seen, restsSince, began, lostAt, focusHolder] = ["", 0, performance.now(), 0, undefined];
    if (target) scrollToward(target, matchMedia("(prefers-reduced-motion: reduce)").matches ? "instant" : "smooth");
  };

  const position = (now: number): void => {
    const visible = target && visibleBox(target);
    [wasVisible, placedAt] = [!!visible, now];
    measurePopup ??= target && watchPopup(target, !!drawnStop().side);
    const controls = overlay && measureControls(overlay);
    place(card, ring, { target: visible ?? target?.getBoundingClientRect(), side: drawnStop().side, popup: measurePopup?.(), controls }, visible);
  };

  const keepFocus = (): void => {
    const holder = focusHolder && (focusHolder === "card" ? heading(card) : (target as HTMLElement));
    if (isReplaced && focused() === document.body) holder?.focus({ preventScroll: true });
    isReplaced = false;
    focusHolder = card.matches(":focus-within") ? "card" : focused() === target ? "target" : undefined;
  };

  const isTargetGone = (): boolean => !!target && !target.getClientRects().length;

  /** Runs on every frame, because no event reports that an element has moved or was replaced. */
  const follow = (now: number): void => {
    if (panel.isOpen && isTargetGone()) look();
    frame = panel.isOpen ? requestAnimationFrame(follow) : 0;
    if (!frame) return stopWatching?.();
    if (lostAt || isTargetGone()) return;
    const sight = JSON.stringify([target?.getBoundingClientRect(), card.offsetWidth, card.offsetHeight, viewport()]);
    const hasMoved = sight !== seen;
    if (hasMoved) [seen, restsSince] = [sight, now];
    if (isThere) {
      keepFocus();
      if (hasMoved || now - placedAt > MEASURE_EVERY_MS) position(now);
    } else if (now - restsSince > REST_MS || now - began > PATIENCE_MS) appear(now);
  };

  /** Shows the card, unless the target is still out of sight. Then the stop waits and leaves the screen free. */
  const appear = (now: number): void => {
    if (target) {
      // A layout shift or the user may have interrupted the smooth scroll.
      scrollToward(target, "instant");
      uncover(target);
      if (!visibleBox(target)) {
        failed.push(target);
        target = undefined;
        return look();
      }
    }
    position(now);
    if (!hasStarted) {
      eventsBefore = activity?.count() ?? 0;
      startTrail({});
    }
    [isThere, hasStarted] = [true, true];
    // A target that scrolling did not reveal must not replace the rescue again.
    if (!rescue) failed = [];
    trail?.arrive();
    if (recordCard() && isAcked) ack();
    card.style.visibility = ring.style.visibility = "";
    look();
    wasDetached ||= rescue === "detach";
    const mayTakeFocus = !rescue && !wasFocused && !wasDetached;
    wasFocused ||= !rescue;
    if (!mayTakeFocus) {
      if (keepsFocus) heading(card)?.focus({ preventScroll: true });
      else if (rescue) announce();
      keepsFocus = false;
      return;
    }
    // Who is writing goes on writing; and a button that is to be pressed is where a keyboard needs to be.
    const isPressed = stop().advance === "click" && target?.matches("a,button,summary,[tabindex]");
    const isWriting = focused()?.matches(EDITABLE);
    if (!isWriting) (isPressed ? (target as HTMLElement) : heading(card))?.focus({ preventScroll: true });
    if (isWriting || isPressed) announce();
  };

  /** The element that advances the tour when it is pressed. */
  const pressTarget = (): Element | undefined => {
    if (!panel.isOpen || drawnStop().advance !== "click") return undefined;
    // The app may have replaced the target since the last frame, for example on `pointerup`.
    if (isTargetGone()) look();
    return target;
  };

  /** The element that may open another page without advancing the tour. */
  const followedTarget = (): Element | undefined =>
    panel.isOpen && drawnStop().advance !== "click" && showsIfMissing(payload(), at) ? target : undefined;

  const watchTarget = (): (() => void) => {
    // This order keeps a press that advances the tour from also counting for the next stop.
    const stopFollowing = watchPresses(followedTarget, () => trail?.followClick(page()));
    const stopAdvancing = watchPresses(pressTarget, () => go(drawnAt() + 1, true));
    return () => {
      stopFollowing();
      stopAdvancing();
    };
  };

  const draw = (isNew = false): void => {
    at = Math.min(at, payload().stops.length - 1);
    const index = drawnAt();
    const actions = { next: rescue === "repeat" ? decline : goToNext, skip: pressSkip, back: () => go(index - 1), close };
    redraw(card, isNew, ...cardContent(speechOf(payload()), payload(), { index, rescue, hasBack, isPreview }, actions));
  };

  catchUp();
  hasStarted ||= trail?.has(page()) !== undefined || hasFollowedClick();
  // The page that a form opens may track its event before the tour arrives there.
  if (hasStarted) eventsBefore = earlierTours.has(subject.id) ? (activity?.count() ?? 0) : 0;
  earlierTours.add(subject.id);
  panel.element.append(ring, card);
  return {
    draw,
    close,
    acknowledge() {
      isAcked = true;
      if (recordsStops()) ack();
      return recordsStops();
    },
    refresh() {
      if ((activity?.events.get(stop().event as string) ?? 0) > eventsBefore) go(at + 1, true);
    },
    progress() {
      if (subject.nextStep - 1 <= highest) return;
      catchUp();
      restart();
      draw(true);
      look();
    },
    spot(path) {
      here = path;
      const mayRescue = hasFollowedClick() || allowsRescue(payload(), at, highest);
      const own = spotOf(path, at);
      // A centered stop may explain the dialog that the stop before it has opened.
      const backdrop = stop().target || at === 0 ? undefined : findBackdrop();
      const usual = { parent: own.parent, anchor: own.anchor ?? backdrop };
      const isStuck = mayRescue && !isFree(usual);
      if (!isStuck && isThere && !rescue) rescuer?.reset();
      const substitute = isStuck ? rescuer?.findSubstitute({ stop: stop(), previous: payload().stops[at - 1], path, page: page(), placePrevious: () => spotOf(path, at - 1) }) : undefined;
      const next = substitute?.rescue;
      const { parent: spot, anchor } = substitute ?? usual;
      const parent = !spot && !rescue && panel.isOpen && isThere && target && mayAppear(path, at) && parentDuringGrace();
      if (parent) return parent;
      const isChanged = next !== rescue;
      [rescue, lostAt] = [next, 0];
      [found, overlay] = drawnStop().target && rescue !== "detach" ? [anchor, undefined] : [undefined, anchor];
      const hadBack = hasBack;
      hasBack = !!spot && drawnAt() > 0 && isFree(spotOf(path, drawnAt() - 1));
      if (isChanged) {
        [target, keepsFocus] = [undefined, card.matches(":focus-within")];
        begin();
      }
      if (isChanged || hasBack !== hadBack) draw(isChanged);
      return spot;
    },
    lead(path) {
      isLeading = true;
      // A tour without `where` is on every page, so only its stops tell where the target is.
      const mayBeElsewhere = !spotOf(path, at).parent && (stop().href || !payload().where);
      if (mayBeElsewhere || isOffPage(path)) openPage(withPage(payload(), at), path);
    },
    about: () => found ?? overlay,
    hasFollowedClick,
    missingStep(waitingOn) {
      const path = rescue && panel.isOpen ? !document.hidden && here : waitingOn;
      const { target: selector, optional, href } = stop();
      // A stop that has appeared, or that only waits for a modal dialog to close, is not missing.
      const isAbsent = path !== false && !wasFocused && selector && typeof selector === "string" && isStopOn(payload(), at, path) && !chooseTarget(stop(), undefined, failed) && !isTargetBehindDialog(path);
      absentAt = isAbsent ? absentAt || performance.now() : 0;
      const absentMs = absentAt && performance.now() - absentAt;
      // The page that `href` names may still be loading.
      const canSkip = optional && (!href || isOwnPage(stop(), here)) && (hasStarted || at < payload().stops.length - 1);
      if (canSkip && absentMs > SKIP_AFTER_MS) {
        absentAt = 0;
        // The caller is in the middle of placing the views.
        queueMicrotask(skip);
      }
      if (canSkip || absentMs <= MISSING_AFTER_MS || wasSeen()) return undefined;
      if (hasStarted && record("missing")) ack();
      if (rescue && panel.isOpen && !wasReported) {
        wasReported = true;
        subject.resume?.({ missing: at + 1 });
      }
      return at + 1;
    },
    stand() {
      if (frame && found === target) return;
      // A replacement takes over without a blink, and without scrolling back if the user has scrolled away.
      isReplaced = !!frame && isThere && !!found && (!wasVisible || !!visibleBox(found));
      [target, measurePopup] = [found, undefined];
      if (!isReplaced) begin();
      if (frame) return;
      frame = requestAnimationFrame(follow);
      stopWatching = watchTarget();
    },
  };
}
