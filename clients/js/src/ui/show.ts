/**
 * Shows what a client is offered: one thing in each slot, on the pages where it belongs. A view that waits for its page does not block its group.
 */
import type { ViewClient } from "../deliveries/for-views.ts";
import { accepting } from "../deliveries/view-gate.ts";
import { INPUT_EVENTS, isFromUser } from "../platform/life-cycle.ts";
import type { Facts } from "../scheduler/facts.ts";
import type { Delivery, Engage, Notice } from "../types.ts";
import { canDraw, isChecklist, type Payload, placeOf } from "./content/payload.ts";
import { createSpeech, languages } from "./content/speech.ts";
import { pageOf } from "./content/where.ts";
import { draftOf, pruneDrafts } from "./drafts/draft-storage.ts";
import { createAnnouncer } from "./frame/announcer.ts";
import { linkSchemes } from "./frame/dom.ts";
import { isolateViews } from "./frame/events.ts";
import { createPanel } from "./frame/panel.ts";
import { isStrayText } from "./frame/typing.ts";
import { watchActivity } from "./host-page/activity.ts";
import { watchLaterPages } from "./host-page/later-pages.ts";
import { watchMenuInput } from "./host-page/menus.ts";
import { routeLinks } from "./host-page/navigation.ts";
import { watchPageChanges } from "./host-page/page-changes.ts";
import { isPicker, loadPicker } from "./load-picker.ts";
import { createPageScreen, type Item } from "./page-screen.ts";
import { createAttempts } from "./queue/attempts.ts";
import { asDelivery } from "./queue/notice.ts";
import { createOpener } from "./queue/opener.ts";
import { isRequestNotice, requestNotice, type RequestOutcome } from "./queue/request-notice.ts";
import { createRunner } from "./queue/runner.ts";
import { createView } from "./views.ts";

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

/** The path and the page are looked at so often: nobody tells when they change. */
const LOOK_EVERY_MS = 250;

/** Who has typed nothing for so long in a field of the page has paused. */
const PAUSED_MS = 2000;

/** A page that takes so long to load is taken as it is. */
const LOADED_AFTER_MS = 3000;

/** What stays the same in this is the same view, drawn anew. */
const formOf = (payload: unknown): string | false => canDraw(payload) && `${payload.kind} ${placeOf(payload)}`;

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
  let lastKeyAt = -Infinity;
  let lastTapAt = -Infinity;
  let restore: Facts["restore"];
  let itemCount = 0;

  const refresh = (): void => items.forEach(({ view, wasSeen }) => view.refresh?.(!!wasSeen));
  /** These views collect data, which is lost if showing them settles the delivery. */
  const collectsData = (payload: unknown): boolean => (payload as Payload).kind === "survey" || isChecklist(payload);

  /** It doesn't come again to who leaves its page. A tour goes on elsewhere. */
  const isOver = ({ delivery, view }: Item): boolean => !!view.isDone || (delivery.state === "completed" && (delivery.payload as Payload).kind !== "tour");

  const look = (): void => {
    if (!timer || !items.size) return;
    // Some apps exchange all that is in a page.
    if (!host.isConnected) page.append(host);
    runner.run();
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
    for (const item of items.values()) if (!isOver(item)) item.view.reload?.();
    restore = laterPages.hasConnected() ? "later_page" : "direct";
    look();
    restore = undefined;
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
      beforeAction() {
        if (item) item.wasActedOn = true;
        look();
      },
      announce: () => announce(panel),
      expectReturn: () => opener.expect(delivery.id),
    });
    view.draw();
    items.set(delivery, (item = { id: ++itemCount, delivery, panel, view, isOutdated }));
    panel.element.addEventListener("input", () => {
      if (item) item.typedAt = performance.now();
    });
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
    take(asDelivery(notice, () => {}));
  };

  const reportRequest = (outcome: RequestOutcome): void => {
    [...items.keys()].filter(isRequestNotice).forEach(remove);
    if (outcome === "offered") return look();
    take(requestNotice(outcome, languages(lang)));
  };

  let lastFreshness: unknown;
  /** Other changes of the client can wait for the next look. A sleep and its confirmation take effect immediately. */
  const lookIfFresher = (): void => {
    const freshness = (engage as ViewClient).freshness?.();
    if (freshness === lastFreshness) return;
    lastFreshness = freshness;
    look();
  };

  const typed = (): void => {
    typedAt = Date.now();
  };
  const onKey = (event: KeyboardEvent): void => {
    lastKeyAt = performance.now();
    for (const item of items.values()) {
      const { delivery, panel } = item;
      if (!delivery.urgent || !panel.isOpen || !isStrayText(event, panel.element)) continue;
      item.strayTextAt = lastKeyAt;
      // The next key may already be Tab.
      if (!panel.lock.isLocked()) look();
    }
  };
  const onInput = (event: Event): void => {
    if (event.type === "keydown") onKey(event as KeyboardEvent);
    if (event.type === "pointerdown") lastTapAt = performance.now();
    if (isFromUser(event)) (engage as ViewClient).noteInput?.();
  };
  const begin = (): void => {
    if (timer) return;
    timer = setInterval(look, LOOK_EVERY_MS);
    page.append(host);
    look();
  };
  const listening = new AbortController();
  const { signal } = listening;
  // These listeners come first, because input inside the views is stopped next.
  for (const type of INPUT_EVENTS) addEventListener(type, onInput, { capture: true, passive: true, signal });
  isolateViews(signal);
  watchPageChanges(signal);
  watchMenuInput(signal);
  if (navigate) routeLinks(navigate, signal);
  const activity = watchActivity(engage, refresh, signal);
  const laterPages = watchLaterPages(engage);
  const attempts = createAttempts(() => !signal.aborted && engage.isVisible());
  const opener = createOpener(engage, attempts, reportRequest, signal);
  const { request, openCampaign } = opener;
  const input = () => ({ isTyping: Date.now() - typedAt < PAUSED_MS, lastKeyAt, lastTapAt });
  const runner = createRunner(createPageScreen({ engage, items, attempts, opener, path, input, restore: () => restore, announce, end, look }));
  engage.deliveries.forEach(take);
  const onOffer = accepting((payload) => canDraw(payload) || !!options.other, take, canDraw);
  const stops = [engage.on("offer", onOffer), engage.on("notice", takeNotice), engage.on("change", refresh), engage.on("change", lookIfFresher), ...pruneDrafts(engage)];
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
      laterPages.stop();
      clearTimeout(waiting);
      clearInterval(timer);
      runner.stop();
      listening.abort();
      for (const { panel } of items.values()) if (panel.isOpen) panel.close();
      items.clear();
      host.remove();
    },
  };
}
