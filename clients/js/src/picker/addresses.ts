/**
 * Decides which parts of a page's address are the same for every user.
 *
 * Next sends every user to an address without a wildcard, so the author's record must never stay in one. A wildcard that
 * is too wide only costs a click. A part therefore stays only with evidence: the app links to it outside a list, and
 * outside the record's own page.
 *
 * | Page | Evidence | Pattern |
 * |---|---|---|
 * | `/jobs` | The sidebar links to it. | `/jobs` |
 * | `/jobs/sales` | A list and the record's own tabs link to it. | `/jobs/*` |
 * | `/settings/team` | The menu of the settings links to it. | `/settings/team` |
 */
import { segmentsOf } from "./author.ts";
import type { SeenLink, Walk } from "./walk.ts";

type Evidence = Omit<Walk, "picks">;

/** Folders whose children are an app's pages. Those of any other folder may be records. */
const FOLDER_OF_PAGES = /^(admin|app|console|preferences|settings|wp-admin|index\.\w+)$/;

/** An ID, a date or a handle. */
const PERSONAL_SEGMENT = /[\d@~]/;

export const isBelow = (address: readonly string[], prefix: readonly string[]): boolean =>
  prefix.every((segment, index) => segment === address[index]);

/** Returns the segments up to the one that names a part of the app: `/admin/jobs` of `/admin/jobs/sales`. */
export function sectionOf(segments: readonly string[]): readonly string[] {
  const index = segments.findIndex((segment) => !FOLDER_OF_PAGES.test(segment));
  return index < 0 ? segments : segments.slice(0, index + 1);
}

/** Whether two addresses differ in just one segment below their section, as `/jobs/sales` and `/jobs/stock` do. */
export function areSiblingRecords(one: readonly string[], other: readonly string[]): boolean {
  const differences = one.filter((segment, index) => segment !== other[index]);
  return one.length === other.length && differences.length === 1 && isBelow(other, sectionOf(one));
}

function isEvidence({ to, on, place }: SeenLink): boolean {
  const address = segmentsOf(to);
  const section = sectionOf(address);
  const isOnOwnPage = isBelow(segmentsOf(on), section);
  if (address.length === section.length) return place === "menu" || (place === "content" && !isOnOwnPage);
  // A single link to `/jobs/sales` may be a list with one row.
  return place === "menu" && !isOnOwnPage;
}

/** Returns how many of the first segments are the same for every user. */
function countSharedSegments(segments: readonly string[], { links, names }: Evidence): number {
  let count = 0;
  for (const [index, segment] of segments.entries()) {
    const prefix = segments.slice(0, index + 1);
    const linksThere = links.filter(({ to }) => segmentsOf(to).join("/") === prefix.join("/"));
    if (prefix.every((one) => FOLDER_OF_PAGES.test(one))) count = prefix.length;
    else if (PERSONAL_SEGMENT.test(segment) || names.includes(segment)) break;
    else if (linksThere.some(({ place }) => place === "list")) break;
    else if (linksThere.some(isEvidence)) count = prefix.length;
  }
  return count;
}

/** Returns a stop's `where` for a page. Next can open it if it has no `*`. */
export function patternOf(page: string, evidence: Evidence): string {
  const sharedCount = countSharedSegments(segmentsOf(page), evidence);
  let index = 0;
  return page.replace(/[^/#!]+/g, (segment) => (index++ < sharedCount ? segment : "*"));
}
