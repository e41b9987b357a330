/**
 * Derives a tour's stops from the author's walk.
 *
 * For each pick, it follows the walk backwards and keeps only the clicks that another user needs too: those that
 * revealed the element, and those that opened a page that Next cannot open. If the first of them was on the previous
 * pick, that stop advances on a click. Each other one becomes a stop.
 *
 * For example, Ann picks the search field on `/jobs`, sorts the list, opens her job `sales`, opens its menu and picks
 * Export. The stops are the search field, the link in each row, the menu's button, and Export.
 */
import { patternOf } from "./addresses.ts";
import type { Action, Click, Pick, Target, Visit, Walk } from "./walk.ts";

export interface DerivedStop extends Target {
  readonly where: string;
  readonly advance?: "click";
  /** Whether the author only clicked the element, without picking it. */
  readonly isAdded?: true;
}

/** The way from one pick to the next. */
interface Leg {
  readonly pick: Pick;
  /** The page of the previous pick. */
  readonly startPage: string | undefined;
  canOpen(page: string): boolean;
}

const findClick = ({ pick }: Leg, id: number | undefined): Click | undefined =>
  pick.steps.find((step): step is Click => step.kind === "click" && step.id === id);

/** Returns the clicks that revealed an element on its page, in their order. */
function openersOf(leg: Leg, action: Action): Click[] {
  const opener = findClick(leg, action.revealedBy);
  return opener?.element ? [...openersOf(leg, opener), opener] : [];
}

/** Returns the visit that a user has to repeat in order to reach an action. It leaves out detours. */
function arrivalFor(leg: Leg, action: Click | Pick): Visit | undefined {
  const { steps } = leg.pick;
  const earlier = "id" in action ? steps.slice(0, steps.indexOf(action)) : steps;
  const visits = earlier.filter((step): step is Visit => step.kind === "visit" && step.page === action.page);
  const latest = visits[visits.length - 1];
  // A link such as `?tab=members` loads the same page with other content.
  const isOtherContent = latest?.hasQuery && findClick(leg, latest.openedBy)?.page === action.page;
  if (isOtherContent) return latest;
  return action.page === leg.startPage ? undefined : visits[0];
}

/** Returns the clicks that a user needs in order to reach an action, in their order. */
function routeTo(leg: Leg, action: Click | Pick): Click[] {
  const openers = openersOf(leg, action);
  const arrival = arrivalFor(leg, action);
  const link = findClick(leg, arrival?.openedBy);
  if (!link?.element) return openers;

  const [firstClick = link] = openersOf(leg, link);
  const canSkip = leg.canOpen(action.page) && !arrival?.hasQuery && !firstClick.isOnPreviousPick;
  return canSkip ? openers : [...routeTo(leg, link), link, ...openers];
}

export function deriveStops(walk: Walk): DerivedStop[] {
  const canOpen = (page: string): boolean => !patternOf(page, walk).includes("*");
  const stops: DerivedStop[] = [];
  for (const [index, pick] of walk.picks.entries()) {
    const route = routeTo({ pick, startPage: walk.picks[index - 1]?.page, canOpen }, pick);
    for (const click of route) {
      if (click === route[0] && click.isOnPreviousPick) {
        stops.push({ ...(stops.pop() as DerivedStop), advance: "click" });
      } else if (click.element) {
        stops.push({ ...click.element, where: patternOf(click.page, walk), advance: "click", isAdded: true });
      }
    }
    stops.push({ ...pick.element, where: patternOf(pick.page, walk) });
  }
  return stops;
}
