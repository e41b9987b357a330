// Logs all tabs of the browser in and out.

import { api, bodyOf, NODE_URL } from "./client";
import { currentSession, expireSession, isLoggedIn, logIn, logInWithCookie, logOut, STORAGE_PREFIX } from "./session";

const WITH_COOKIE = { authorization: "Session" };
const OPTIONAL_REQUEST_TIMEOUT_MS = 6000;

// Clusters behind one proxy differ only in their path.
const logouts = new BroadcastChannel(`${STORAGE_PREFIX}logout-${NODE_URL.pathname}`);
logouts.onmessage = () => {
  if (isLoggedIn(currentSession())) expireSession();
};

/** Returns whether the browser now has a session cookie for `key`, whose name is `name`. */
async function exchangeKey(key: string, name: string): Promise<boolean> {
  const query = { console_url: NODE_URL.href };
  await api.POST("/session", { params: { query }, headers: { authorization: `Bearer ${key}` } });
  // A browser or proxy can drop the new cookie, and keep that of an earlier login.
  return (await bodyOf(api.GET("/v1/key", { headers: WITH_COOKIE }))).name === name;
}

/** Logs in with a valid key. If no cookie is available, as without HTTPS, the tab keeps the key. */
export async function logInBrowser(key: string, name: string): Promise<void> {
  const hasCookie = await exchangeKey(key, name).catch(() => false);
  // The login page may have found the cookie in the meantime.
  if (isLoggedIn(currentSession())) return;
  if (hasCookie) logInWithCookie();
  else logIn(key);
}

export async function logOutBrowser(): Promise<void> {
  if (currentSession().hasCookie) {
    await api.DELETE("/sso");
  } else {
    // Another tab may have a cookie. This tab must discard its key even if the node is unreachable.
    const signal = AbortSignal.timeout(OPTIONAL_REQUEST_TIMEOUT_MS);
    await api.DELETE("/sso", { headers: WITH_COOKIE, signal }).catch(() => undefined);
  }
  logOut();
  logouts.postMessage(null);
}
