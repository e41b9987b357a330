/**
 * Decides which page a tour's stop belongs to, and opens that page.
 */
import { followLink } from "../frame/dom.ts";
import { askRouter } from "../host-page/navigation.ts";
import type { Stop, Tour } from "../content/payload.ts";
import { barePath, belongs, isHashRoute } from "../content/where.ts";
import { showsIfMissing } from "./tour-rescue.ts";

/** A relative link such as `team.html` or `#/team` names only the end of its page's address. */
const patternOf = (href: string): string => (/^(\/|$|[a-z][\w+.-]*:)/i.test(href) ? href : href.replace(/^(\.\.?\/)*/, "*/"));

/** Whether a page is the one that a stop itself names. */
export const isOwnPage = ({ where, href }: Stop, path: string): boolean => {
  const page = where ?? (typeof href === "string" && patternOf(href));
  return typeof page === "string" && belongs(page.replace(`${location.protocol}//${location.host}`, ""), path);
};

/** Whether a stop may appear on a page. Without `where`, it may also use the pages of the tour and the previous stop. */
export const isStopOn = (tour: Tour, index: number, path: string): boolean => {
  const stop = tour.stops[index] as Stop;
  const isInherited = (): boolean => belongs(tour.where, path) || (index > 0 && isStopOn(tour, index - 1, path));
  return isOwnPage(stop, path) || (!stop.where && isInherited());
};

/**
 * Whether a stop may also appear wherever its target is, because Next cannot open its own page. The first stop's pages
 * decide where the tour starts, and a stop that is set to wait does so.
 */
export const mayLeaveOwnPage = (tour: Tour, index: number): boolean => {
  const { target, where, href } = tour.stops[index] as Stop;
  return index > 0 && !!target && !href && `${where}`.includes("*") && showsIfMissing(tour, index);
};

/** Goes from `path` to a stop's page. `prepare` is called first, unless the user is there or it has no address. */
export const openPage = (stop: Stop, path: string, prepare?: () => void): void => {
  const { href, where = "" } = stop;
  // The pattern of `../index.html` can also match the page that has the link.
  if (isOwnPage(stop, path) && (where || !/^\./.test(`${href}`))) return;
  // `where` is written like the result of the app's `path` option. It can be turned into a URL only if that result is
  // a hash route or the end of `location.pathname`. With any other router, the stop needs an `href`.
  const { pathname, hash } = location;
  const own = barePath(path);
  if (!href && !/^\/(?!\/)[^*]*$/.test(where)) return;
  prepare?.();
  if (href) followLink(href);
  else if (isHashRoute(path)) {
    if (!askRouter(where)) location.hash = (hash.startsWith("#!") ? "!" : "") + where;
  } else if (pathname.endsWith(own)) followLink(pathname.slice(0, pathname.length - own.length) + where);
};

/** Returns a stop with the page that it names, or else with the page of the nearest earlier stop or of the tour. */
export function withPage(tour: Tour, index: number): Stop {
  const named = tour.stops.slice(0, index + 1).filter(({ where, href }) => where ?? href);
  return named.pop() ?? ({ ...tour.stops[index], where: tour.where } as Stop);
}
