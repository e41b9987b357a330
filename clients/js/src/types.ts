/**
 * The public interface of the client. Types only: everything that an app can see or pass in stands here, and nothing else does.
 */

import type { ChannelLike, IndexedDbLike, LocksLike, SocketLike, Target } from "./platform-types.ts";

export type * from "./platform-types.ts";

/** Starts a client. It connects by itself, and again after every loss, until {@link Engage.close}. */
export type Connect = (options: Options) => Engage;

/** Options for `connect`. Only `url` and one of `token` and `getToken` are required. */
export interface Options {
  /**
   * Base URL of a node, such as `https://engage.example`, or a list of URLs to try in turn. `ws:` is equivalent to
   * `http:`, and `wss:` to `https:`.
   */
  url: string | readonly string[];
  /** A fixed user token. It cannot be renewed, so the client closes if the server rejects it. Prefer `getToken`. */
  token?: string | undefined;
  /**
   * Returns a user token. Called at startup, before the current token expires, and after the server rejects it. An
   * empty result means that the user is signed out, and closes the client. If the function throws or returns something
   * other than a token, the client retries with backoff.
   */
  getToken?: ((why: TokenReason) => string | null | undefined | Promise<string | null | undefined>) | undefined;
  /** A visitor's token. The server merges that visitor into the user. `@engage/client/visitors` sets this for you. */
  visitorToken?: string | undefined;
  /** Device ID. Defaults to the ID in the token, if any, or else to a generated ID that is kept in `storage`. */
  device?: string | undefined;
  /**
   * Describes the device for an engagement's `show_on` condition, such as `{ platform: "ios", app_version: "2.1.0" }`.
   * At most 8 keys and 256 bytes of JSON. The server's default `platform` is `"web"`.
   */
  context?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Maximum number of unsettled offers that this device holds, from 1 to 256. The server's default is 16. */
  maxInFlight?: number | undefined;
  /**
   * Maximum number of deliveries on screen. Further deliveries wait, in priority order, until a slot is free (see
   * {@link Delivery.close}). Unlimited by default.
   */
  show?: number | undefined;
  /**
   * Returns whether a delivery may be shown now. If false, the delivery waits without blocking others, even in its
   * group. Called again when the client's state changes, and by {@link Engage.look}. The built-in views also hold
   * back a view if the result changes to false while the view waits, and pass a notice in the form of a delivery. An
   * open view stays open. During the call, {@link Engage.deliveries} does not include the delivery itself.
   */
  when?: ((delivery: Delivery) => boolean) | undefined;
  /**
   * Whether the app is visible to the user. The default, `"page"`, follows the visibility of the page or app, and
   * counts as visible on platforms that have no such state.
   */
  visible?: boolean | "page" | undefined;
  /** Storage for unconfirmed acks and events. Defaults to both IndexedDB and localStorage, or else to memory. */
  storage?: Store | "memory" | undefined;
  /**
   * Whether the tabs of a browser share one device and one connection. On by default if Web Locks and BroadcastChannel
   * are available. Otherwise each tab is a separate device.
   */
  tabs?: boolean | undefined;
  /** The default, `"auto"`, uses a WebSocket and falls back to server-sent events. */
  transport?: "auto" | Transport | undefined;
  /**
   * Falls back after one failed attempt, and limits that first attempt to this time. By default, the client makes two
   * attempts of up to 10 seconds first. Set it where a user waits for the connection.
   */
  fallbackAfterMs?: number | undefined;
  /** Overrides for platform APIs. Anything omitted is taken from `globalThis`, if available. */
  environment?: { [Name in keyof Environment]?: Environment[Name] | undefined } | undefined;
}

/** The reason why `getToken` is called. `expiring` also asks for a new token when the claims may have changed. */
export type TokenReason = "start" | "expiring" | "refused";

/** A WebSocket, or server-sent events (`"stream"`). */
export type Transport = "websocket" | "stream";

