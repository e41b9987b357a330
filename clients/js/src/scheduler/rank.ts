/**
 * The order of the views. Each view gets one rank per pass, and only a strictly higher rank can displace a view. So
 * views never displace each other in a circle (S7).
 *
 * Urgent and requested views share the highest tier, in which the latest *turn* is first. A requested view takes a turn
 * with each request. An urgent view takes one when it is ready, and again when it appears. Until it appears, it is above
 * every turn if it is *eligible*, and otherwise it is queued.
 *
 * For example, the prompt A is on screen, and the prompt B is queued behind it. The user requests a survey, which
 * displaces A. When the survey closes, A returns. Once A is answered, B is eligible.
 */
import type { Facts, ViewFacts, ViewId } from "./facts.ts";
import { isSettledAndRead, type Turn, type View, type ViewMemory } from "./memory.ts";
import { covers, isReady, isRequested } from "./readiness.ts";

const TIERS = { ordinary: 0, test: 1, thanks: 2, queued: 3, top: 4 } as const;

interface Rank {
  readonly tier: number;
  /** The order within the tier. */
  readonly value: number;
}

export interface RankedView extends View {
  readonly rank: Rank;
}

/** Returns a positive number if `view` ranks above `other`, and zero if their ranks are equal. */
export const compareRanks = ({ rank }: RankedView, other: RankedView): number => rank.tier - other.rank.tier || rank.value - other.rank.value;

/** Whether only the view's priority gives it its rank. */
export const isOrdinary = ({ rank }: RankedView): boolean => rank.tier === TIERS.ordinary;

const isRequestedDelivery = (view: ViewFacts): boolean => isRequested(view) && view.source === "delivery";

const turnOf = (view: ViewMemory | undefined): number => view?.turn?.number ?? 0;

function causeOfTurn(view: ViewFacts, facts: Facts): Turn["cause"] | undefined {
  if (isRequestedDelivery(view)) return `request ${view.repeatedRequests}`;
  if (view.source === "request_result") return "result";
  if (!view.isUrgent) return undefined;
  if (view.wasSeen) return "appearance";
  return isReady(view, facts) ? "arrival" : undefined;
}

/** Gives the next turns to the views that have a new cause for one. */
export function takeTurns(facts: Facts, memory: Map<ViewId, ViewMemory>): void {
  const { views } = facts;
  const latestAmong = (some: readonly ViewFacts[]): number => Math.max(0, ...some.map(({ id }) => turnOf(memory.get(id))));
  const requestsLast = [...views].sort((one, other) => (one.requestOrder ?? -1) - (other.requestOrder ?? -1));
  for (const view of requestsLast) {
    const before = memory.get(view.id);
    const cause = causeOfTurn(view, facts);
    if (cause === before?.turn?.cause) continue;
    // The toast about a failed request follows the requested views, but must not hide a prompt that came after them.
    const number = cause === "result" ? latestAmong(views.filter(isRequestedDelivery)) + 0.5 : latestAmong(views) + 1;
    memory.set(view.id, { ...before, turn: cause && { number, cause } });
  }
}

const isUnseenUrgent = (view: View): boolean => view.turn?.cause === "arrival";

/** Returns the unseen urgent view that may go first, if any. */
function findEligible(views: readonly View[], facts: Facts): View | undefined {
  const present = views.filter((view) => isReady(view, facts));
  const requests = present.filter((view) => isRequestedDelivery(view) && view.kind !== "checklist");
  const unanswered = present.filter((view) => view.isUrgent && !isUnseenUrgent(view) && !view.isFinished && !isSettledAndRead(view));
  // A prompt that the user has put aside with a request does not hold back what arrives after that request.
  const wasPutAside = (prompt: View, next: View): boolean =>
    requests.some((request) => covers(prompt, request, facts) && turnOf(prompt) < turnOf(request) && turnOf(request) < turnOf(next));
  return present.find((view) => isUnseenUrgent(view) && unanswered.every((prompt) => wasPutAside(prompt, view)));
}

/** Returns the views with their ranks, the highest first. Views of equal rank stay in offer order. */
export function rankViews(views: readonly View[], facts: Facts): RankedView[] {
  const eligible = findEligible(views, facts);
  const latestTurn = Math.max(0, ...views.map(turnOf));

  const rankOf = (view: View, index: number): Rank => {
    // On a phone, a thank-you message stays until the user closes it, or needs the screen for something else.
    if (view.isFinished && facts.layout === "single") return { tier: TIERS.thanks, value: 0 };
    if (view === eligible) return { tier: TIERS.top, value: latestTurn + 1 };
    if (isUnseenUrgent(view)) return { tier: TIERS.queued, value: 0 };
    if (view.turn) return { tier: TIERS.top, value: view.turn.number };
    if (view.isTest) return { tier: TIERS.test, value: index };
    return { tier: TIERS.ordinary, value: view.priority };
  };

  return views.map((view, index) => ({ ...view, rank: rankOf(view, index) })).sort((one, other) => compareRanks(other, one));
}
