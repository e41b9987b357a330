/**
 * A walk is the record of how a tour's author used their app between their picks. It is plain JSON, and has no typed
 * text. `recorder.ts` writes it, and `stops.ts` turns it into stops.
 */

/** How a tour finds an element. */
export interface Target {
  readonly target: string;
  readonly label?: string;
  /** The element's text, by which the author recognises the stop in the console. */
  readonly name?: string;
}

/** The author arrived on a page. */
export interface Visit {
  readonly kind: "visit";
  /** The path, with the route of a hash router. It has no query, which may hold private values. */
  readonly page: string;
  /** The ID of the click that opened the page. Absent after Back, a reload or a typed address. */
  readonly openedBy?: number;
  /** Whether the click's destination has a query, so that `page` alone may show something else. */
  readonly hasQuery?: boolean;
}

/** An element that the author picked or clicked. */
export interface Action {
  readonly page: string;
  /** The ID of the click on this page without which the element could not be used, such as that on a menu's button. */
  readonly revealedBy?: number;
}

export interface Click extends Action {
  readonly kind: "click";
  readonly id: number;
  /** Absent if a tour cannot point at the element, as with the backdrop of a dialog. */
  readonly element?: Target;
  /** Whether the click was on the element of the previous pick. */
  readonly isOnPreviousPick?: boolean;
}

export type Step = Visit | Click;

export interface Pick extends Action {
  readonly element: Target;
  /** The steps since the previous pick. */
  readonly steps: readonly Step[];
}

/** A link of the app to one of the walk's pages, or to an address above one. */
export interface SeenLink {
  readonly to: string;
  /** The page that has the link. */
  readonly on: string;
  /** `menu` is a bar or sidebar that also leads to other sections of the app. A `list` has a user's records. */
  readonly place: "menu" | "list" | "content";
}

export interface Walk {
  readonly picks: readonly Pick[];
  readonly links: readonly SeenLink[];
  /** The segments of addresses that the app displayed as the name of a user, a workspace or a record. */
  readonly names: readonly string[];
}