/** A client, as returned by `connect`. */
export interface Engage {
  /** The connection state. */
  readonly state: State;
  /** The user ID from the token. */
  readonly user: string | undefined;
  /** The device ID. Empty until it is known. */
  readonly device: string;
  /** The deliveries on this page, in offer order. The array is replaced whenever a delivery changes. */
  readonly deliveries: readonly Delivery[];
  /** Number of unconfirmed acks and dismissals. */
  readonly pending: number;
  /** Resolves when the client is connected and has caught up with the server. Rejects if the client closes. */
  ready(): Promise<Welcome>;
  /**
   * Adds a listener and returns a function that removes it. Offers are held until there is an `offer` listener, the
   * connection is open and the page is visible.
   */
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void;
  /**
   * Sends an event that can trigger campaigns, and resolves when the server has accepted it. The event is stored until
   * then and counts once, even if it is resent. `event` is 1 to 128 bytes, and `properties` is a JSON object of up to
   * 4 KiB. The promise may be ignored, because failures also fire the `error` event.
   */
  track(event: string, properties?: object): Promise<void>;
  /**
   * Opens a campaign that has `on_request`, in this tab. The delivery arrives as an `offer` with `requested`, unless it is
   * already on screen. Waits up to 20 s for a connection and a response, and then rejects with the code `timeout`.
   */
  request(id: string): Promise<RequestResult>;
  /**
   * Announces that the user's claims have changed, as after a switch of workspace. The client calls `getToken`, and
   * sends the token if they have. Later events, requests and new views wait for that.
   */
  refreshToken(): void;
  /**
   * Overrides the page's visibility. With `false`, the deliveries move to another visible device immediately. Pass `"page"`
   * to follow the page again.
   */
  setVisible(visible: boolean | "page"): void;
  /** Whether the client counts as visible. Always false without an `offer` or `notice` listener. */
  isVisible(): boolean;
  /** Returns the current result of `when`. If you queue deliveries yourself, call it just before you show one. */
  allows(delivery: Delivery): boolean;
  /** Checks all waiting deliveries against `when` again. Call it after navigation, for example. */
  look(): void;
  /**
   * Posts all unconfirmed messages and stays offline until {@link Engage.reconnect}, for an app that goes to the
   * background. Deliveries stay on screen. Has no effect if the tabs of a browser share the connection.
   */
  disconnect(): void;
  /** Drops the current connection and reconnects immediately, even if the server has closed the client. */
  reconnect(): void;
  /**
   * Closes the client without settling any delivery. Unconfirmed acks and events are stored for the next start, and
   * their promises reject with the code `closed`.
   */
  close(): Promise<void>;
}

/** The result of {@link Engage.request}. `completed` means that the user has finished a campaign that runs `once`. */
export type RequestResult = "offered" | "completed" | "unavailable";

/** Client events and their arguments. */
export interface Events {
  /** The connection state changed. */
  state: State;
  /** A delivery is ready to be shown. */
  offer: Delivery;
  /** A notice arrived. Show it now or discard it. A repeat with the same ID and payload within a minute is ignored. */
  notice: Notice;
  /** A delivery must be removed from the screen. {@link Delivery.signal} is already aborted. */
  withdraw: Withdrawal;
  /** Another device made progress: `delivery.nextStep` and `delivery.data` have changed. */
  progress: Delivery;
  /** The publisher edited the payload. Render `delivery.payload` again. The step and data are unchanged. */
  update: Delivery;
  /** A delivery expired. A `withdraw` event follows. */
  expire: Delivery;
  /** A new session window opened. */
  window: Window;
  /** The server confirmed an ack or a dismissal, possibly from an earlier page load. */
  confirm: Confirmed;
  /** This page's {@link Engage.track} has queued an event. The argument is the event's name. */
  track: string;
  /**
   * An ack or a token was rejected, `track` failed, a token could not be obtained, or storage failed. Without a
   * listener, the client logs a token that is still rejected after a renewal.
   */
  error: EngageError;
  /**
   * {@link Engage.deliveries} or {@link Engage.pending} changed, or {@link Engage.look} found that {@link Engage.allows}
   * no longer holds a delivery back.
   */
  change: undefined;
  /** {@link Engage.look} has run. If you queue deliveries yourself, check them again. Do not call `look` here. */
  look: undefined;
  /** A protocol message was sent or received. Tokens are redacted. Intended for debugging. */
  message: Traffic;
}

