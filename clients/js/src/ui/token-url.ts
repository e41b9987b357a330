/**
 * Fetches a token from the script tag's `data-token-url`.
 */
import { isToken } from "../token.ts";

/**
 * Whether a rejection comes from the app. Portals, proxies and bot checks respond with a page, or with 403 and a line
 * of text. Mistaking those for a sign-out would discard the user's input, so an unclear response is retried.
 */
const isSignOut = ({ status }: Response, text: string): boolean =>
  /^(\{|null$|$)/.test(text) ? status === 401 || status === 403 : status === 401 && !/<[!a-z]/i.test(text);

/** Returns the token, or an empty string if no user is signed in. The body is the token, or JSON with a `token`. */
export async function tokenFrom(address: string): Promise<string> {
  const response = await fetch(address, { credentials: "same-origin", cache: "no-store" });
  const text = (await response.text()).trim();
  if (isSignOut(response, text)) return "";
  let token: unknown = text;
  if (/^[{"n]/.test(text)) {
    const body = JSON.parse(text) as { token?: unknown } | string | null;
    token = body && typeof body === "object" ? body.token : body;
  }
  if (response.ok && (token === null || token === "")) return "";
  // Some servers respond to every URL with a page.
  if (response.ok && typeof token === "string" && isToken(token)) return token;
  throw new Error(`${address} returned ${response.status} without a token`);
}
