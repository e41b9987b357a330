/**
 * The HTTP calls that a page makes for a visitor outside its connection.
 */
import { inTime } from "../platform/deadline.ts";
import type { Found } from "../platform/environment.ts";
import { BATCH_MAX, EVENTS_KEY, trackMessageOf } from "../device/event-queue.ts";
import type { QueuedEvent, Word } from "../protocol/hub.ts";
import { type Answer, fitting, KEPT, messageOf } from "../protocol/outbox.ts";
import { DEVICE_KEY } from "../device/session.ts";
import { parseList } from "../storage/storage.ts";
import { claimsOf, isToken } from "../protocol/token.ts";
import type { Environment, Options } from "../types.ts";
import type { VisitorStore } from "./visitor-store.ts";
import { addressOf } from "../connection/websocket.ts";
import { type ClientMessage, type ConfirmMessage, sizeOf } from "../protocol/wire.ts";

const TIMEOUT_MS = 10_000;
/** The wait after a 429 without `Retry-After`. */
const LIMITED_MS = 60_000;

export interface VisitorApi {
  /** Returns whether a campaign for visitors is running. */
  isActive(): Promise<boolean>;
  /** Returns a new visitor's token, or undefined if visitors are disabled. */
  createVisitor(): Promise<string | undefined>;
  /** Posts the stored acks, dismissals and events of a visitor. Returns false if any must be posted again later. */
  sendUnconfirmed(token: string): Promise<boolean>;
}

export function createVisitorApi({ url, device }: Options, environment: Found, store: VisitorStore, onConfirm: (confirm: ConfirmMessage) => void): VisitorApi {
  const { fetch, now } = environment;
  const urls = [url].flat() as string[];
  let failures = 0;
  let limitedUntil = 0;
  let limitDetail = "";

  /** After a failure, the next call goes to the next URL. */
  const call = async (path: string, init?: RequestInit): Promise<Response> => {
    const address = addressOf(urls[failures % urls.length] as string, "http", path);
    try {
      const response = await inTime(environment, TIMEOUT_MS, (fetch as Environment["fetch"])(address, init));
      if (response.status >= 500) throw response.status;
      return response;
    } catch (cause) {
      failures++;
      throw new Error(`cannot reach ${address} (${cause}); hint: check the URL and the node's http.allowed_origins`);
    }
  };

  const unexpected = ({ status }: Response): Error => new Error(`/v1/visitors returned ${status}`);

  /** Posts as much of a stored list as fits in a request, and empties the list if all of it has a final response. */
  const sendList = async (key: string, identity: object, messages: readonly ClientMessage[]): Promise<boolean> => {
    if (!messages.length) return true;
    const batch = fitting(messages.slice(0, BATCH_MAX), sizeOf(JSON.stringify(identity)), (message) => message);
    const response = await call("messages", { method: "POST", body: JSON.stringify({ ...identity, messages: batch }) });
    const answers = response.ok ? ((await response.json()) as Answer[]) : [];
    for (const answer of answers) if (answer.type === "confirm") onConfirm(answer);
    // A rejected token will never be accepted, so there is no point in keeping its messages.
    if (response.status !== 401 && (!response.ok || answers.some((answer) => answer.type === "error" && answer.retry))) return false;
    if (batch.length < messages.length) return sendList(key, identity, messages.slice(batch.length || 1));
    store.write(key);
    return true;
  };

  return {
    async isActive() {
      const response = await call("visitors");
      if (!response.ok) throw unexpected(response);
      return ((await response.json()) as { active?: unknown }).active === true;
    },
    async createVisitor() {
      if (now() >= limitedUntil) {
        const response = await call("visitors", { method: "POST" });
        if (response.status === 404) return undefined;
        if (response.status !== 429) {
          const { token = "" } = (response.ok ? await response.json() : {}) as { token?: string };
          if (isToken(token)) return token;
          throw unexpected(response);
        }
        limitedUntil = now() + (Number(response.headers.get("retry-after")) * 1000 || LIMITED_MS);
        // A proxy's 429 may have any body.
        const problem = (await response.json().catch(() => null)) as { detail?: string } | null;
        limitDetail = problem?.detail ?? "too many requests";
      }
      throw new Error(`/v1/visitors returned 429: ${limitDetail}`);
    },
    async sendUnconfirmed(token) {
      const identity = { token, device: device ?? store.read(DEVICE_KEY) };
      const owner = `${claimsOf(token).sub}\n${identity.device}`;
      const words = (parseList(store.read(KEPT + owner)) as Word[]).map(messageOf);
      const events = (parseList(store.read(EVENTS_KEY + owner)) as QueuedEvent[]).map((event) => trackMessageOf(event, now()));
      try {
        return (await sendList(KEPT + owner, identity, words)) && (await sendList(EVENTS_KEY + owner, identity, events));
      } catch {
        return false;
      }
    },
  };
}