/** The connection state. `code` is stable, and `reason` is a human-readable explanation. */
export type State =
  | { readonly name: "connecting"; readonly url: string; readonly transport: Transport }
  | Welcome
  | {
      readonly name: "waiting";
      /** Human-readable explanation. */
      readonly reason: string;
      /** A protocol code, `lost`, `timeout`, `no_token`, or `hidden` (page unloading or cached, or `disconnect`). */
      readonly code: string;
      /** Time of the next attempt, in ms since the epoch (local clock). Undefined while waiting for an event. */
      readonly retryAt: number | undefined;
      readonly retryInMs: number | undefined;
    }
  | {
      readonly name: "closed";
      /** Human-readable explanation. */
      readonly reason: string;
      /**
       * `closed` after {@link Engage.close}. Otherwise the cause: `unauthorized`, `token_expired`, `forbidden`,
       * `replaced`, `bad_message`, `merged` (the user was merged into another ID) or `other_user` (the token belongs to
       * a different user).
       */
      readonly code: string;
    };

/**
 * An engagement offered to this device. Call {@link Delivery.shown} when it appears and {@link Delivery.step} as the
 * user progresses. Each promise resolves only after the server has recorded the ack. Acks made offline are stored and
 * sent after reconnecting.
 */
export interface Delivery<Payload = unknown, Data = unknown> {
  /** The engagement ID. Together, `id` and `window` identify the delivery. */
  readonly id: string;
  readonly window: string;
  readonly scope: "user" | "device";
  /** Number of times the delivery has been offered, across all devices. */
  readonly offer: number;
  /** The next step to show, from 1 to `steps + 1` (finished). Advances as soon as a step is acked, even offline. */
  readonly nextStep: number;
  /** Number of steps that the server has confirmed. */
  readonly confirmed: number;
  readonly steps: number;
  /** Whether the delivery settles when it is shown or when its last step is completed. */
  readonly settleOn: "shown" | "completed";
  /** The latest data sent with a step from any device, or null. */
  readonly data: Data | null;
  /** The content to show. If the publisher edits it, the value changes and an `update` event fires. */
  readonly payload: Payload;
  /** The payload's revision, if any. Increases with each edit. */
  readonly revision?: number;
  /** The ID of the user's variant, if the campaign has variants. */
  readonly variant?: string;
  /** True if a colleague sent the delivery as a test. Show it ahead of others. */
  readonly test?: boolean;
  /** True if the user has requested the delivery. Show it now, ahead of others and on any page. `when` does not apply. */
  readonly requested?: boolean;
  /** True if the delivery has priority 100, and a `window` or `ttl` of at most five minutes. Show it ahead of others. */
  readonly urgent?: boolean;
  /**
   * True if the global cap applied to the offer. Until it is shown, it delays the user's other capped campaigns, so call
   * {@link Delivery.defer} if you cannot show it now.
   */
  readonly capped?: boolean;
  /** Identifies the round of a campaign that visitors get. It changes with `again`. */
  readonly round?: string;
  /** With `round`: how long after settling the campaign repeats. Absent if it does not repeat. */
  readonly repeatsAfterMs?: number;
  /**
   * When a campaign's banner, toast or modal must leave the screen, in ms since the epoch (local clock). The server
   * withdraws it then, unless it has settled. Remove a settled one yourself.
   */
  readonly endsAt?: number;
  readonly priority: number;
  /** True if the delivery already had progress when it was offered. Continue at `nextStep`. */
  readonly resumed: boolean;
  /** Remaining lifetime at the time of the offer. */
  readonly expiresInMs: number;
  /** The latest state that the server has confirmed. */
  readonly state: DeliveryState;
  /**
   * False from an ack or a dismissal until it is confirmed or in a store that the next visit reads. Thank the user only
   * while this is true.
   */
  readonly saved: boolean;
  /**
   * Aborted when the delivery must be removed from the screen. That includes the end of its `ttl`, also if it has settled
   * or the device is offline. `signal.reason` is a {@link WithdrawReason}.
   */
  readonly signal: AbortSignal;
  /** Acks that the delivery is on screen. */
  shown(): Promise<Confirmed>;
  /** Acks steps 1 to `step`. The last step completes it. `data` (JSON, up to 4 KiB) replaces earlier data. */
  step(step: number, data?: Data): Promise<Confirmed>;
  /** Saves partial input without completing a step, so that the user can continue in another tab or device. */
  draft(data: Data): Promise<Confirmed>;
  /**
   * Reports that the user has started to type or select. The delivery then stays on screen if its campaign's quota
   * fills, as it does after `step` or `draft`. Nothing is sent.
   */
  markStarted(): void;
  /** Acks all steps. */
  complete(data?: Data): Promise<Confirmed>;
  /**
   * Dismisses the delivery. If the engagement has a `snooze`, it is offered again later. `data` (JSON, up to 4 KiB) can
   * carry a reason, and replaces earlier data. Within 2 seconds after the delivery has `moved`, this saves the data but
   * dismisses nothing, because the user is about to see the delivery elsewhere.
   */
  dismiss(data?: Data): Promise<Confirmed>;
  /**
   * Acks before showing. Show the delivery only if the result has `show: true`. Use this when missing an engagement is
   * better than showing it twice.
   */
  claim(): Promise<Claim>;
  /** Frees the delivery's slot on screen without sending an ack. `complete` and `dismiss` do this automatically. */
  close(): void;
  /**
   * Frees the delivery's slot on screen and puts it back in the queue. It is offered again, as a new `Delivery`, when
   * the user returns to the page or the app calls {@link Engage.look}.
   */
  release(): void;
  /**
   * Reports that the delivery is not on screen, so that it does not block its group or the global cap. Unlike `release`,
   * this keeps the `Delivery` and its slot. Call {@link Delivery.resume} before showing it.
   */
  defer(): void;
  /** Also reports that the target of the step `missing`, which starts at 1, did not appear. Campaigns count these reports. */
  defer(reason: { readonly missing?: number }): void;
  /**
   * Returns whether the delivery may be shown now. A deferred delivery that has a group or is capped must wait for its
   * turn: this then returns false, and the `resume` event fires when the server grants the turn.
   */
  resume(): boolean;
  /** Also reports a missing target, as {@link Delivery.defer} does, for a step that is shown without it. */
  resume(reason: { readonly missing?: number }): boolean;
  /**
   * Reports to the other tabs whether the delivery is on screen. An offered delivery counts as on screen by default,
   * and stays in its tab while that tab is visible. After `setVisible(false)`, it can move to the active tab.
   */
  setVisible(visible: boolean): void;
  /** Adds a listener for this delivery and returns a function that removes it. */
  on<Name extends keyof DeliveryEvents>(name: Name, listener: (event: DeliveryEvents[Name]) => void): () => void;
}

