/**
 * The messages between the WebView renderer and the app that hosts it, as described in docs/reference/webview-bridge.md.
 * Both sides ignore unknown types and fields, so the version changes only if a message changes its meaning.
 */
import type { Draft as SurveyDraft } from "../ui/drafts/draft.ts";
import { canDraw, isChecklist, type Message, type Slot, type Survey } from "../ui/content/payload.ts";
import type { Key, OfferMessage, ProgressMessage, Revised, UpdateMessage, WithdrawMessage } from "../protocol/wire.ts";

export const BRIDGE_VERSION = 1;

/** A payload that the renderer can show. */
export type RenderablePayload = Message | Survey;

/** Returns whether the renderer can show a payload. Tours and checklists need the app's own page, so they are web only. */
export const isRenderable = (payload: unknown): payload is RenderablePayload => canDraw(payload) && payload.kind !== "tour" && !isChecklist(payload);

/** A survey's state, including input that the server does not have. The host treats it as opaque. */
export interface Draft extends SurveyDraft {
  /** The next step to show. */
  readonly step: number;
  readonly data: unknown;
}

/** Replaces the settings that it includes. */
export interface Configure {
  readonly type: "configure";
  readonly language?: string | undefined;
  readonly color_scheme?: "light" | "dark" | undefined;
  readonly insets?: Readonly<Partial<Record<"top" | "right" | "bottom" | "left", number>>> | undefined;
  readonly text_scale?: number | undefined;
  readonly link_schemes?: readonly string[] | undefined;
  /** CSS custom properties, such as `--engage-accent`. */
  readonly style?: Readonly<Record<string, string>> | undefined;
}

/** The server's offer, and the last draft if the view was open before. */
export interface Offer extends Pick<OfferMessage, "type" | "step" | "steps" | "settle_on" | "data" | "payload" | "ends_in_ms" | "urgent">, Revised {
  readonly draft?: Draft | undefined;
  /** Whether the host sends `saved` after `complete`. The survey then waits for it before it thanks the user. */
  readonly reports_saved?: boolean | undefined;
  /** Disables the view's controls until the host sends `unlock`. The host sets it for an urgent view. */
  readonly locked?: boolean | undefined;
  /** Replaces the payload with a toast that tells the user why a requested campaign does not open. */
  readonly request_result?: "completed" | "unavailable" | undefined;
}

/** The server's progress. */
export interface Progress extends ProgressMessage {
  /** The server has not stored the view's latest answers as they were sent, so the message applies even at a lower step. */
  readonly overrules?: boolean | undefined;
}

export type HostMessage =
  | Configure
  | Offer
  | UpdateMessage
  | Progress
  | (Key & Pick<WithdrawMessage, "type" | "may_finish">)
  | (Key & { readonly type: "saved" | "unlock" | "lock" })
  | { readonly type: "back" };

/** A message about the open view. The renderer adds the delivery's key and the revision on screen. */
export type ViewEvent =
  | { readonly type: "size"; readonly slot: Slot; readonly height: number; readonly closable: boolean }
  | { readonly type: "shown"; readonly step?: 0 | undefined; readonly title: string }
  | { readonly type: "step" | "complete" | "dismiss"; readonly step: number; readonly data?: unknown }
  | { readonly type: "draft"; readonly draft: Draft }
  /** `text` marks a key that types text outside the view's fields. */
  | { readonly type: "input"; readonly kind: "key" | "tap"; readonly text?: true | undefined }
  | { readonly type: "open_url"; readonly url: string }
  | { readonly type: "request"; readonly campaign: string }
  | { readonly type: "closed" };

export type RendererMessage =
  | (ViewEvent & Revised)
  | { readonly type: "ready"; readonly version: number }
  | { readonly type: "error"; readonly code: "bad_message" | "unsupported_payload" | "internal"; readonly message: string };
