/**
 * Loads the survey's first screen. The page requests nothing else before the click, and this changes nothing.
 */
import type { Survey } from "../ui/content/payload.ts";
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

/** The error codes that no retry changes. Any other error may come from a proxy. */
const DEAD_LINKS: Readonly<Record<string, Phrase>> = { token_expired: "expired", unauthorized: "invalid", campaign_ended: "unavailable" };

interface Attempt {
  readonly response: Response | undefined;
  /** Undefined if a retry may succeed. */
  readonly result: Preview | Phrase | undefined;
}

async function send(url: string, init?: RequestInit): Promise<Attempt> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout?.(TIMEOUT_MS) }).catch(() => undefined);
  const body = (await response?.json().catch(() => undefined)) as (Preview & { code?: string }) | undefined;
  return { response, result: response?.ok && body?.survey ? body : DEAD_LINKS[body?.code ?? ""] };
}

/** Returns the preview, or the reason why the link is dead. It retries until then, and calls `onWait` after each failure. */
export async function loadPreview(url: string, address: Address, onWait: (status: "offline" | "busy") => void): Promise<Preview | Phrase> {
  const endpoint = `${url}/s/api/preview`;

  const previewLink = async (token: string): Promise<Attempt> => {
    // Some CDNs remove `Authorization` from a GET.
    const posted = await send(endpoint, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ token }) });
    if (posted.result || !posted.response || isBusyResponse(posted.response)) return posted;
    // A proxy may accept only GET.
    return send(endpoint, { headers: { authorization: `Bearer ${token}` } });
  };

  for (let waitMs = RETRY_FIRST_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
    const { response, result } = await ("token" in address ? previewLink(address.token) : send(`${endpoint}?campaign=${encodeURIComponent(address.campaign)}`));
    if (result) return result;
    onWait(response && isBusyResponse(response) ? "busy" : "offline");
    await new Promise((resolve) => setTimeout(resolve, waitMs * (1 + Math.random())));
  }
}
