// The login link that a new node prints on its terminal. Its secret is in the fragment, which reaches no server log.

import { api, NODE_URL } from "./client";
import { hasStatus } from "./errors";
import { subscribeToSession } from "./session";

const FRAGMENT = /^#login=(\w+)$/;
const USED = "This login link was already used or has expired. Restart the node for a new one, or use an API key.";

let failure: Error | null = null;

/** Returns why this page's link failed, until the next login. */
export const loginLinkError = (): Error | null => failure;

/** Exchanges the link in the page's URL, if any, for a session cookie. Call it once, before the first render. */
export async function redeemLoginLink(): Promise<void> {
  // Pasting a link into an open console changes only the fragment.
  addEventListener("hashchange", () => FRAGMENT.test(location.hash) && location.reload());
  const secret = FRAGMENT.exec(location.hash)?.[1];
  if (!secret) return;
  history.replaceState(null, "", "#");
  try {
    const headers = { authorization: `Bearer ${secret}` };
    await api.POST("/session", { headers, params: { query: { console_url: NODE_URL.href } } });
  } catch (error) {
    failure = hasStatus(error, 401) ? new Error(USED) : (error as Error);
    subscribeToSession(() => {
      failure = null;
    });
  }
}
