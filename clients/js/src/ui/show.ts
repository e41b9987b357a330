/**
 * Shows what a client is offered: one thing in each slot, on the pages where it belongs. A view that waits for its page does not block its group.
 */
import type { Delivery, Engage, Notice } from "../types.ts";
import { accepting, mayOpen, usesCap } from "../deliveries/view-gate.ts";
import { watchActivity } from "./host-page/activity.ts";
import { createAnnouncer } from "./frame/announcer.ts";
import { createAttempts } from "./queue/attempts.ts";
import { findBackdrop } from "./host-page/backdrop.ts";
import { countDelay, delayLeftMs, delayMs } from "./queue/delay.ts";
import { heading, linkSchemes } from "./frame/dom.ts";
import { draftOf, pruneDrafts } from "./drafts/draft-storage.ts";
import { isolateViews } from "./frame/events.ts";
import { isPicker, loadPicker } from "./load-picker.ts";
import { routeLinks } from "./host-page/navigation.ts";
import { asDelivery, NOTICE_WAIT_MS } from "./queue/notice.ts";
import { createOpener } from "./queue/opener.ts";
import { containerFor, mustYield, topOverlay } from "./host-page/overlays.ts";
import { watchPageChanges } from "./host-page/page-changes.ts";
import { createPanel, type Panel } from "./frame/panel.ts";
import { canDraw, isChecklist, type Payload, placeOf, pushesPage } from "./content/payload.ts";
import { isRequestNotice, requestNotice, type RequestOutcome } from "./queue/request-notice.ts";
import { createSpeech, languages } from "./content/speech.ts";
import { isBarred, openModal } from "./host-page/target.ts";
import { isStopOn } from "./tours/tour-pages.ts";
import { displaces, hasEnded, inTurn, isAwaited } from "./queue/turns.ts";
import type { View } from "./frame/view.ts";
import { createView } from "./views.ts";
import { belongs, exceptions, pageOf } from "./content/where.ts";

/** How to show. */
export interface ShowOptions {
  /** The person's language. By default the page's, else the browser's. */
  readonly lang?: string | undefined;
  /** The path by which `where` is judged, for apps that keep it elsewhere than in `location.pathname`. */
  readonly path?: (() => string) | undefined;
  /** Gets what can't be drawn. Without it, that is left to the `offer` handlers of the client. */
  readonly other?: ((delivery: Delivery) => void) | undefined;
  /** Follows a link within the page's origin without a page load. `url` is its path, query and fragment. */
  readonly navigate?: ((url: string) => void) | undefined;
}

interface Item {
  readonly delivery: Delivery;
  readonly panel: Panel;
  readonly view: View;
  /** Whether the user's languages have changed since the view was drawn. */
  isOutdated(): boolean;
  /** It was on the screen already. */
  wasSeen?: boolean;
  /** Since when its person is done with it. */
  doneAt?: number;
  /** Since when its page or target has been missing. */
  missingAt?: number;
  /** The app's dialog, menu or other overlay from which the user has requested it. */
  overlay?: Element | undefined;
  /** The backdrop that was there when the user requested this tour. A guess must not keep the tour from opening. */
  backdrop?: Element | undefined;
}

/** The path and the page are looked at so often: nobody tells when they change. */
const LOOK_EVERY_MS = 250;

/** Who is thanked for so long has read it, and what waits for the place may come. */
const THANKED_MS = 5000;

/** Who has typed nothing for so long in a field of the page has paused. */
const PAUSED_MS = 2000;

/** A page that takes so long to load is taken as it is. */
const LOADED_AFTER_MS = 3000;

/** A view in progress keeps its group's turn for this long without its page or target, which may still be loading. */
const DEFER_AFTER_MS = 2000;

/** What stays the same in this is the same view, drawn anew. */
const formOf = (payload: unknown): string | false => canDraw(payload) && `${payload.kind} ${placeOf(payload)}`;

const isExcluded = ({ payload, requested }: Delivery, path: string): boolean =>
  !requested && exceptions((payload as Payload).except).some((pattern) => belongs(pattern, path));

/** Whether time on this page counts towards the view's `delay`. A tour's target may still be missing. */
const startsOn = (delivery: Delivery, path: string): boolean => {
  const payload = delivery.payload as Payload;
  return !isExcluded(delivery, path) && (payload.kind === "tour" ? isStopOn(payload, 0, path) : belongs(payload.where, path));
};

/** Returns a function that computes a value on its first call, and reuses it afterwards. */
function lazy<T>(compute: () => T): () => T {
  let result: { value: T } | undefined;
  return () => (result ??= { value: compute() }).value;
}

