/**
 * Reads the page's URL: a personal link, `/s#<token>`, or a public survey, `/s/<campaign>`.
 */
import { type Claims, claimsOf, isToken } from "../token.ts";
import type { Options, TokenReason } from "../types.ts";
import { type Admission, createAdmission } from "./admission.ts";
import { openTabStore, type TabStore } from "./tab-store.ts";

export interface Invitation {
  readonly campaign: string;
  readonly store: TabStore;
  readonly admission: Admission;
  /** The client's options for the URL and the token. */
  readonly access: Options;
  /** Undefined on a public page. */
  readonly claims?: Claims;
}

const VISITOR_KEY = "visitor";

/** Returns undefined if the URL names no survey. `root` is the node's URL, and ends in a slash. */
export function readInvitation(root: URL): Invitation | undefined {
  const url = root.href.slice(0, -1);
  const admission = createAdmission(url);
  const id = location.pathname.slice(`${root.pathname}s/`.length);
  if (id) {
    const campaign = decode(id);
    const store = openTabStore(campaign);
    const getToken = (reason: TokenReason): Promise<string | null> => visitorToken(url, admission, store, reason);
    return { campaign, store, admission, access: { url, getToken } };
  }
  const token = location.hash.slice(1);
  const claims: Claims & { campaign?: unknown } = claimsOf(token);
  if (!isToken(token) || typeof claims.campaign !== "string") return undefined;
  return { campaign: claims.campaign, store: openTabStore(claims.campaign), admission, access: { url, token }, claims };
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    // The server reports that no such campaign exists.
    return segment;
  }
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
