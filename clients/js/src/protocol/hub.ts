/**
 * What tabs and the device say to each other. Plain data: it may go from one tab to another, also to one that runs another version of this.
 */
import type { Answer } from "./outbox.ts";
import type { RequestResult, State, Traffic, Window } from "../types.ts";
import type { ConfirmedMessage, DeferMessage, GrantMessage, NoticeMessage, OfferMessage, ProgressMessage, Revised, UpdateMessage, WithdrawMessage } from "./wire.ts";

/** An ack or a dismissal, as tabs exchange it and as it is stored. `revision` is the revision that was on screen. */
export interface Word extends Revised {
  /** Absent in a dismissal. All versions of the client tell the two apart by this. */
  readonly step?: number;
  /** The number of steps that the user had finished, in a dismissal with data. */
  readonly finished?: number;
  readonly data?: unknown;
}

/** A tracked event, as tabs exchange it and as it is stored. */
export interface QueuedEvent {
  readonly event: string;
  readonly properties: object;
  /** Generated once, so that the server counts a resent event once. */
  readonly id: string;
  /** The time of the `track` call, in ms since the epoch (local clock). */
  readonly at: number;
}

export type EventError = readonly [code: string, message: string, retry?: boolean];

/** The server has accepted an event, or the event has failed permanently. */
export interface EventResult {
  readonly type: "tracked";
  readonly id: string;
  readonly error?: EventError;
}

/** A request for a campaign, as tabs exchange it. */
export interface QueuedRequest {
  readonly id: string;
  readonly ref: number;
  /** When the page stops waiting for a response, in ms since the epoch (local clock). */
  readonly endsAt: number;
}

/** The result of a request, or else the fields of an error. */
export interface RequestResponse {
  readonly type: "requested";
  readonly ref?: number;
  readonly result?: RequestResult;
  readonly code?: string;
  readonly message?: string;
  readonly retry?: boolean;
}

/** How a tab is: at its start, at each change, when a new device asks, and now and then to hear whether the device is there. */
export interface Presence {
  readonly type: "here";
  readonly visible: boolean;
  /** When the person last came to it, or took to its window, ms since the epoch. */
  readonly usedAt: number;
  /** When the user last used any tab, as far as this tab knows. */
  readonly deviceUsedAt: number;
  /** The user has just used the tab. */
  readonly isUse?: boolean;
  /** The app has hidden or closed the client, so its deliveries may move to another device immediately. */
  readonly isReleased: boolean;
  /** Changes when the tab returns or wakes. The device then asks the server whether its deliveries are still due. */
  readonly doubt?: number;
  /** The person did nothing: the tab asks whether the device is there, or tells what it shows. */
  readonly isBeat?: boolean;
  /** What it has. */
  readonly open: readonly OfferMessage[];
  /** What of all that it has is not on the screen, by key. */
  readonly waiting: readonly string[];
  /** Its deferrals, and its requests to resume that have no grant yet. */
  readonly requests: readonly DeferMessage[];
  /** What it has no answer to. */
  readonly words: readonly (readonly [n: number, word: Word])[];
  /** Events to send. They have no message type of their own, because a device treats unknown types as `gone`. */
  readonly events?: readonly QueuedEvent[];
  /** Requests for campaigns to send. */
  readonly requested?: readonly QueuedRequest[];
  /** A notice that has arrived on the tab's connection after another tab took the lead. */
  readonly notice?: NoticeMessage;
  /** The lasting claims of the tab's latest token, or `UNKNOWN_CLAIMS`. */
  readonly claims?: string;
  /** A fresh token, which the device has asked for. */
  readonly token?: string;
  /** The device's id, where the tab has heard of it. */
  readonly device: string;
}

/** A tab to the device. */
export type FromTab =
  /** The person did something; `n` is the tab's number for it. */
  | { readonly type: "say"; readonly n: number; readonly word: Word }
  | { readonly type: "seen"; readonly id: string }
  | Presence
  | { readonly type: "gone" }
  | { readonly type: "reconnect" };

/** The device to a tab. */
export type ToTab =
  | OfferMessage
  | ProgressMessage
  | UpdateMessage
  | WithdrawMessage
  | NoticeMessage
  | GrantMessage
  | ConfirmedMessage
  | EventResult
  | RequestResponse
  | { readonly type: "window"; readonly event: Window }
  | { readonly type: "answer"; readonly n: number; readonly answer: Answer }
  /** The tab's acks and dismissals up to `n` are in a store that the next visit reads. */
  | { readonly type: "saved"; readonly n: number }
  | { readonly type: "status"; readonly status: Status }
  | { readonly type: "message"; readonly event: Traffic }
  | { readonly type: "error"; readonly code: string; readonly message: string; readonly retry: boolean }
  /** The leader's page has become visible or hidden. The envelope has the value. */
  | { readonly type: "visibility" }
  /** The device needs a fresh token from this tab. Only a tab that reports its claims is asked. */
  | { readonly type: "token"; readonly rejection?: Rejection }
  /** A new device asks who is here. */
  | { readonly type: "who" };

/** The latest token that the server has rejected. It may be any tab's. */
export interface Rejection {
  readonly token: string;
  readonly code: string;
  readonly reason: string;
}

export interface Status {
  readonly state: State;
  readonly user: string | undefined;
  readonly device: string;
  readonly pending: number;
  /** It counts as open, but has no connection, or one of which nobody knows whether it is alive, or it is switching to other claims. */
  readonly isResting: boolean;
  /** A tab of 0.8.0 waits for grants only if this is set. */
  readonly canDefer: true;
  /** The latest `usedAt` and `deviceUsedAt` of all tabs. */
  readonly usedAt: number;
  readonly deviceUsedAt: number;
  /** The server has asked for the next use. */
  readonly isUseWanted: boolean;
  /** The tabs' latest doubts. `isResting` is true until the server has answered them. */
  readonly doubts: readonly number[];
  /** How far the server's clock is ahead of the local clock. */
  readonly serverAheadMs?: number;
  /** The lasting claims of the connection's token. */
  readonly claims?: string;
}

/** The claims of a tab whose app has announced a change. They differ from those of every token. */
export const UNKNOWN_CLAIMS = "";

/** All tabs, as an address. */
export const ALL = "*";
