/**
 * Recognises the author's own data on a page, which other users do not have: the user ID, and the names and IDs of
 * workspaces and records.
 */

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
  readonly ids: readonly string[];
  /** The names of workspaces and records that the page displays. */
  readonly records: readonly string[];
  /** Words that may be the author's data. A selector avoids them, but the stop's page keeps them by default. */
  readonly suspects: readonly string[];
  /** The segments of the current page's path. */
  readonly segments: readonly string[];
}

/** Fewer links than this do not show that their first segment is a workspace. */
const SCOPE_LINKS_MIN = 3;

/** The share of the navigation that is inside the user's workspace at least. */
const WORKSPACE_SHARE_MIN = 0.8;

/** First segments that name an app, its part or its language, and not a workspace. */
const BASE_PATH = /^(admin|api|apps?|backend|cms|console|dashboard|docs|index\..*|lab|manage|portal|settings|web|wp-admin|v\d+|[a-z]{1,2}(-[a-z]{2})?)$/i;

/** An email address, a file name, or a bare number. */
const PERSONAL_TEXT = /\w@\w|\w\.[a-z]{2,5}$|^[\d.,]+$/;

export const segmentsOf = (path: string): string[] => path.match(/[^/#!]+/g) ?? [];

export const isBasePath = (segment: string): boolean => BASE_PATH.test(segment);

export const isRecordId = (segment: string): boolean => /^\d+(-|$)|\d{3}|^(?=.*\d)[\w-]{12,}$/.test(segment);

function wordsOf(text: string): string {
  const words = text.split(/[^\p{L}\p{N}]+|(?<=\p{Ll})(?=\p{Lu})/u).filter(Boolean);
  return ` ${words.join(" ") || text} `;
}

const hasWords = (text: string, name: string): boolean => wordsOf(text).includes(wordsOf(name));

/** Whether a text has a name as whole words in any case, so `userAnn` mentions `ann` and `banner` does not. */
const mentions = (text: string, name: string): boolean =>
  wordsOf(text).toLowerCase().includes(wordsOf(name).toLowerCase());

/** Returns the first segment of most links, such as `acme` in `/acme/projects` and `/acme/billing`. */
function findScope(links: readonly Link[]): string[] {
  const firsts = links.map(({ path }) => segmentsOf(path)).flatMap(([first, second]) => (first && second ? first : []));
  const needed = Math.max(SCOPE_LINKS_MIN, links.length / 2);
  return [...new Set(firsts)].filter((first) => firsts.filter((other) => other === first).length >= needed);
}

/** Whether nearly all of the paths start with `prefix`. Each is given as its segments. */
export function isMostlyBelow(prefix: readonly string[], paths: readonly string[][]): boolean {
  const below = paths.filter((path) => prefix.every((segment, index) => segment === path[index]));
  return below.length >= Math.max(SCOPE_LINKS_MIN, paths.length * WORKSPACE_SHARE_MIN);
}

/** Returns the current path's first segment if nearly all of the navigation is below it, and it is no usual base path. */
function findWorkspace([first]: readonly string[], links: readonly Link[]): string[] {
  const navigation = links.filter(({ place }) => place === "navigation");
  const paths = [...new Set((navigation.length > 0 ? navigation : links).map(({ path }) => path))].map(segmentsOf);
  const below = paths.filter(([own]) => own === first);
  const sections = new Set(below.flatMap(([, second]) => (second && !isRecordId(second) ? second : [])));
  return first && sections.size >= 2 && isMostlyBelow([first], paths) && !isBasePath(first) ? [first] : [];
}

export function recogniseAuthor({ user, path, links }: Page): Author {
  const ids = user ? [user, user.replace(/(?<=.)@.*/, "")] : [];
  const segments = segmentsOf(path);
  const isId = (segment = ""): boolean => ids.some((id) => id.toLowerCase() === segment.toLowerCase());

  const recordsOf = ({ path, text, place }: Link): string[] => {
    const parts = segmentsOf(path);
    const [last, previous] = [...parts].reverse();
    const fullName = /^[\w.-]+\/[\w.-]+/.exec(text)?.[0];
    if (fullName && path.includes(fullName)) return segmentsOf(fullName);
    // An app usually capitalises its own words, but displays a record's name as it is in the address.
    if (text === last && (place !== "navigation" || segments.includes(last) || isId(previous))) return [last];
    return text && (place === "row" || (place === "breadcrumb" && parts.some(isRecordId))) ? [text] : [];
  };

  const records = [...new Set([...links.flatMap(recordsOf), ...findWorkspace(segments, links)])];
  const ownSegments = segments.filter((segment, index) => isRecordId(segment) || isId(segments[index - 1]));
  return { ids, records, segments, suspects: [...ownSegments, ...findScope(links)] };
}

/** Whether an ID, a class or an attribute's value may differ for other users. */
export const isPersonalName = (value: string, { ids, records, suspects }: Author): boolean =>
  [...ids, ...records, ...suspects].some((name) => mentions(value, name));

/**
 * Whether the value of a marker, such as `data-testid`, may differ for other users. Developers often name a marker after
 * its section, as in `jobs-search` on `/jobs`, so a suspect does not count. `data-tour` is meant for all users' tours,
 * so it may even contain a part of the address that looks like a workspace.
 */
export function isPersonalMarker(name: string, value: string, { ids, records, segments }: Author): boolean {
  const counted = name.startsWith("data-tour") ? records.filter((record) => !segments.includes(record)) : records;
  return [...ids, ...counted, ...segments.filter(isRecordId)].some((own) => mentions(value, own));
}

/**
 * Whether a name is part of the current address, and so may be a record's. If the element's label repeats the name, the
 * label would be no safer.
 */
export const isInherited = (name: string, label: string, { segments }: Author): boolean =>
  segments.some((segment) => `${name}.`.startsWith(`${segment}.`)) && !mentions(label, name);

/** Only the user ID counts in any case, so that a project `reports` does not rule out the menu item "Reports". */
export const isPersonalText = (text: string, { ids, records, suspects }: Author): boolean =>
  PERSONAL_TEXT.test(text) ||
  ids.some((id) => mentions(text, id)) ||
  [...records, ...suspects].some((name) => hasWords(text, name));
