/**
 * The scheduler's screen on a web page. `arrange` keeps the open panels in their places, `measure` finds where each
 * view could go, and `apply` opens, hides and focuses panels. The decisions are in `scheduler/`.
 */
import { mayOpen } from "../deliveries/view-gate.ts";
import type { Facts, Presence, ViewFacts, ViewId } from "../scheduler/facts.ts";
import type { Action, Open } from "../scheduler/plan.ts";
import type { Delivery, Engage } from "../types.ts";
import { type Payload, placeOf, pushesPage } from "./content/payload.ts";
import { belongs, exceptions } from "./content/where.ts";
import { heading } from "./frame/dom.ts";
import type { Panel } from "./frame/panel.ts";
import type { View } from "./frame/view.ts";
import { findBackdrop } from "./host-page/backdrop.ts";
import { containerFor, freePointer, mustYield, overlayForUrgent, topOverlay } from "./host-page/overlays.ts";
import { isBarred, openModal } from "./host-page/target.ts";
import type { Attempts } from "./queue/attempts.ts";
import { countDelay } from "./queue/delay.ts";
import { describeClient, describeDelivery } from "./queue/describe.ts";
import type { Opener } from "./queue/opener.ts";
import type { Screen, Setbacks } from "./queue/runner.ts";
import { isStopOn } from "./tours/tour-pages.ts";

/** A delivery, its view, and the latest measurements of both. */
export interface Item {
  readonly id: ViewId;
  readonly delivery: Delivery;
  readonly panel: Panel;
  readonly view: View;
  /** Whether the user's languages have changed since the view was drawn. */
  isOutdated(): boolean;
  wasSeen?: boolean;
  wasActedOn?: boolean;
  typedAt?: number;
  strayTextAt?: number;
  /** The survey beside which the urgent view has opened. */
  neighbour?: Item | undefined;
  isCramped?: boolean;
  /** Whether the open view hides for the app's dialog. */
  isYielding?: boolean;
  /** The element in which the view belongs: the page, or a dialog of the app. */
  spot?: Element | undefined;
  /** The tour's step whose target has not appeared. */
  missingStep?: number | undefined;
  /** The app's dialog, menu or other overlay from which the user has requested the view. */
  overlay?: Element | undefined;
  /** The backdrop that a requested or urgent tour ignores, because a guess must not keep such a tour from opening. */
  backdrop?: Element | undefined;
}

/** The rest of the views, as far as the screen needs it. */
export interface PageContext {
  readonly engage: Engage;
  readonly items: ReadonlyMap<Delivery, Item>;
  readonly attempts: Attempts;
  readonly opener: Opener;
  path(): string;
  input(): Pick<Facts, "isTyping" | "lastKeyAt" | "lastTapAt">;
  restore(): Facts["restore"];
  announce(panel: Panel): void;
  /** Removes a view permanently. */
  end(item: Item): void;
  /** Runs the scheduler again. */
  look(): void;
}

/** The app's overlays. The page is not searched for them while every view waits for another page. */
interface Overlays {
  modal(): Element | undefined;
  top(): Element | undefined;
}

/** Returns a function that computes a value on its first call, and reuses it afterwards. */
function lazy<T>(compute: () => T): () => T {
  let result: { value: T } | undefined;
  return () => {
    result ??= { value: compute() };
    return result.value;
  };
}

function findOverlaysLazily(): Overlays {
  const modal = lazy(openModal);
  return { modal, top: lazy(() => topOverlay(modal())) };
}

const payloadOf = ({ delivery }: Item): Payload => delivery.payload as Payload;

const isTour = (item: Item): boolean => payloadOf(item).kind === "tour";

/** Whether the view opens over whatever the app shows. A tour needs the page below. */
const opensOverApp = (item: Item): boolean => !!item.delivery.urgent && !isTour(item);

const isExcluded = (item: Item, path: string): boolean =>
  !item.delivery.requested && exceptions(payloadOf(item).except).some((pattern) => belongs(pattern, path));

