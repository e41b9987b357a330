// Turns the address of the author's page into a stop's `where` pattern.

const SEGMENT = /(?<=\/)[^/#]+/g;

/** A number with an optional slug, a key such as `WEB-12`, or a long token with a digit. */
const RECORD_ID = /^(\d+(-.*)?|[A-Z]+-\d+|(?=.*\d)(\w{12,}|[\da-fA-F-]{36}))$/;

/** A title of three or more words. */
const SLUG = /^[^-]+(-[^-]+){2,}$/;

/** The name of a document, and not of a page of the app. */
const FILE_NAME = /\.(?!(html?|php|aspx?|jsp|cgi|do)$)[a-z]\w{0,4}$/i;

export const segmentsOf = (page: string): string[] => page.match(SEGMENT) ?? [];

/** Estimates for each segment of the page whether it differs between users. */
export function guessVarying(page: string, user: string, records: readonly unknown[]): boolean[] {
  const ids = [user, encodeURIComponent(user), user.replace(/@.*/, "")].map((id) => id.toLowerCase());
  const isUser = (segment: string): boolean => ids.includes(segment.toLowerCase().replace(/^[@~]/, ""));
  return segmentsOf(page).map((segment, index, segments) => {
    const previous = segments[index - 1];
    // A user's name is followed by a record's name, and a record's ID by its title or by an action such as `edit`.
    const follows = previous !== undefined && (isUser(previous) || (RECORD_ID.test(previous) && SLUG.test(segment)));
    return (
      follows || isUser(segment) || RECORD_ID.test(segment) || FILE_NAME.test(segment) || records.includes(segment)
    );
  });
}

export function patternOf(page: string, varying: readonly boolean[]): string {
  let index = 0;
  return page.replace(SEGMENT, (segment) => (varying[index++] ? "*" : segment));
}
