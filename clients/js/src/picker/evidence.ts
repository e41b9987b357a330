/**
 * Reads what the current page shows about the walk's addresses, for the rules in `addresses.ts`.
 */
import { findAll, isRendered } from "../ui/host-page/target.ts";
import { areSiblingRecords, isBelow, sectionOf } from "./addresses.ts";
import { type Author, segmentsOf } from "./author.ts";
import { findAppLinks, pathOf } from "./elements.ts";
import { describe } from "./selector.ts";
import type { SeenLink } from "./walk.ts";

/** The items of a menu have a common ancestor within this many levels. */
const MENU_DEPTH_MAX = 4;

/** A page may link to one address in every row of a long table. */
const LINKS_PER_ADDRESS_MAX = 3;

/** Icon fonts draw words such as `settings` as icons. */
const ICONS = "i,[aria-hidden=true],[class*=icon i],[class*=symbol i]";

interface AppLink {
  readonly element: HTMLAnchorElement;
  readonly segments: readonly string[];
}

/** Returns the links to other addresses that are closest to a link. */
function neighboursOf(link: AppLink, links: readonly AppLink[]): AppLink[] {
  const others = links.filter(({ segments }) => segments.join("/") !== link.segments.join("/"));
  let ancestor = link.element.parentElement;
  for (let depth = 0; ancestor && depth < MENU_DEPTH_MAX; depth++) {
    const neighbours = others.filter(({ element }) => ancestor?.contains(element));
    if (neighbours.length > 0) return neighbours;
    ancestor = ancestor.parentElement;
  }
  return [];
}

function placeOf(link: AppLink, links: readonly AppLink[], author: Author): SeenLink["place"] {
  const neighbours = neighboursOf(link, links);
  const isAmongRecords = neighbours.some(({ segments }) => areSiblingRecords(link.segments, segments));
  if (isAmongRecords || link.element.closest("td,[role$=cell]") || describe(link.element, author).isEachRow) return "list";

  // Tabs and breadcrumbs lead only to their own record, and above it.
  const section = sectionOf(link.segments);
  const leadsElsewhere = ({ segments }: AppLink): boolean => !isBelow(segments, section) && !isBelow(section, segments);
  // The items of a menu have the same markup, unlike a record's name and the links around it.
  const isSimilar = ({ element }: AppLink): boolean => element.parentElement?.localName === link.element.parentElement?.localName;
  return neighbours.some((one) => leadsElsewhere(one) && isSimilar(one)) ? "menu" : "content";
}

/** Returns the page's visible links that lead to one of `pages`, or above one. */
export function findLinksTo(pages: readonly string[], on: string, author: Author): SeenLink[] {
  const links = findAppLinks()
    .filter((element) => !element.search && !element.hash.includes("?") && isRendered(element))
    .map((element) => ({ element, segments: segmentsOf(pathOf(element)) }));
  const addresses = pages.map(segmentsOf);
  const seen: SeenLink[] = [];
  for (const link of links) {
    const to = pathOf(link.element);
    // A skip link leads to the current page, whichever that is.
    const isFragment = /^#(?!!?\/)|^$/.test(link.element.getAttribute("href") ?? "");
    if (isFragment || link.segments.length === 0 || !addresses.some((address) => isBelow(address, link.segments))) continue;
    if (seen.filter((one) => one.to === to).length < LINKS_PER_ADDRESS_MAX) seen.push({ to, on, place: placeOf(link, links, author) });
  }
  return seen;
}

/** Returns the segments that the page displays as a name. An app capitalises its own words, but not its users' names. */
export function findNamesIn(pages: readonly string[], { userIds, records }: Author): string[] {
  const segments = new Set(pages.flatMap(segmentsOf));
  const displayed = findAll("body *")
    .filter((element) => element.childElementCount === 0 && segments.has(element.textContent.trim()) && !element.closest(ICONS))
    .map((element) => element.textContent.trim());
  const isUser = (segment: string): boolean => userIds.some((id) => id.toLowerCase() === segment.toLowerCase());
  return [...segments].filter((segment) => isUser(segment) || records.includes(segment) || displayed.includes(segment));
}