/** Whether time on this page counts towards the view's `delay`. A tour's target may still be missing. */
function startsOn(item: Item, path: string): boolean {
  const payload = payloadOf(item);
  if (isExcluded(item, path)) return false;
  if (payload.kind !== "tour") return belongs(payload.where, path);
  return isStopOn(payload, 0, path) || !!item.view.hasFollowedClick?.();
}

export function createPageScreen(context: PageContext): Screen {
  const { engage, attempts, opener } = context;
  let overlays = findOverlaysLazily();

  const find = (id: ViewId): Item | undefined => [...context.items.values()].find((item) => item.id === id);

  /** Records the overlay over which a requested view opens. */
  const noteOverlay = (item: Item): void => {
    const isOpening = item.delivery.requested && (!item.wasSeen || attempts.isWaiting(item.delivery.id));
    if (isOpening && !isTour(item)) item.overlay = overlays.top();
    else if (isOpening || (item.delivery.urgent && item.spot)) item.backdrop = findBackdrop();
    else if (item.backdrop && item.backdrop !== findBackdrop()) item.backdrop = undefined;
  };

  const findSpot = (item: Item, path: string): Element | undefined => {
    if (isExcluded(item, path)) return undefined;
    if (opensOverApp(item)) {
      const spot = item.view.spot(path);
      return spot && (overlayForUrgent(overlays.top()) ?? spot);
    }
    return item.overlay && item.overlay === overlays.top() ? item.overlay : item.view.spot(path);
  };

  const mustHide = (item: Item, spot: Element): boolean => {
    if (opensOverApp(item)) return false;
    const target = item.view.about?.();
    return spot !== item.overlay && mustYield(containerFor(spot, target), target, overlays.modal(), item.backdrop);
  };

  const isBlocked = (item: Item, spot: Element): boolean => {
    if (opensOverApp(item)) return false;
    const modal = overlays.modal();
    if (modal && modal !== spot) return true;
    return mustHide(item, spot) || (spot !== item.overlay && isBarred(item.view.about?.()));
  };

  /** Puts a view in its spot, or keeps it there, and notices when the user can see it. */
  const place = (item: Item, spot: Element): void => {
    const { panel, view, delivery } = item;
    const isCentered = placeOf(payloadOf(item)) === "center";
    const isOpening = !panel.isOpen;
    const neighbour = item.neighbour?.panel.isOpen ? item.neighbour.panel : undefined;
    panel.open(neighbour?.parentForNeighbour() ?? containerFor(spot, view.about?.()));
    const fits = panel.mover.avoid(neighbour?.element);
    item.isCramped = isOpening && !fits;
    if (item.isCramped) {
      panel.close();
      return;
    }
    // The browser stacks modal dialogs itself, and a hidden one would still block the page.
    item.isYielding = (isTour(item) || !isCentered) && mustHide(item, spot);
    panel.setHidden(item.isYielding);
    panel.lock.refresh();
    view.stand?.();
    if (opensOverApp(item) && panel.lock.isLocked()) freePointer(panel.isOperable());
    if (!item.wasSeen && !(engage.isVisible() && panel.isOperable())) {
      // A tour draws its card later. Other views are removed before the browser paints them, and try again.
      if (!isTour(item)) panel.close();
      return;
    }
    panel.setPushing(pushesPage(payloadOf(item)));
    if (attempts.isWaiting(delivery.id) && !view.isDone && panel.isOperable()) attempts.appeared(delivery.id);
    if (item.wasSeen) return;
    item.wasSeen = true;
    delivery.setVisible(true);
    if (!isCentered) context.announce(panel);
  };

  const arrange = (): void => {
    overlays = findOverlaysLazily();
    const path = context.path();
    for (const item of [...context.items.values()]) {
      const { delivery, panel, view } = item;
      noteOverlay(item);
      if (view.lead && delivery.requested && opener.takeRequest(delivery.id)) view.lead(path);
      item.spot = panel.isOpen ? findSpot(item, path) : undefined;
      if (item.spot) place(item, item.spot);
    }
  };

  const presenceOf = (item: Item, { opened }: Setbacks): Presence => {
    if (!item.panel.isOpen) return opened.has(item.id) && !item.isCramped ? "covered" : "closed";
    return item.wasSeen && !item.isYielding ? "visible" : "covered";
  };

  const measureView = (item: Item, path: string, setbacks: Setbacks): ViewFacts => {
    const { delivery, panel, view } = item;
    const isVisible = engage.isVisible();
    countDelay(delivery, startsOn(item, path), isVisible);
    const facts = describeDelivery(engage, delivery, context.look);
    const isAllowed = panel.isOpen || mayOpen(engage, delivery, context.look);
    const isDue = panel.isOpen || (isAllowed && !facts.delayLeftMs);
    // Finding a tour's target is slow, so it waits until the result matters.
    const needsSpot = isDue || view.isDone || (facts.isSettled && !isTour(item));
    if (!panel.isOpen) item.spot = needsSpot ? findSpot(item, path) : undefined;
    const { spot } = item;
    const isSearching = !spot && isVisible && !isExcluded(item, path) && !facts.delayLeftMs;
    item.missingStep = view.missingStep?.(isSearching && path);

    return {
      ...facts,
      id: item.id,
      presence: presenceOf(item, setbacks),
      wasSeen: !!item.wasSeen,
      isFinished: !!view.isDone,
      isAllowed,
      hasPlace: !!spot,
      isBlocked: !!spot && isDue && isVisible && !panel.isOpen && isBlocked(item, spot),
      awaitsGrant: setbacks.awaitingGrant.has(item.id),
      isExpected: attempts.isWaiting(delivery.id),
      wantsFocus: !!delivery.requested && !isTour(item) && opener.hasRequest(delivery.id),
      isCramped: !!item.isCramped,
      typedAt: item.typedAt ?? -Infinity,
      strayTextAt: item.strayTextAt ?? -Infinity,
      hasFocus: panel.isOpen && panel.element.matches(":focus-within"),
      hasPointer: panel.isOpen && panel.element.matches(":hover"),
      wasActedOn: !!item.wasActedOn,
    };
  };

  const measure = (setbacks: Setbacks): Facts => {
    const path = context.path();
    return {
      ...describeClient(engage),
      now: performance.now(),
      layout: "slots",
      restore: context.restore(),
      ...context.input(),
      views: [...context.items.values()].map((item) => measureView(item, path, setbacks)),
    };
  };

  const open = (item: Item, { hides, closes, beside }: Open): void => {
    item.neighbour = beside === undefined ? undefined : find(beside);
    for (const id of hides) apply({ type: "hide", id });
    for (const id of closes) apply({ type: "close", id });
    if (item.isOutdated()) item.view.draw();
    if (item.delivery.urgent) {
      item.panel.markUrgent();
      item.panel.lock.set(true);
    }
    if (item.spot) place(item, item.spot);
  };

  const apply = (action: Action): void => {
    // An earlier action may have made the app remove the delivery.
    const item = find(action.id);
    if (!item) return;
    switch (action.type) {
      case "open":
        open(item, action);
        break;
      case "hide":
        if (item.panel.isOpen) item.panel.close();
        break;
      case "close":
        context.end(item);
        break;
      case "ack":
        if (!item.view.acknowledge?.()) void item.delivery.shown();
        break;
      case "lock":
      case "unlock":
        item.panel.lock.set(action.type === "lock");
        break;
      case "focus":
        opener.takeRequest(item.delivery.id);
        heading(item.panel.element)?.focus({ preventScroll: true });
        break;
      case "defer":
        item.delivery.defer({ missing: item.missingStep });
        break;
    }
  };

  return { arrange, measure, apply, resume: (id) => !!find(id)?.delivery.resume() };
}
