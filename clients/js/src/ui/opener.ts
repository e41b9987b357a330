/**
 * Opens campaigns for the views' buttons, and for the page's elements that have `data-engage-request="<campaign>"`.
 */
import type { Engage } from "../types.ts";
import type { RequestOutcome } from "./request-notice.ts";

const ATTRIBUTE = "data-engage-request";

/** An offer follows its request within this time. A later offer has another cause, such as a reconnect. */
const OFFER_WAIT_MS = 10_000;

export interface Opener {
  /** Requests a campaign, unless a request for it is in flight. */
  request(id: string): Promise<RequestOutcome>;
  /** Also fires `engage-request` at `source`, and reports a failure unless a listener cancels that event. */
  openCampaign(id: string, source?: Element): Promise<void>;
  /** Returns true once after each successful request of this page. */
  takeRequest(id: string): boolean;
}

/** The clicks that a client has handled, because a page may have several. */
const handled = new WeakSet<Event>();

/** `report` shows the outcome of a request to the user. The page's clicks are handled until `signal` aborts. */
export function createOpener(engage: Engage, report: (outcome: RequestOutcome) => void, signal: AbortSignal): Opener {
  const inFlight = new Map<string, Promise<RequestOutcome>>();
  const offered = new Set<string>();

  const send = async (id: string): Promise<RequestOutcome> => {
    const outcome = await engage.request(id).catch(() => "error" as const);
    inFlight.delete(id);
    if (outcome === "offered") {
      offered.add(id);
      setTimeout(() => offered.delete(id), OFFER_WAIT_MS);
    }
    return outcome;
  };

  const request = (id: string): Promise<RequestOutcome> => {
    if (!inFlight.has(id)) inFlight.set(id, send(id));
    return inFlight.get(id) as Promise<RequestOutcome>;
  };

  const openCampaign = async (id: string, source?: Element): Promise<void> => {
    source?.setAttribute("aria-busy", "true");
    const result = await request(id);
    source?.removeAttribute("aria-busy");
    const event = new CustomEvent("engage-request", { detail: { id, result }, bubbles: true, composed: true, cancelable: true });
    if ((source?.isConnected ? source : document).dispatchEvent(event) && !signal.aborted) report(result);
  };

  const onClick = (event: MouseEvent): void => {
    const source = event.composedPath().find((target) => (target as Element).hasAttribute?.(ATTRIBUTE)) as Element | undefined;
    const id = source?.getAttribute(ATTRIBUTE)?.trim();
    if (!source || !id || handled.has(event) || source.matches(":disabled,[aria-disabled=true]")) return;
    handled.add(event);
    // Following the link or submitting the form would leave the page before the view opens.
    if (source.closest("a,button")) event.preventDefault();
    if (event.detail < 2 && !inFlight.has(id)) void openCampaign(id, source);
  };

  // In the capture phase, the app cannot stop the click first.
  addEventListener("click", onClick, { capture: true, signal });
  return { request, openCampaign, takeRequest: (id) => offered.delete(id) };
}
