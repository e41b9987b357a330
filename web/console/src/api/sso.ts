// Single sign-on. The page to return to stays in this tab, so no URL can choose it.

import { queryOptions } from "@tanstack/react-query";
import { readStored, writeStored } from "@/lib/storage";
import { api, bodyOf, NODE_URL } from "./client";
import { STORAGE_PREFIX } from "./session";

const RETURN_NAME = `${STORAGE_PREFIX}return`;

export const ssoQuery = queryOptions({ queryKey: ["sso"], queryFn: () => bodyOf(api.GET("/sso")) });

/** Leaves the console for the identity provider's login page, which reuses its current account unless asked for another. */
export async function startSso(account: "current" | "other"): Promise<void> {
  const query = {
    redirect_uri: new URL("sso-callback", NODE_URL).href,
    other_account: account === "other" || undefined,
  };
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
