/**
 * The scheduler's output: the actions to apply now, and the time of the next call.
 */
import type { ViewId } from "./facts.ts";
import type { Memory } from "./memory.ts";

/** Opens a view. If the server must grant its turn first, skip the rest of the plan and ask again with `awaitsGrant`. */
export interface Open {
  readonly type: "open";
  readonly id: ViewId;
  /** The views to hide for it. They return later, with their input. */
  readonly hides: readonly ViewId[];
  /** The views to close for it. */
  readonly closes: readonly ViewId[];
  /** The survey that must stay usable beside it. If both do not fit, do not open it, and ask again with `isCramped`. */
  readonly beside: ViewId | undefined;
}

export type Action =
  | Open
  /** Takes the view off the screen. It keeps its input, and may open again. */
  | { readonly type: "hide"; readonly id: ViewId }
  /** Removes the view permanently. */
  | { readonly type: "close"; readonly id: ViewId }
  /** Reports that the user has seen the view. */
  | { readonly type: "ack"; readonly id: ViewId }
  /** Enables the controls of an urgent view. Such a view is locked each time it opens. */
  | { readonly type: "unlock"; readonly id: ViewId }
  /** Disables the controls of an open urgent view again. */
  | { readonly type: "lock"; readonly id: ViewId }
  /** Moves the keyboard's focus to the view's heading. */
  | { readonly type: "focus"; readonly id: ViewId }
  /** Frees the delivery's group and the global cap. */
  | { readonly type: "defer"; readonly id: ViewId };

export interface Plan {
  /** To be applied in order. */
  readonly actions: readonly Action[];
  /** The argument for the next call. */
  readonly memory: Memory;
  /** The time until the plan can change although no other fact does, or infinity. */
  readonly askAgainInMs: number;
}
