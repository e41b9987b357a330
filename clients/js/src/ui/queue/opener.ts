/**
 * Opens campaigns for the views' buttons, and for the page's elements that have `data-engage-request="<campaign>"`.
 *
 * A page load ends the wait for a request. If a tour opens its page without the app's router and its target is missing
 * there, the user sees no toast.
 */
import type { Engage } from "../../types.ts";
import type { Attempts, Report } from "./attempts.ts";
import { canDraw } from "../content/payload.ts";
import type { RequestOutcome } from "./request-notice.ts";

const ATTRIBUTE = "data-engage-request";

/** An offer follows its request within this time. A later offer has another cause, such as a reconnect. */
const OFFER_WAIT_MS = 10_000;

export interface Opener {
  /** Requests a campaign, unless a request for it is in flight. */
  request(id: string, report: Report): void;
  /** Also fires `engage-request` at `source`, and reports a failure unless a listener cancels that event. */
  openCampaign(id: string, source?: Element): Promise<void>;
  /** Reports a failure in the same way, unless the view of an offered campaign appears soon. */
  expect(id: string): void;
  /** Returns true once after each successful request of this page. */
  takeRequest(id: string): boolean;
  /** Whether `takeRequest` would return true. */
  hasRequest(id: string): boolean;
}

/** The clicks that a client has handled, because a page may have several. */
const handled = new WeakSet<Event>();

/** Passes an outcome to the newest opener. A request outlives its opener if it reveals that another user signed in. */
let handOver: ((id: string, outcome: RequestOutcome, source?: Element) => void) | undefined;

/** `report` shows the outcome of a request to the user. The page's clicks are handled until `signal` aborts. */
export function createOpener(engage: Engage, attempts: Attempts, report: Report, signal: AbortSignal): Opener {
  const inFlight = new Map<string, Promise<RequestOutcome>>();
  const offered = new Set<string>();
  /** The campaigns whose last click has no outcome yet. */
  const busy = new Set<string>();

  const recordOffer = (id: string): void => {
    // The app may already hold its own payload, which is then not offered again.
    if (engage.deliveries.some((one) => one.id === id && !canDraw(one.payload))) attempts.appeared(id);
    offered.add(id);
    setTimeout(() => offered.delete(id), OFFER_WAIT_MS);
  };

  const send = async (id: string, source?: Element): Promise<RequestOutcome> => {
    const outcome = await engage.request(id).catch(() => "error" as const);
    inFlight.delete(id);
    if (signal.aborted) handOver?.(id, outcome, source);
    else if (outcome === "offered") recordOffer(id);
    return outcome;
  };

  const request = (id: string, onOutcome: Report, source?: Element): void => {
    if (!inFlight.has(id)) inFlight.set(id, send(id, source));
    attempts.start(id, inFlight.get(id) as Promise<RequestOutcome>, onOutcome);
  };

  const publish = (id: string, result: RequestOutcome, source?: Element): void => {
    const init = { detail: { id, result }, bubbles: true, composed: true, cancelable: true };
    const event = new CustomEvent("engage-request", init);
    if ((source?.isConnected ? source : document).dispatchEvent(event) && !signal.aborted) report(result);
  };

  const openCampaign = (id: string, source?: Element): Promise<void> =>
    new Promise((resolve) => {
      const onOutcome: Report = (result) => {
        busy.delete(id);
        source?.removeAttribute("aria-busy");
        if (!signal.aborted || !handOver) publish(id, result, source);
        resolve();
      };
      busy.add(id);
      source?.setAttribute("aria-busy", "true");
      request(id, onOutcome, source);
    });

  const expect = (id: string): void => {
    const onOutcome: Report = (result) => (result === "offered" ? report(result) : publish(id, result));
    attempts.start(id, Promise.resolve("offered"), onOutcome);
  };

  const adopt = (id: string, outcome: RequestOutcome, source?: Element): void => {
    attempts.start(id, Promise.resolve(outcome), (result) => publish(id, result, source));
    if (outcome === "offered") recordOffer(id);
  };

  const onClick = (event: MouseEvent): void => {
    const source = event.composedPath().find((target) => (target as Element).hasAttribute?.(ATTRIBUTE)) as Element | undefined;
    const id = source?.getAttribute(ATTRIBUTE)?.trim();
    if (!source || !id || handled.has(event) || source.matches(":disabled,[aria-disabled=true]")) return;
    handled.add(event);
    // Following the link or submitting the form would leave the page before the view opens.
    // Other clicks stay uncancelled, because Radix would not close its menu or dialog.
    const control = source.closest<HTMLButtonElement>("button,input");
    if (source.closest("a") || (control?.form && control.type === "submit")) event.preventDefault();
    if (event.detail < 2 && !busy.has(id)) void openCampaign(id, source);
  };

  handOver = adopt;
  signal.addEventListener("abort", () => {
    if (handOver === adopt) handOver = undefined;
  });
  // In the capture phase, the app cannot stop the click first.
  addEventListener("click", onClick, { capture: true, signal });
  return { request, openCampaign, expect, takeRequest: (id) => offered.delete(id), hasRequest: (id) => offered.has(id) };
}
