/**
 * Recognises the author's own data on a page, so that a selector does not depend on it.
 *
 * The author picks an element while signed in as themselves, but the selector must work for every user. For example,
 * Ann picks a link on `/acme/projects/17`. `a[href="/acme/billing"]` and `#project-17` would match only for her. This
 * module collects three kinds of words from the address and the page's links:
 *
 * | Kind | Example | Evidence |
 * |---|---|---|
 * | User IDs | `ann@example.com`, `ann` | The client is signed in with it. |
 * | Records | `acme`, `Q3 budget` | A link displays it as a name, or nearly all of the navigation is below it. |
 * | Possible records | `17` | Only its form or its position in addresses suggests it. |
 *
 * The `isPersonal…` functions then test a part of a selector against those words.
 */
import { hasWords, mentions, NameIndex } from "./words.ts";

export interface Link {
  /** The path of a link within the app. */
  readonly path: string;
  readonly text: string;
  /** `row` is the link with which a table's row starts. */
  readonly place: "row" | "breadcrumb" | "navigation" | "content";
}

export interface Page {
  readonly user: string | undefined;
  readonly path: string;
  readonly links: readonly Link[];
}

export interface Author {
  /** The user ID, and the local part if it is an email address. */
  readonly userIds: readonly string[];
  /** The names of workspaces and records that the page displays. */
  readonly records: readonly string[];
  /** Words that may be the author's data. A selector avoids them. */
  readonly possibleRecords: readonly string[];
  /** The segments of the current page's path. */
  readonly segments: readonly string[];
  /** The user IDs, records and possible records together. */
  readonly personalNames: NameIndex;
}

/** Fewer links than this do not show that their first segment is a workspace. */
const WORKSPACE_LINKS_MIN = 3;

/** The share of the navigation that is inside the user's workspace at least. */
const WORKSPACE_SHARE_MIN = 0.8;

/** First segments that name an app, its part or its language, and not a workspace. */
const BASE_PATH = /^(admin|api|apps?|backend|cms|console|dashboard|docs|index\..*|lab|manage|portal|settings|web|wp-admin|v\d+|[a-z]{1,2}(-[a-z]{2})?)$/i;

/** An email address, a file name, or a bare number. */
const PERSONAL_TEXT = /\w@\w|\w\.[a-z]{2,5}$|^[\d.,]+$/;

/** `17` or `17-budget`, anything with three digits in a row, or a long token with a digit. */
const RECORD_ID = /^\d+(-|$)|\d{3}|^(?=.*\d)[\w-]{12,}$/;

/** An owner and a name at the start of a text, such as `acme/website`. */
const FULL_NAME = /^[\w.-]+\/[\w.-]+/;