/** Draws what `engage` is offered, until it is stopped. */
export function show(engage: Engage, options: ShowOptions = {}): { stop(): void } {
  if (!document.adoptedStyleSheets) {
    console.warn("engage: the views are off, because adoptedStyleSheets is missing, as in jsdom or an old browser");
    return { stop() {} };
  }
  const { lang, path = () => location.pathname, navigate } = options;
  const items = new Map<Delivery, Item>();
  const page = document.documentElement;
  const [host, announce] = createAnnouncer();
  let timer: ReturnType<typeof setInterval> | undefined;
  /** When somebody has typed in a field of the page: what is typed in the views is not heard here. */
  let typedAt = 0;

  const slotAt = ({ delivery }: Item): string => placeOf(delivery.payload as Payload);

  const refresh = (): void => items.forEach(({ view, wasSeen }) => view.refresh?.(!!wasSeen));
  /** These views collect data, which is lost if showing them settles the delivery. */
  const collectsData = (payload: unknown): boolean => (payload as Payload).kind === "survey" || isChecklist(payload);

  const open = (item: Item, spot: Element, modal: Element | undefined): void => {
    const { panel, view, delivery, wasSeen } = item;
    const parent = containerFor(spot, view.about?.());
    const isTour = (delivery.payload as Payload).kind === "tour";
    panel.open(parent);
    // The browser stacks modal dialogs itself, and a hidden one would still block the page.
    const canHide = isTour || slotAt(item) !== "center";
    if (canHide) panel.setHidden(spot !== item.overlay && mustYield(parent, view.about?.(), modal, item.backdrop));
    view.stand?.();
    if (!wasSeen && !(engage.isVisible() && panel.isOperable())) {
      // A tour draws its card later. Other views are removed before the browser paints them, and try again.
      if (!isTour) panel.close();
      return;
    }
    panel.setPushing(pushesPage(delivery.payload as Payload));
    // The user has asked for the view, so the keyboard continues there.
    if (!isTour && delivery.requested && opener.takeRequest(delivery.id)) heading(panel.element)?.focus({ preventScroll: true });
    if (attempts.isWaiting(delivery.id) && !view.isDone && panel.isOperable()) attempts.appeared(delivery.id);
    if (wasSeen) return;
    item.wasSeen = true;
    delivery.setVisible(true);
    // A survey that ends by being shown would end without answers: it is over when it is answered or closed.
    const isAcked = view.acknowledge?.();
    if (!isAcked && (!collectsData(delivery.payload) || delivery.settleOn === "completed")) void delivery.shown();
    if (slotAt(item) !== "center") announce(panel);
  };

  /** It doesn't come again to who leaves its page. A tour goes on elsewhere. */
  const isOver = ({ delivery, view }: Item): boolean => !!view.isDone || (delivery.state === "completed" && (delivery.payload as Payload).kind !== "tour");

  /** Frees the group of a view whose page or target is missing, or that `when`, `except` or `delay` holds back. */
  const deferIfMissing = (item: Item, isMissing: boolean): void => {
    const isDue = isMissing && engage.isVisible() && !isExcluded(item.delivery, path()) && !delayLeftMs(item.delivery);
    const missing = item.view.missingStep?.(isDue && path());
    if (!isMissing) return void (item.missingAt = undefined);
    item.missingAt ??= Date.now();
    const isInProgress = item.wasSeen || item.delivery.resumed;
    if (!isInProgress || Date.now() - item.missingAt >= DEFER_AFTER_MS) item.delivery.defer({ missing });
  };

  /** Frees the global cap while a new view waits for its slot or a visible page, but not for a dialog or for typing. */
  const deferIfCapped = ({ delivery, panel, wasSeen }: Item): void => {
    if (wasSeen || !usesCap(delivery)) return;
    // A tour's panel opens before its card appears, and must not continue without a grant.
    if (panel.isOpen) panel.close();
    delivery.defer();
  };

  const look = (): void => {
    if (!timer || !items.size) return;
    // Some apps exchange all that is in a page.
    if (!host.isConnected) page.append(host);
    const here = path();
    const order = inTurn([...items.keys()], engage.deliveries);
    const all = order.map((delivery) => items.get(delivery) as Item);
    /** The views that have their slot. */
    const placed = new Set<Item>();
    // The page is not searched while every view waits for another page.
    const modal = lazy(openModal);
    const overlay = lazy(() => topOverlay(modal()));
    for (const item of all) {
      const { id, requested, payload } = item.delivery;
      countDelay(item.delivery, startsOn(item.delivery, here), engage.isVisible());
      const isOpening = requested && (!item.wasSeen || attempts.isWaiting(id));
      if (isOpening && (payload as Payload).kind !== "tour") item.overlay = overlay();
      else if (isOpening) item.backdrop = findBackdrop();
      else if (item.backdrop && item.backdrop !== findBackdrop()) item.backdrop = undefined;
    }
    const spotOf = (item: Item): Element | undefined =>
      hasEnded(engage, item.delivery) || isExcluded(item.delivery, here) ? undefined : (item.overlay && item.overlay === overlay() && item.overlay) || item.view.spot(here);
    for (const { view, delivery } of all) if (view.lead && delivery.requested && opener.takeRequest(delivery.id)) view.lead(here);
    for (const item of all) {
      const { panel } = item;
      if (!panel.isOpen && !isOver(item)) continue;
      const parent = spotOf(item);
      if (!parent && isOver(item)) return end(item);
      if (!panel.isOpen) continue;
      if (parent) {
        placed.add(item);
        open(item, parent, modal());
      } else panel.close();
    }
    const spotFor = (item: Item): Element | undefined =>
      mayOpen(engage, item.delivery, look) && !delayLeftMs(item.delivery) ? spotOf(item) : undefined;
    for (const item of all) deferIfMissing(item, !item.panel.isOpen && !spotFor(item));
    const isWaitedFor = (one: Item): boolean => all.some((item) => !item.panel.isOpen && slotAt(item) === slotAt(one) && !!spotFor(item));
    const read = all.find((item) => item.view.isDone && Date.now() - (item.doneAt ??= Date.now()) >= THANKED_MS && isWaitedFor(item));
    // That looks again.
    if (read) return remove(read.delivery);
    const isAnswering = all.some(({ panel, view }) => panel.isOpen && !view.isDone && panel.element.matches(":focus-within:not(.checklist)"));
    // Nothing can be used beside a view in the center.
    const blocks = (one: Item, other: Item): boolean => slotAt(one) === "center" || slotAt(one) === slotAt(other);
    const hides = (one: Item, other: Item): boolean => blocks(other, one) && displaces(order, one.delivery, other.delivery);
    for (const item of all) {
      if (!engage.isVisible()) return all.forEach(deferIfCapped);
      // Another device may have shown it meanwhile.
      if (!item.wasSeen && engage.state.name !== "open" && !isRequestNotice(item.delivery)) continue;
      const slot = slotAt(item);
      const rivals = [...placed].filter((other) => blocks(other, item) || hides(other, item));
      // The toast about a late view must not hold that view back.
      const isStale = (other: Item): boolean => isRequestNotice(other.delivery) && attempts.isWaiting(item.delivery.id);
      const hasSlot = rivals.every((other) => hides(item, other) || isStale(other));
      if (!item.panel.isOpen && !hasSlot) deferIfCapped(item);
      const parent = !item.panel.isOpen && hasSlot && spotFor(item);
      if (!parent || (modal() && modal() !== parent)) continue;
      const target = item.view.about?.();
      const isBlocked = isBarred(target) || mustYield(containerFor(parent, target), target, modal(), item.backdrop);
      if (isBlocked && parent !== item.overlay) continue;
      // It would take the screen from under the person's hands.
      const isBusy = (isAnswering && !isAwaited(item.delivery)) || (!item.wasSeen && !item.delivery.requested && Date.now() - typedAt < PAUSED_MS);
      if (slot === "center" && isBusy) continue;
      if (!item.delivery.resume()) continue;
      for (const other of rivals) {
        // A closed panel keeps its input, and opens again once its slot is free.
        other.panel.close();
        placed.delete(other);
        if (isStale(other)) items.delete(other.delivery);
      }
      placed.add(item);
      if (item.isOutdated()) item.view.draw();
      open(item, parent, modal());
    }
  };

  const remove = (delivery: Delivery): void => {
    const item = items.get(delivery);
    items.delete(delivery);
    if (item?.panel.isOpen) item.panel.close();
    look();
  };

  const end = ({ delivery, view }: Item): void => {
    remove(delivery);
    // What was only shown is still the client's, and takes the room of the next one.
    if (!view.isDone) delivery.close();
  };

  /** Who comes back had left the page, also where the browser has kept it as it was. */
  const returned = ({ persisted }: PageTransitionEvent): void => {
    if (!persisted) return;
    [...items.values()].filter(isOver).forEach(end);
    for (const { view } of items.values()) view.reload?.();
  };

  const take = (delivery: Delivery): void => {
    if (items.has(delivery)) return;
    if (isPicker(delivery)) return void loadPicker(delivery, path, signal, engage.user);
    const { payload, requested } = delivery;
    // A repeated request replaces the campaign's finished view.
    if (requested) [...items.values()].filter((one) => one.delivery.id === delivery.id && isOver(one)).forEach(end);
    /** None where it is the app's to draw. */
    let item: Item | undefined;
    const stopUpdates = delivery.on("update", () => {
      if (signal.aborted || items.get(delivery) !== item) return;
      if (formOf(delivery.payload) === formOf(payload)) {
        item?.view.draw();
        return item?.panel.guard();
      }
      // It has become something else, or stands elsewhere.
      stopUpdates();
      remove(delivery);
      take(delivery);
    });
    if (!canDraw(payload)) {
      attempts.appeared(delivery.id);
      return options.other?.(delivery);
    }
    if (engage.state.name === "open") for (const scheme of engage.state.linkSchemes ?? []) linkSchemes.add(scheme);
    let drawnIn: readonly string[];
    const speech = (of: Payload) => createSpeech(of, (drawnIn = languages(lang)));
    const isOutdated = (): boolean => `${drawnIn}` !== `${languages(lang)}`;
    const panel = createPanel(payload.kind === "tour" ? "tour" : placeOf(payload), speech(payload), false, () => view.close(), look);
    const drafts = draftOf(engage, delivery);
    const view = createView({
      ...{ subject: delivery, panel, isPreview: false, drafts, activity, speech, request, openCampaign, look },
      pageToRecord: () => pageOf(options.path?.() ?? location.pathname + location.hash),
      over: () => remove(delivery),
      announce: () => announce(panel),
      expectReturn: () => opener.expect(delivery.id),
    });
    view.draw();
    items.set(delivery, (item = { delivery, panel, view, isOutdated }));
    delivery.on("resume", look);
    delivery.on("progress", () => items.get(delivery) === item && view.progress?.());
    delivery.signal.addEventListener("abort", () => view.isDone || remove(delivery), { once: true });
    view.refresh?.(false);
    if (requested) begin();
    look();
    // What waits here may stand in another window.
    if (!item.wasSeen) delivery.setVisible(false);
  };

  /** It has ended by being shown, and nothing else is told of it: a survey's answers would reach nobody. */
  const takeNotice = (notice: Notice): void => {
    if (!canDraw(notice.payload) || collectsData(notice.payload)) return;
    const delivery = asDelivery(notice, () => {});
    take(delivery);
    setTimeout(() => items.get(delivery)?.wasSeen || remove(delivery), NOTICE_WAIT_MS + delayMs(notice.payload));
  };

  const reportRequest = (outcome: RequestOutcome): void => {
    [...items.keys()].filter(isRequestNotice).forEach(remove);
    if (outcome === "offered") return look();
    take(requestNotice(outcome, languages(lang)));
  };

  const typed = (): void => {
    typedAt = Date.now();
  };
  const begin = (): void => {
    if (timer) return;
    timer = setInterval(look, LOOK_EVERY_MS);
    page.append(host);
    look();
  };
  const listening = new AbortController();
  const { signal } = listening;
  isolateViews(signal);
  watchPageChanges(signal);
  if (navigate) routeLinks(navigate, signal);
  const activity = watchActivity(engage, refresh, signal);
  const attempts = createAttempts(() => !signal.aborted && engage.isVisible());
  const opener = createOpener(engage, attempts, reportRequest, signal);
  const { request, openCampaign } = opener;
  engage.deliveries.forEach(take);
  const onOffer = accepting((payload) => canDraw(payload) || !!options.other, take);
  const stops = [engage.on("offer", onOffer), engage.on("notice", takeNotice), engage.on("change", refresh), ...pruneDrafts(engage)];
  // Frameworks that take over a page that came from the server trip over elements that they don't know.
  const waiting = setTimeout(begin, LOADED_AFTER_MS);
  if (document.readyState === "complete") begin();
  addEventListener("load", begin, { signal });
  addEventListener("popstate", look, { signal });
  // A hidden page may be frozen before the next look, and that time must not count towards a delay.
  document.addEventListener("visibilitychange", look, { signal });
  addEventListener("pageshow", returned, { signal });
  addEventListener("input", typed, { signal });
  addEventListener("keydown", typed, { signal });

  return {
    stop() {
      stops.forEach((stop) => stop());
      clearTimeout(waiting);
      clearInterval(timer);
      listening.abort();
      for (const { panel } of items.values()) if (panel.isOpen) panel.close();
      items.clear();
      host.remove();
    },
  };
}
