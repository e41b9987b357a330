/**
 * Loads the survey's first screen. This is the only request before the click, and it changes nothing.
 */
import type { Survey } from "../ui/payload.ts";
import type { Address } from "./address.ts";
import { isBusyResponse } from "./admission.ts";
import type { Phrase } from "./phrases.ts";

export interface Preview {
  readonly campaign: string;
  /** It has only the first question, or none if the campaign has variants. */
  readonly survey: Survey;
}

const TIMEOUT_MS = 10_000;
const RETRY_FIRST_MS = 500;
const RETRY_MAX_MS = 15_000;

/** The error codes that no retry changes. Any other error may come from a proxy, or from a node of an older version. */
const DEAD_LINKS: Readonly<Record<string, Phrase>> = { token_expired: "expired", unauthorized: "invalid", campaign_ended: "unavailable" };

/** Returns the preview, or the reason why the link is dead. It retries until then, and calls `onWait` after each failure. */
export async function loadPreview(url: string, address: Address, onWait: (status: "offline" | "busy") => void): Promise<Preview | Phrase> {
  const query = "campaign" in address ? `?campaign=${encodeURIComponent(address.campaign)}` : "";
  const headers: HeadersInit = "token" in address ? { authorization: `Bearer ${address.token}` } : {};
  for (let waitMs = RETRY_FIRST_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
    const response = await fetch(`${url}/s/api/preview${query}`, { headers, signal: AbortSignal.timeout?.(TIMEOUT_MS) }).catch(() => undefined);
    const body = (await response?.json().catch(() => undefined)) as (Preview & { code?: string }) | undefined;
    const result = response?.ok && body?.survey ? body : DEAD_LINKS[body?.code ?? ""];
    if (result) return result;
    onWait(response && isBusyResponse(response) ? "busy" : "offline");
    await new Promise((resolve) => setTimeout(resolve, waitMs * (1 + Math.random())));
  }
}
