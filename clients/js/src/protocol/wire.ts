/**
 * The messages of the client protocol (CONTRACT §8), as they stand on the wire, and what their codes mean. Nothing is sent here.
 */
import type { DeliveryState, RequestResult, WithdrawReason } from "../types.ts";

/** What names a delivery. */
export interface Key {
  readonly id: string;
  readonly window: string;
}

/** A delivery with the payload that somebody has of it. */
export interface Revised extends Key {
  /** Of the payload: higher after each edit. Without one it is 0. */
  readonly revision?: number;
}

export interface OfferMessage extends Revised {
  readonly type: "offer";
  readonly scope: "user" | "device";
  readonly offer: number;
  readonly step: number;
  readonly steps: number;
  readonly settle_on: "shown" | "completed";
  readonly data: unknown;
  readonly payload: unknown;
  readonly priority: number;
  readonly expires_in_ms: number;
  /** No edit can postpone the end that `expires_in_ms` gives. */
  readonly fixed_lifetime?: boolean;
  /** The time from `at` until the `ttl` removes the view. */
  readonly ttl_ms?: number;
  readonly at: number;
  readonly variant?: string;
  readonly test?: boolean;
  readonly requested?: boolean;
  /** The priority is 100, and the `window` or `ttl` is at most five minutes. */
  readonly urgent?: boolean;
  /** The global cap applies, and counts the offer unless it is deferred. */
  readonly capped?: boolean;
  /** Its audience or text uses the token's tags. Once it has settled, the client must remove it if those change. */
  readonly follows_tags?: boolean;
  readonly round?: string;
  readonly repeats_after_ms?: number;
  /** The time until a banner, toast or modal must leave the screen. */
  readonly ends_in_ms?: number;
  /** Set by the device, not by the server: the local time at which `ends_in_ms` runs out. */
  endsAt?: number;
  /** When the delivery may be shown after deferring it. Absent unless the hello has `defer`. */
  readonly resume?: "immediately" | "after_grant";
  /** Set by the device, not by the server: another tab has deferred the delivery. */
  readonly deferred?: boolean;
  /** Set by the device, not by the server: another tab had the delivery. */
  readonly moved?: boolean;
}

/** Defers a held delivery, or asks to resume it. */
export interface DeferMessage extends Key {
  readonly type: "defer";
  readonly deferred: boolean;
  /** Echoed in the grant. */
  readonly request: number;
  /** The step whose target did not appear. */
  readonly missing?: number;
}

/** The `defer` with this request number has taken effect. */
export interface GrantMessage extends Key {
  readonly type: "grant";
  readonly request: number;
}

export interface ConfirmMessage extends Key {
  readonly type: "confirm";
  readonly step: number;
  readonly steps: number;
  readonly state: DeliveryState;
  readonly yours: boolean;
  readonly settled: boolean;
  /** Whether the message's data was stored. Absent without data. */
  readonly stored?: boolean;
  readonly at: number;
  readonly ref?: number;
}

/** A confirm, with the fields that the device adds. */
export interface ConfirmedMessage extends ConfirmMessage {
  /** The data of the ack, if the server has stored it. */
  readonly data?: unknown;
  /** The delivery stays open, and the server has not stored the device's latest data as it was sent. */
  readonly isOverruled?: boolean;
}

/** The server has accepted the `track` with this `ref`. */
export interface TrackedMessage {
  readonly type: "tracked";
  readonly ref?: number;
}

/** The response to a `request` for a campaign. */
export interface RequestedMessage {
  readonly type: "requested";
  readonly id: string;
  readonly result: RequestResult;
  readonly ref?: number;
}

export interface ErrorMessage {
  readonly type: "error";
  readonly code: string;
  readonly message: string;
  readonly retry: boolean;
  readonly ref?: number;
}

export interface WindowFields {
  readonly id: string;
  readonly opened_at: number;
  readonly closes_at: number;
}

export interface WelcomeMessage {
  readonly type: "welcome";
  readonly user: string;
  readonly device: string;
  readonly connection: string;
  readonly node: string;
  readonly window: WindowFields;
  readonly server_time: number;
  readonly heartbeat_ms: number;
  readonly max_in_flight: number;
  readonly acks: readonly (ConfirmMessage | ErrorMessage)[];
  readonly dismissals: readonly (ConfirmMessage | ErrorMessage)[];
  readonly features: readonly string[];
  readonly link_schemes?: readonly string[];
}

export interface ProgressMessage extends Key {
  readonly type: "progress";
  readonly step: number;
  readonly data?: unknown;
}