export const segmentsOf = (path: string): string[] => path.match(/[^/#!]+/g) ?? [];

export const isBasePath = (segment: string): boolean => BASE_PATH.test(segment);

export const isRecordId = (segment: string): boolean => RECORD_ID.test(segment);

const isUserId = (segment: string | undefined, userIds: readonly string[]): boolean =>
  userIds.some((id) => id.toLowerCase() === segment?.toLowerCase());

/** Returns the first segments that half of the links share, such as `acme` in `/acme/projects` and `/acme/billing`. */
function findCommonFirstSegments(links: readonly Link[]): string[] {
  const counts = new Map<string, number>();
  for (const { path } of links) {
    const [first, second] = segmentsOf(path);
    if (first && second) counts.set(first, (counts.get(first) ?? 0) + 1);
  }
  const needed = Math.max(WORKSPACE_LINKS_MIN, links.length / 2);
  return [...counts].filter(([, count]) => count >= needed).map(([segment]) => segment);
}

/**
 * Whether the first segment of the page's path names a workspace. Nearly all of the navigation must be below it, in at
 * least two sections. So `acme` is one with `/acme/projects` and `/acme/billing`, but `jobs` is none with `/jobs/17`.
 */
function isWorkspace(segment: string, links: readonly Link[]): boolean {
  if (isBasePath(segment)) return false;
  const navigation = links.filter(({ place }) => place === "navigation");
  const evidence = navigation.length > 0 ? navigation : links;
  const paths = [...new Set(evidence.map(({ path }) => path))].map(segmentsOf);
  const sections = new Set<string>();
  for (const [first, second] of paths) {
    if (first === segment && second && !isRecordId(second)) sections.add(second);
  }
  const below = paths.filter(([first]) => first === segment);
  return sections.size >= 2 && below.length >= Math.max(WORKSPACE_LINKS_MIN, paths.length * WORKSPACE_SHARE_MIN);
}

/** Returns the names of the records that a link displays. */
function findRecordNames(link: Link, pageSegments: readonly string[], userIds: readonly string[]): string[] {
  const { path, text, place } = link;
  if (!text) return [];
  const fullName = FULL_NAME.exec(text)?.[0];
  if (fullName && path.includes(fullName)) return segmentsOf(fullName);

  const segments = segmentsOf(path);
  // An app usually capitalises its own words, but displays a record's name as it is in the address.
  const repeatsAddress = text === segments[segments.length - 1];
  switch (place) {
    case "row":
      return [text];
    case "breadcrumb":
      return repeatsAddress || segments.some(isRecordId) ? [text] : [];
    case "content":
      return repeatsAddress ? [text] : [];
    case "navigation": {
      // A menu in lower case repeats its addresses too, so its link must also lead to this page or below the user.
      const isOwn = pageSegments.includes(text) || isUserId(segments[segments.length - 2], userIds);
      return repeatsAddress && isOwn ? [text] : [];
    }
  }
}

export function recogniseAuthor({ user, path, links }: Page): Author {
  const userIds = user ? [user, user.replace(/(?<=.)@.*/, "")] : [];
  const segments = segmentsOf(path);

  const records = new Set(links.flatMap((link) => findRecordNames(link, segments, userIds)));
  const [first] = segments;
  if (first && isWorkspace(first, links)) records.add(first);

  // In `/ann/website/issues/17`, these are `website` and `17`.
  const ownSegments = segments.filter((segment, index) => isRecordId(segment) || isUserId(segments[index - 1], userIds));
  const possibleRecords = [...ownSegments, ...findCommonFirstSegments(links)];
  const personalNames = new NameIndex([...userIds, ...records, ...possibleRecords]);
  return { userIds, records: [...records], possibleRecords, segments, personalNames };
}

/** Whether an ID, a class or an attribute's value may differ for other users. */
export const isPersonalName = (value: string, author: Author): boolean => author.personalNames.isMentionedIn(value);

/**
 * Whether the value of a marker, such as `data-testid`, may differ for other users. Developers often name a marker after
 * its section, as in `jobs-search` on `/jobs`, so a possible record does not count. `data-tour` is meant for all
 * users' tours, so it may even contain a part of the address that looks like a workspace.
 */
export function isPersonalMarker(name: string, value: string, { userIds, records, segments }: Author): boolean {
  const counted = name.startsWith("data-tour") ? records.filter((record) => !segments.includes(record)) : records;
  return [...userIds, ...counted, ...segments.filter(isRecordId)].some((own) => mentions(value, own));
}

/**
 * Whether a name is part of the current address, and so may be a record's. If the element's label repeats the name, the
 * label would be no safer.
 */
export const isInherited = (name: string, label: string, { segments }: Author): boolean =>
  segments.some((segment) => `${name}.`.startsWith(`${segment}.`)) && !mentions(label, name);

/** Only the user ID counts in any case, so that a project `reports` does not rule out the menu item "Reports". */
export const isPersonalText = (text: string, { userIds, records, possibleRecords }: Author): boolean =>
  PERSONAL_TEXT.test(text) ||
  userIds.some((id) => mentions(text, id)) ||
  [...records, ...possibleRecords].some((name) => hasWords(text, name));
