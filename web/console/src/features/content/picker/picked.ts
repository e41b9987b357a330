export interface Picked {
  selector: string;
  /** A `where` pattern for the element's page. */
  pages: string | undefined;
}

/** The limit of `target` and `where` in the payload schema. */
const LENGTH_MAX = 500;

/** A path segment that is a number or a long token with a digit, and so probably differs between users. */
const RECORD_ID = /(?<=\/)(\d+|(?=[\w-]*\d)(\w{12,}|[\da-f-]{36}))(?=[/#]|$)/gi;

const isLine = (value: unknown): value is string =>
  typeof value === "string" && value.length <= LENGTH_MAX && /^\P{Cc}+$/u.test(value);

/** Validates the data of the picker's ack. Any client of the user can send anything in it. */
export function readPicked(data: unknown): Picked | undefined {
  const { selector, page }: Record<string, unknown> = Object(data);
  if (!isLine(selector)) return undefined;
  return { selector, pages: isLine(page) && page.startsWith("/") ? page.replace(RECORD_ID, "*") : undefined };
}