/** The publisher changed the payload of what this device holds. */
export interface UpdateMessage extends Revised {
  readonly type: "update";
  readonly payload: unknown;
}

export interface WithdrawMessage extends Key {
  readonly type: "withdraw";
  readonly reason: WithdrawReason;
  /** The campaign's quota is filled, but a user who has started to answer may finish. */
  readonly may_finish?: boolean;
}

export interface NoticeMessage {
  readonly type: "notice";
  readonly id: string;
  readonly payload: unknown;
  readonly at: number;
}

export type ServerMessage =
  | WelcomeMessage
  | OfferMessage
  | ConfirmMessage
  | ErrorMessage
  | ProgressMessage
  | UpdateMessage
  | WithdrawMessage
  | NoticeMessage
  | GrantMessage
  | TrackedMessage
  | RequestedMessage
  | { readonly type: "caught_up" }
  | { readonly type: "report_use" }
  | { readonly type: "window"; readonly window: WindowFields }
  | { readonly type: "pong"; readonly ref?: number; readonly server_time: number }
  | { readonly type: "bye"; readonly code: string; readonly reason: string; readonly reconnect: boolean; readonly after_ms: number };

/** A message to the server. */
export type ClientMessage = Record<string, unknown> & { readonly type: string };

/** The name of the client, in its hello. */
export const CLIENT = "engage-js/0.9.0";

/** Most acks and most open deliveries of a hello, and most messages of a frame. */
export const KEYS_MAX = 256;

/** What a frame or a body holds at most: the server takes 64 KiB, and a beacon as much in all. */
export const FRAME_MAX_BYTES = 60_000;

/** The most bytes of an ack's data, and of an event's properties. */
export const DATA_MAX_BYTES = 4096;

/** After these nobody connects again as it is. What ends other connections is told by a message before, or by nobody. */
const CLOSE_NAMES: Readonly<Record<number, string>> = { 4400: "bad_message", 4401: "unauthorized", 4403: "forbidden", 4409: "replaced" };

/** What to call the end of a connection. */
export const closeName = (code: number): string => CLOSE_NAMES[code] ?? "lost";

/** One text for a key. No id holds a line break. */
export const keyOf = (key: Key): string => key.window + "\n" + key.id;

export const isSettled = (state: DeliveryState): boolean => ["completed", "dismissed", "dropped", "expired", "withdrawn"].includes(state);

/** An offer with the steps that are done since; the same one, if it knows of more. Who said no data has taken none back. */
export const advanced = (offer: OfferMessage, step: number, data: unknown): OfferMessage =>
  step < offer.step - 1 ? offer : { ...offer, step: step + 1, data: data ?? offer.data };

/** Applies a confirm. If it overrules the device's answers, the server's step counts, even if it is lower. */
export const afterConfirm = (offer: OfferMessage, { step, data, isOverruled }: ConfirmedMessage): OfferMessage =>
  isOverruled ? { ...offer, step: step + 1 } : advanced(offer, step, data);

/** Whether the user has answered or finished anything. A tour with `record_stops` has data from its first showing on. */
export const isBegun = ({ step, data }: OfferMessage): boolean => step > 1 || (data !== null && Object.keys(Object(data)).join() !== "$stops");

/** Whether other tags would change the payload under the same revision. A checklist follows the tags even with ticks. */
export const followsTags = (offer: OfferMessage): boolean =>
  !!offer.follows_tags && !offer.requested && (!isBegun(offer) || (offer.payload as { kind?: unknown } | null)?.kind === "engage.checklist");

const isNewPayload = (offer: OfferMessage, { revision = 0, payload }: UpdateMessage): boolean =>
  revision > (offer.revision ?? 0) ||
  (revision === offer.revision && followsTags(offer) && JSON.stringify(payload) !== JSON.stringify(offer.payload));

/** An offer with what the server says of it now; the same one, if that is no news. */
export const changed = (offer: OfferMessage, message: ProgressMessage | UpdateMessage): OfferMessage =>
  message.type === "progress"
    ? advanced(offer, message.step, message.data)
    : isNewPayload(offer, message)
      ? // The new revision may have a group.
        { ...offer, payload: message.payload, revision: message.revision, resume: offer.resume && "after_grant" }
      : offer;

/** The messages of a frame: one, or a list of them. */
export const messagesOf = (text: string): ServerMessage[] => [JSON.parse(text) as ServerMessage | ServerMessage[]].flat();

/** How many bytes a text has in UTF-8. Not every platform has a TextEncoder. */
export const sizeOf = (text: string): number => encodeURIComponent(text).replace(/%../g, "_").length;
