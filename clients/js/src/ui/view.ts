/**
 * What all views have in common: what they know of what they show, and their frame of heading, buttons and cross.
 */
import type { Delivery } from "../types.ts";
import type { Answers } from "./answers.ts";
import { icon, make, safe } from "./dom.ts";
import type { Panel } from "./panel.ts";
import type { Payload, Texts } from "./payload.ts";
import { belongs } from "./where.ts";
import type { Speech } from "./speech.ts";

/** What a view says about what it shows. A delivery is one, and so is what a preview makes. */
export type Subject = Pick<Delivery, "payload" | "data" | "nextStep" | "steps" | "settleOn" | "step" | "complete" | "dismiss">;

/** What is around a view. */
export interface Stage {
  readonly subject: Subject;
  readonly panel: Panel;
  readonly isPreview: boolean;
  /** What was chosen or typed in it, and not sent, before it was taken away. */
  readonly draft?: Answers | undefined;
  speech(payload: Payload): Speech;
  /** It is off the screen: nothing more will be drawn. */
  over(): void;
  /** Asks again at once where it belongs. */
  look(): void;
  /** Says what stands in it to who doesn't see it, and leaves the focus where it is. */
  announce(): void;
}

export interface View {
  /** Draws it, also anew when its payload has changed; what was typed stays. */
  draw(): void;
  /** In what it stands now: the page, or a dialog of the app. None while it doesn't belong on the screen. */
  spot(path: string): Element | undefined;
  /** What it stands beside, as it was found last. */
  about?(): Element | undefined;
  /** It stands there, and goes where it belongs. */
  stand?(): void;
  /** Another device went on with it. */
  progress?(): void;
  /** What is chosen or typed, and not sent. */
  draft?(): Answers;
  /** The person wants it gone. Does nothing where it may not be closed. */
  close(): void;
  /** The person is done with it, and reads what is said at the end. */
  readonly isDone?: boolean;
}

const CROSS = "M6 6l12 12M18 6L6 18";

/** Where everything stands that has a slot of its own. */
export const onPages =
  (subject: Subject) =>
  (path: string): Element | undefined =>
    belongs((subject.payload as Payload).where, path) ? document.documentElement : undefined;

export const cross = (speech: Speech, close: () => void): HTMLElement => make("button", { type: "button", class: "close", part: "close", name: "close", "aria-label": speech.word("close"), click: close }, icon(CROSS));

/** The heading, which takes the focus when something new is shown. */
export const headline = (speech: Speech, texts: Texts | undefined): HTMLElement => make("h2", { id: "title", part: "title", tabindex: -1 }, speech.text(texts));

export const paragraph = (speech: Speech, texts: Texts | undefined, attributes = {}): HTMLElement | false => !!speech.text(texts) && make("p", { part: "text", ...attributes }, speech.text(texts));

/** A button, or a link that looks like one, if `href` is one that is safe to follow. `look`: primary unless it says `quiet` or `bare`. */
export function button(text: string, look: string, name: string, click: ((event: Event) => void) | undefined, href?: string, isApart?: boolean): HTMLElement {
  const attributes = { class: `button ${look}`, part: `button ${look}`, name, click };
  const address = safe(href);
  if (!address) return make("button", { type: click ? "button" : "submit", ...attributes }, text);
  const isElsewhere = isApart || new URL(address, document.baseURI).origin !== location.origin;
  return make("a", { href: address, ...attributes, ...(isElsewhere && /^https?:/.test(new URL(address, document.baseURI).protocol) ? { target: "_blank", rel: "noopener" } : {}) }, text);
}
