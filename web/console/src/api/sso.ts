// Single sign-on. The page to return to stays in this tab, so no URL can choose it.

import { readStored, writeStored } from "@/lib/storage";
import { api, bodyOf, NODE_URL } from "./client";
import { logOut, STORAGE_PREFIX } from "./session";

const RETURN_NAME = `${STORAGE_PREFIX}return`;

/** Leaves the console for the identity provider's login page. */
export async function startSso(): Promise<void> {
  const query = { redirect_uri: new URL("sso-callback", NODE_URL).href };
  const { url } = await bodyOf(api.POST("/sso", { params: { query } }));
  writeStored(RETURN_NAME, location.hash.slice(1));
  location.assign(url);
}

/** Returns the result that the node's callback put in the fragment, if any, and restores the previous fragment. */
export function takeSsoResult(): string | undefined {
  const result = /^#sso=(\w+)$/.exec(location.hash)?.[1];
  if (result) history.replaceState(null, "", `#${readStored(RETURN_NAME) ?? ""}`);
  return result;
}

export async function logOutOfSso(): Promise<void> {
  await api.DELETE("/sso");
  logOut();
}
