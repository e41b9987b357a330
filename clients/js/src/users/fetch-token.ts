/**
 * Fetches a token from the app's token route, for the script tag and for an app's own `getToken`.
 */
import { isToken } from "../protocol/token.ts";
import { complain } from "../platform/complain.ts";

/** Options that {@link fetchToken} passes to `fetch`. */
export interface FetchTokenOptions {
  /** Defaults to `"same-origin"`. Use `"include"` to send cookies to another origin. */
  credentials?: "include" | "omit" | "same-origin" | undefined;
  /** Request headers, such as `authorization`. */
  headers?: Record<string, string> | undefined;
}

/**
 * Whether a rejection comes from the app. Portals, proxies and bot checks respond with a page, or with 403 and a line
 * of text. Mistaking those for a sign-out would discard the user's input, so an unclear response is retried.
 */
const isSignOut = ({ status }: Response, text: string): boolean =>
  /^(\{|null$|$)/.test(text) ? status === 401 || status === 403 : status === 401 && !/<[!a-z]/i.test(text);

function parseToken(text: string): unknown {
  if (!/^[{"n]/.test(text)) return text;
  const body = JSON.parse(text) as { token?: unknown } | string | null;
  return body && typeof body === "object" ? body.token : body;
}

/**
 * Fetches a token for `getToken`. The response is the token, or JSON with a `token`. Resolves to `null` if no user is
 * signed in. Rejects on any other response, such as a captive portal's page, so that the client retries.
 */
export async function fetchToken(url: string, options: FetchTokenOptions = {}): Promise<string | null> {
  const { credentials, headers } = options;
  const response = await fetch(url, { credentials: credentials ?? "same-origin", headers, cache: "no-store" }).catch((cause) => {
    // A browser reports a redirect to another origin's sign-in page as a network error.
    throw new Error(`cannot fetch ${url} (${cause}); hint: check its CORS headers, and that it does not redirect to a sign-in page`);
  });
  const text = (await response.text()).trim();
  const token = isSignOut(response, text) ? null : response.ok && parseToken(text);
  if (typeof token === "string" && isToken(token)) return token;
  if (token === null || token === "") {
    if (response.type === "cors" && !credentials && !headers) {
      const hint = `serve it from this page's origin, or use fetchToken with credentials: "include"`;
      complain(`${url} reports no user, but it is on another origin and gets no cookies; hint: ${hint}`);
    }
    return null;
  }
  let message = `${url} returned ${response.status} without a token`;
  if (response.redirected) {
    message += " after a redirect; hint: if no user is signed in, return 401 instead of redirecting to a sign-in page";
    complain(message);
  }
  throw new Error(message);
}
