/**
 * The scheduler's input: plain facts about the views, the connection, the user and the page. The web views and React
 * Native measure them, and the scheduler reads nothing else.
 */

/** Identifies a view from one call of the scheduler to the next. */
export type ViewId = number;

export type Kind = "banner" | "toast" | "modal" | "survey" | "tour" | "checklist";

/** A tour counts as `center`. A checklist has its own slot, so that no other view waits for it. */
export type Slot = "top" | "bottom" | "corner" | "center" | "checklist";

/** A `request_result` is the toast that tells the user why a requested campaign does not open. */
export type Source = "delivery" | "notice" | "request_result";

/** A `covered` view has its slot, but the user cannot see it: it is still loading, or hides for the app's dialog. */
export type Presence = "closed" | "covered" | "visible";

/** The facts that follow from a delivery, on every platform. */
export interface DeliveryFacts {
  readonly source: Source;
  readonly kind: Kind;
  readonly slot: Slot;
  readonly priority: number;
  /** The delivery has priority 100, and a `window` or `ttl` of at most five minutes. */
  readonly isUrgent: boolean;
  /** Set if the user has requested the view. It orders the requests that are new in one call. */
  readonly requestOrder: number | undefined;
  /** Rises each time the user requests a view that the page already has. */
  readonly repeatedRequests: number;
  /** A colleague has sent the delivery as a test, and is waiting for it. */
  readonly isTest: boolean;
  /** The delivery holds the global cap until it is shown or deferred. */
  readonly usesCap: boolean;
  readonly settlesWhenShown: boolean;
  readonly isSettled: boolean;
  /** The delivery had progress when it was offered. */
  readonly isResumed: boolean;
  /** The view is a survey or tour in which the user has typed, selected or finished something. */
  readonly isBegun: boolean;
  /** The view depends on the token's tags, and the user may have switched workspaces. */
  readonly awaitsToken: boolean;
  /** The rest of the payload's `delay`. */
  readonly delayLeftMs: number;
  /** The time until the campaign's `ends_at`. */
  readonly endsInMs: number;
  /** The time until the `ttl` ends. */
  readonly ttlLeftMs: number;
  /** The time for which the view may still appear for the first time. */
  readonly opensWithinMs: number;
}

export interface ViewFacts extends DeliveryFacts {
  readonly id: ViewId;
  readonly presence: Presence;
  /** The view has been visible before. */
  readonly wasSeen: boolean;
  /** The user has finished the view, which may still show its thank-you message. */
  readonly isFinished: boolean;
  /** The app's `when` allows the view to open. */
  readonly isAllowed: boolean;
  /** The current page matches `where` and `except`, and has a tour's target. */
  readonly hasPlace: boolean;
  /** The app has taken the screen from this view, for example with a dialog. */
  readonly isBlocked: boolean;
  /** The view was deferred, and the server has not granted its turn yet. */
  readonly awaitsGrant: boolean;
  /** The user has clicked to open the view, and has not seen it since. */
  readonly isExpected: boolean;
  /** The user has requested the view on this page, and the keyboard has not moved there yet. */
  readonly wantsFocus: boolean;
  /** The urgent view does not fit beside the survey that has the focus. */
  readonly isCramped: boolean;
  /** When the user last typed in the view, or negative infinity. */
  readonly typedAt: number;
  /** When the user last typed text outside the open view's fields, or negative infinity. */
  readonly strayTextAt: number;
  readonly hasFocus: boolean;
  readonly hasPointer: boolean;
  /** The user has pressed a control or a link, and that action is about to be applied. */
  readonly wasActedOn: boolean;
}

/** The facts that follow from the client, on every platform. */
export interface ClientFacts {
  /** The client is connected and has caught up with the server. */
  readonly isConnected: boolean;
  /** After a return to the foreground or a sleep, the server must confirm that the views are still due. */
  readonly freshness: "confirmed" | "returned" | "slept";
  /** Rises with each sleep, also before the previous one was confirmed. */
  readonly sleepCount: number;
  readonly isSignedOut: boolean;
  readonly isVisible: boolean;
}

export interface Facts extends ClientFacts {
  /** Any clock that never goes back, in milliseconds. */
  readonly now: number;
  /** A page has one view in each slot. A phone shows a single view. */
  readonly layout: "slots" | "single";
  /** Set while a page returns from the back/forward cache. After `later_page`, another page of the tab has connected. */
  readonly restore?: "direct" | "later_page" | undefined;
  /** The user is typing in the app, or a phone's keyboard is open. */
  readonly isTyping: boolean;
  /** The times of the latest key and tap, in the app or in a view, or negative infinity. */
  readonly lastKeyAt: number;
  readonly lastTapAt: number;
  /** In the order of their offers. */
  readonly views: readonly ViewFacts[];
}