/** Events of a single delivery. */
export interface DeliveryEvents {
  /** The delivery must be removed from the screen. */
  withdraw: WithdrawReason;
  /** Another device made progress. */
  progress: undefined;
  /** The publisher edited the payload. */
  update: undefined;
  /** The deferred delivery may be shown. See {@link Delivery.resume}. */
  resume: undefined;
  /** The delivery expired. A `withdraw` event follows. */
  expire: undefined;
  /** {@link Delivery.saved} became true. This can fire before the call that made the ack returns. */
  saved: undefined;
  /** The server confirmed an ack or a dismissal. */
  confirm: Confirmed;
}

/** The state of a delivery. The last five states are settled. */
export type DeliveryState = "queued" | "offered" | "shown" | "in_progress" | "completed" | "dismissed" | "expired" | "withdrawn" | "dropped";

/**
 * The reason for removing a delivery from the screen: it `moved` to another device or tab, was settled on another
 * device (`done_elsewhere`), was `withdrawn` by the publisher or `expired`, or this client `closed`.
 */
export type WithdrawReason = "moved" | "done_elsewhere" | "withdrawn" | "expired" | "closed";

/** The argument of the client's `withdraw` event. */
export interface Withdrawal {
  readonly delivery: Delivery;
  readonly reason: WithdrawReason;
}

