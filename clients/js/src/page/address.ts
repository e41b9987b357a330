/**
 * Reads the page's address: a personal link, `/s#<token>`, or a public survey, `/s/<campaign>`. Mail tools append
 * parameters anywhere, and link protectors encode `#` and `?`, so the token and the answer are found by their form.
 */

export type Address = ({ readonly token: string } | { readonly campaign: string }) & {
  /** The rating or the choice's ID that the user clicked in an email. */
  readonly answer: string | undefined;
};

/** The short form, and the JWT of 0.4.0. Each has a fixed header and a signature of a fixed length. */
const TOKEN = /eyJ2IjoyfQ\.[\w-]+\.[\w-]{22}|eyJ0eXAiOiJlbmdhZ2UtbGluaytqd3Qi[\w-]*\.[\w-]+\.[\w-]{43}/;
/** The semicolon is the end of `&amp;`. */
const ANSWER = /[?&;]answer=(\w+)(?=$|[?&#\s])/;
/** Matches an ASCII character that was percent-encoded once or more. */
const ENCODED = /%(?:25)*([0-7][\da-f])/gi;

/** `rest` is the URL after `/s`. Returns undefined if it names no survey. */
export function readAddress(rest: string): Address | undefined {
  const decoded = rest.replace(ENCODED, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  const answer = ANSWER.exec(decoded)?.[1];
  const token = TOKEN.exec(decoded)?.[0];
  if (token) return { token, answer };
  const segment = /^\/(?!%23)([^/?#]+)\/?(?:[?#]|$)/.exec(rest)?.[1];
  try {
    return segment ? { campaign: decodeURIComponent(segment), answer } : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the usual form of an address, to follow `/s`. */
export function formatAddress(address: Address): string {
  const query = address.answer ? `?answer=${address.answer}` : "";
  return "token" in address ? `${query}#${address.token}` : `/${encodeURIComponent(address.campaign)}${query}`;
}
