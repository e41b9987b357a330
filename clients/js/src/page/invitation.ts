/**
 * How a visit connects: with a personal link's token, or as a visitor.
 */
import type { Options, TokenReason } from "../types.ts";
import type { Address } from "./address.ts";
import { type Admission, createAdmission } from "./admission.ts";
import { openTabStore, type TabStore } from "./tab-store.ts";

export interface Invitation {
  readonly campaign: string;
  readonly store: TabStore;
  readonly admission: Admission;
  /** The client's options for the URL and the token. */
  readonly access: Options;
  readonly isPublic: boolean;
}

const VISITOR_KEY = "visitor";

/** `url` is the node's. */
export function createInvitation(url: string, campaign: string, address: Address): Invitation {
  const admission = createAdmission(url);
  const store = openTabStore(campaign);
  const getToken = (reason: TokenReason): Promise<string | null> => visitorToken(url, admission, store, reason);
  const access = "token" in address ? { url, token: address.token } : { url, getToken };
  return { campaign, store, admission, access, isPublic: !("token" in address) };
}

/** Returns null if the server accepts no visitors. The client retries after any other failure. */
async function visitorToken(url: string, admission: Admission, store: TabStore, reason: TokenReason): Promise<string | null> {
  const stored = store.getItem(VISITOR_KEY);
  if (stored && reason !== "refused") return stored;
  const response = await admission.fetch(`${url}/v1/visitors`, { method: "POST", credentials: "omit" });
  if (response.status === 403 || response.status === 404) return null;
  if (!response.ok) throw new Error(`POST /v1/visitors returned ${response.status}`);
  const { token } = (await response.json()) as { token: string };
  store.setItem(VISITOR_KEY, token);
  return token;
}