/** The server's confirmation that a quorum has recorded an ack or a dismissal. */
export interface Confirmed {
  readonly id: string;
  readonly window: string;
  readonly state: DeliveryState;
  /** The highest completed step. */
  readonly step: number;
  readonly steps: number;
  /** Whether this device settled the delivery. */
  readonly yours: boolean;
  /** Whether the delivery is settled. */
  readonly settled: boolean;
  /** Whether the server stored the data. Undefined if no data was sent. */
  readonly stored?: boolean;
  /** Ledger time, in ms since the epoch. */
  readonly at: number;
}

/** The result of {@link Delivery.claim}. */
export interface Claim extends Confirmed {
  /**
   * Whether to show the delivery. If true, no other device has shown it or will. With `settleOn: "completed"`, true
   * means only that the delivery is unsettled and this device holds it.
   */
  readonly show: boolean;
}

/** A fire-and-forget message. It is neither stored nor sent again. */
export interface Notice<Payload = unknown> {
  readonly id: string;
  readonly payload: Payload;
  /** Ledger time, in ms since the epoch. */
  readonly at: number;
  /** Reports to the publisher that the notice was seen. Best effort: there is no confirm. */
  seen(): void;
}

/** A session window. */
export interface Window {
  readonly id: string;
  /** Server time, in ms since the epoch. */
  readonly openedAt: number;
  readonly closesAt: number;
}

/** The `open` state, with the details that the server sent when the connection was established. */
export interface Welcome {
  readonly name: "open";
  readonly user: string;
  readonly device: string;
  /** The name of the node. */
  readonly node: string;
  /** The connection ID, as it appears in the node's log. */
  readonly connection: string;
  readonly url: string;
  readonly transport: Transport;
  /** The session window at the time of connecting. */
  readonly window: Window;
  /** Server time at the time of connecting, in ms since the epoch. */
  readonly serverTime: number;
  /** The URL schemes that the operator allows in links, in addition to the standard ones. */
  readonly linkSchemes?: readonly string[] | undefined;
}

/** An error with a stable `code`. */
export interface EngageError extends Error {
  readonly name: "EngageError";
  /**
   * A protocol error code, `closed`, `outbox_full` (256 acks or 256 events are unconfirmed), `invalid_event`, `expired`
   * (an event was unconfirmed for 23 hours), `timeout`, `no_token` or `storage`.
   */
  readonly code: string;
  /** Whether a retry may succeed. Acks in the outbox are retried automatically. */
  readonly retry: boolean;
}

/** A protocol message, as sent or received. */
export interface Traffic {
  readonly direction: "in" | "out";
  readonly message: Readonly<Record<string, unknown>>;
  /** Local time, in ms since the epoch. */
  readonly at: number;
}

/** A key-value store for strings, such as `localStorage` or React Native's `AsyncStorage`. */
export interface Store {
  getItem(key: string): string | null | undefined | Promise<string | null | undefined>;
  setItem(key: string, value: string): unknown;
}

/** The platform APIs that the client uses. Override them in tests or on other platforms. */
export interface Environment {
  WebSocket: new (url: string, protocols: string[]) => SocketLike;
  fetch: typeof fetch;
  /** Sends a request that outlives the page. Unless it returns true, the client uses `fetch` with `keepalive`. */
  sendBeacon: (url: string, body: string) => boolean;
  setTimeout: (run: () => void, ms: number) => unknown;
  clearTimeout: (timer: never) => void;
  /** Returns the local time, in ms since the epoch. */
  now: () => number;
  /** Returns a random number in the range [0, 1). */
  random: () => number;
  indexedDB: IndexedDbLike;
  localStorage: Store;
  /** Storage that lasts as long as the tab. */
  sessionStorage: Store;
  locks: LocksLike;
  BroadcastChannel: new (name: string) => ChannelLike;
  /** Source of `online`, `pagehide` and `pageshow` events. */
  window: Target;
  /** Source of `visibilitychange` and `freeze` events. */
  document: Target & { readonly visibilityState: string; hasFocus?(): boolean };
  /** React Native's `AppState`. */
  appState: { readonly currentState: string; addEventListener(name: "change", listener: (state: string) => void): { remove(): void } };
}
